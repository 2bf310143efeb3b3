import assert from 'node:assert/strict';
import {
  describeImage,
  describeMachine,
  planCluster,
  readDescription,
  releaseInDescription,
  stableMac,
  stableUuid,
} from '../../config/plan';
import { validate } from '../../config/validate';
import { production } from '../support/stack-files';

describe('config/plan', () => {
  describe('production', () => {
    const plan = planCluster(production());

    it('has 3 control planes and 12 workers with VM ids 8001-8015', () => {
      assert.equal(plan.controlPlanes.length, 3);
      assert.equal(plan.nodes.length, 15);
      assert.deepEqual(
        plan.nodes.map((node) => node.vmId).sort((a, b) => a - b),
        Array.from({ length: 15 }, (_, index) => 8001 + index),
      );
    });

    it('numbers templates from 9000, two per host, and only plans those that are needed', () => {
      assert.deepEqual(
        plan.templates.map((template) => [template.vmId, template.key]),
        [
          [9000, 'a-baldar-standard'],
          [9002, 'a-heimdall-standard'],
          [9003, 'a-heimdall-gpu'],
          [9004, 'a-odin-standard'],
          [9006, 'a-thor-standard'],
          [9007, 'a-thor-gpu'],
        ],
      );
    });

    it('gives workers three NICs, the second and third tagged 62 and 81', () => {
      const worker = plan.nodes.find((node) => node.name === 'k8s-work-1');
      assert.deepEqual(
        worker?.nics.map((nic) => [nic.bridge, nic.vlan, nic.address]),
        [
          ['vmbr1', undefined, '10.20.67.4/23'],
          ['vmbr0', 62, '10.20.62.4/23'],
          ['vmbr0', 81, '10.20.81.4/24'],
        ],
      );
    });
  });

  it('keeps both filled slots bootable, and a node on the slot that it names', () => {
    const config = production();
    Object.assign(config.releases, { active: 'b', b: { talos: 'v1.12.4', kubernetes: 'v1.34.1' } });
    config.nodes['k8s-work-1']!.release = 'a';
    const { templates, nodes } = planCluster(validate(config));
    assert.equal(templates.map(({ slot }) => slot).join(''), 'aaaaaabbbbbb');
    const [planned, ...others] = nodes.filter(({ slot }) => slot !== 'b');
    assert.deepEqual([planned?.name, others], ['k8s-work-1', []]);
    assert.equal(planned?.release.talos, 'v1.11.3');
    assert.equal(planned?.templateVmId, 9006);
  });

  describe('a node with its own settings', () => {
    const config = production();
    Object.assign(config.nodes['k8s-work-1'] ?? {}, {
      hardware: { memory: 65536, dataDisk: 0 },
      bios: 'ovmf',
      startup: { upDelay: 30 },
      onBoot: false,
      tags: ['storage-free'],
      trunk: { vlans: [81, 62, 81] },
    });
    const planned = (name: string) => planCluster(config).nodes.find((node) => node.name === name);
    const node = planned('k8s-work-1');

    it('has the hardware of its role by default', () => {
      assert.deepEqual(node?.hardware, { cores: 16, sockets: 1, memory: 65536, disk: 100 });
      assert.deepEqual(planned('k8s-work-2')?.hardware, {
        cores: 16,
        sockets: 1,
        memory: 32768,
        disk: 100,
        dataDisk: 200,
      });
    });

    it('runs a satellite only with a data disk', () => {
      assert.equal(node?.satellite, false);
      assert.equal(planned('k8s-work-2')?.satellite, true);
      assert.equal(planned('k8s-ctrl-1')?.satellite, false);
    });

    it('has its own firmware, startup and tags', () => {
      assert.equal(node?.bios, 'ovmf');
      assert.equal(node?.onBoot, false);
      assert.deepEqual(node?.startup, { order: 2, upDelay: 30, downDelay: 600 });
      assert.deepEqual(node?.tags, ['prox-ops', 'standard', 'storage-free', 'worker']);
      assert.deepEqual(planned('k8s-ctrl-1')?.startup, { order: 1, downDelay: 600 });
    });

    it('has its NICs in the order of their VLANs, not of the keys in the stack file', () => {
      const config = production();
      const reversed = { ...config, networks: Object.fromEntries(Object.entries(config.networks).reverse()) };
      assert.deepEqual(planCluster(reversed), planCluster(config));
    });

    it('has a trunk as its last NIC, without an address and with sorted VLANs', () => {
      assert.deepEqual(
        node?.nics.map(({ bridge, vlan, trunks, address }) => ({ bridge, vlan, trunks, address })).at(-1),
        { bridge: 'vmbr0', vlan: undefined, trunks: [62, 81], address: undefined },
      );
      assert.equal(new Set(node?.nics.map(({ mac }) => mac)).size, 4);
    });
  });

  describe('add-ons', () => {
    it('have the RuntimeClass by default if a node has a GPU', () => {
      const config = production();
      assert.deepEqual(planCluster(config).addons, {
        driverAccess: true,
        nvidiaRuntimeClass: true,
        linstorHostDevices: [],
        automation: false,
        cilium: true,
        gitops: false,
      });
      for (const node of Object.values(config.nodes)) node.variant = 'standard';
      assert.equal(planCluster(config).addons.nvidiaRuntimeClass, false);
      config.addons.nvidiaRuntimeClass = true;
      assert.equal(planCluster(config).addons.nvidiaRuntimeClass, true);
    });
  });

  it('has valid UUIDs, and unicast MACs with the Proxmox prefix', () => {
    assert.match(stableUuid('any'), /^[0-9a-f]{8}-[0-9a-f]{4}-8[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$/);
    assert.match(stableMac('any'), /^BC:24:11:([0-9A-F]{2}:){2}[0-9A-F]{2}$/);
  });

  it("reads the release from a VM's description, and none from those of others", () => {
    assert.equal(releaseInDescription(describeImage('v1.12.4', 'abc')), 'v1.12.4');
    const release = { talos: 'v1.13.0-rc.1', kubernetes: 'v1.35.0' };
    for (const boot of ['0f3a', undefined])
      assert.deepEqual(readDescription(`${describeMachine(release, 'abc', boot)}\n`), {
        ...release,
        schematic: 'abc',
        boot,
      });
    assert.equal(releaseInDescription('my old VM'), undefined);
  });
});
