import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import { parse } from 'yaml';
import type { StackConfig } from '../../config/schema';
import { validate } from '../../config/validate';
import { editStack, generations, powerCut, rollAt, talosVersions } from '../support/engine-cluster';
import {
  dhcpLab,
  linstorMetalLab,
  ownImageLab,
  ownInstaller,
  REGISTRY_PASSWORD,
  talhelperLab,
  vlansLab,
} from '../support/handmade';
import { HandmadeLab, QUICK } from '../support/handmade-lab';
import { assertInvariants } from '../support/invariants';
import { encrypted, useSops } from '../support/sops';
import { rawStack } from '../support/stack-files';

const CEPH_HOSTS = ['baldar', 'heimdall', 'odin', 'thor'];

describe('adopting and rolling a cluster that was made without prox-ops', () => {
  let lab: HandmadeLab;

  const stack = (): StackConfig => validate(rawStack(lab.engine.stackFile));

  function useLab(...how: Parameters<typeof HandmadeLab.start>): void {
    before(async () => void (lab = await HandmadeLab.start(...how)));
    after(() => lab?.engine.close());
  }

  const unmarkedVms = () =>
    lab.spec.nodes.map(({ vmid }) => {
      const { config } = lab.engine.lab.parts.proxmox.site.vms.find(vmid) ?? {};
      return { ...config, tags: '', description: '', startup: '' };
    });

  /** Adoption writes to no API, and the first update gives a node only tags, notes and its place in the order of starts. */
  async function adoptAndUpdate(...args: string[]): Promise<string> {
    const earlier = lab.writes();
    const output = await lab.adopt(0, ...args);
    assert.deepEqual(lab.writes(), earlier);
    assert.equal(rawStack(lab.engine.stackFile)['adopted'], undefined);
    const before = unmarkedVms();
    await lab.proxOps(0, 'up', '--yes');
    assert.deepEqual(unmarkedVms(), before);
    const ofNodes = `^(talos|kubernetes)|/qemu/(${lab.spec.nodes.map(({ vmid }) => vmid).join('|')})\\b(?!/config$)`;
    const toNodes = (writes: string[]) => writes.filter((write) => new RegExp(ofNodes).test(write));
    assert.deepEqual(toNodes(lab.writes()), toNodes(earlier));
    return output;
  }

  describe('with Terraform, on Proxmox VE 8.4 and its Ceph, with VLANs and firewalls', function () {
    this.bail(true);
    useLab(131, vlansLab, { proxmox: { release: '8.4', ceph: CEPH_HOSTS } });
    const firewalls = () => lab.spec.nodes.map(({ vmid }) => lab.engine.lab.parts.proxmox.site.firewalls.of(vmid));
    let original: unknown;

    before(() => {
      for (const { options, aliases, rules } of firewalls()) {
        Object.assign(options, { enable: 1, policy_in: 'DROP' });
        aliases.push({ name: 'lan', cidr: '192.0.2.0/24' });
        rules.push({ enable: 1, type: 'in', action: 'ACCEPT', source: 'guest/lan', iface: 'net0' });
        rules.push({ enable: 1, type: 'in', action: 'ACCEPT', proto: 'tcp', dport: '443', comment: 'from the DMZ' });
      }
      original = structuredClone(firewalls());
    });

    it('keeps secrets out of the stack file, the state and the output', async () => {
      const output = await adoptAndUpdate();
      const state = await lab.engine.pulumi(['stack', 'export']);
      const all = [output, state.stdout, readFileSync(lab.engine.stackFile, 'utf8')].join('\n');
      const { certs } = parse(readFileSync(join(lab.folder, 'secrets.yaml'), 'utf8')) as {
        certs: Record<string, { key: string }>;
      };
      for (const secret of [REGISTRY_PASSWORD, ...Object.values(certs).map(({ key }) => key)])
        assert.ok(!all.includes(secret));
      assert.match(await lab.adopt(1), /already exists\. Use --overwrite/);
    });

    it('changes what the plan names, and does not block a change of the stack file', async () => {
      await lab.proxOps(0, 'release', 'v1.13.0');
      editStack(lab.engine, (document) => document.setIn(['config', 'prox-ops:roles', 'worker', 'memory'], 4096));
      const plan = await lab.plan(0);
      await lab.roll(plan, 'ctrl-00');
      // The monitor allows no outage of etcd, which the replacement of the only control plane is.
      lab.watch();
      await lab.roll(plan, 'work-00');
      const { vm, configuration } = await lab.machine(lab.spec.nodes[0]);
      assert.match(`${vm['hostpci0']} ${vm['scsi0']}`, /mapping=igpu.*cache=writethrough/);
      assert.ok(configuration.includes(REGISTRY_PASSWORD));
    });

    it('has kept the firewalls, the NICs, UEFI and the TPM, and CoreDNS is still off', async () => {
      const [controlPlane, worker = assert.fail()] = lab.spec.nodes;
      assert.deepEqual(firewalls(), original);
      assert.deepEqual(await lab.nicNames(worker), ['eth0', 'eth1', 'eth2']);
      const { vm } = await lab.machine(worker);
      assert.match(`${vm['net1']} ${vm['net2']}`, /firewall=1\S*tag=62\S* \S*firewall=1\S*tag=81/);
      assert.match(
        `${vm['bios']} ${vm['efidisk0']} ${vm['tpmstate0']}`,
        /^ovmf vms-ceph:\S+ vms-ceph:\S+version=v2\.0/,
      );
      assert.match((await lab.machine(controlPlane)).configuration, /coreDNS:\\n +disabled: true/);
      await assertInvariants(lab.engine);
    });
  });

  describe('with IPv6 first, an own installer and secrets in SOPS', function () {
    this.bail(true);
    useLab(133, ownImageLab, { proxmox: { ceph: CEPH_HOSTS } });
    useSops();
    const NICS = ['ens18', 'ens19'];
    const last = () => lab.spec.nodes[2] ?? assert.fail();
    const network = () => lab.engine.lab.world.network;
    const setImage = (slot: string, key: string, value: unknown): void =>
      editStack(lab.engine, (document) =>
        document.setIn(['config', 'prox-ops:releases', slot, 'images', 'standard', key], value),
      );

    it('describes the addresses, the image, the swap disk and the GPU with keys', async () => {
      const secrets = join(lab.folder, 'secrets.sops.yaml');
      writeFileSync(secrets, encrypted(readFileSync(join(lab.folder, 'secrets.yaml'), 'utf8')));
      // Two control planes share a host.
      assert.match(await lab.adopt(0, '--secrets', secrets, '--dry-run'), /policy control-planes-on-different-hosts/);
      const policies = { 'control-planes-on-different-hosts': { enforcementLevel: 'advisory' } };
      writeFileSync(join(lab.engine.project, 'Pulumi.lab.policies.json'), JSON.stringify(policies));
      await lab.attachNetwork('iot', 'ens19.30');
      lab.watch();
      await adoptAndUpdate('--secrets', secrets);
      const { cluster, nodes, releases } = stack();
      assert.deepEqual([cluster.vip, cluster.ipv6?.first, nodes['cp03']?.ipv6], ['::1', true, '::13']);
      assert.deepEqual(releases.a?.images, { standard: { installer: ownInstaller(network(), 'a') } });
      assert.deepEqual([nodes['cp03']?.vm?.disks?.['scsi1']?.size, nodes['cp03']?.pci], [10, ['igpu']]);
    });

    it('installs another build of the same Talos in place', async () => {
      const before = generations(lab.engine);
      const b = { ...stack().releases.a, images: { standard: { installer: ownInstaller(network(), 'b') } } };
      editStack(lab.engine, (document) => {
        document.setIn(['config', 'prox-ops:releases', 'b'], document.createNode(b));
        document.setIn(['config', 'prox-ops:releases', 'active'], 'b');
      });
      await lab.proxOps(0, 'plan');
      await lab.proxOps(0, 'roll', '--yes', ...QUICK);
      assert.deepEqual(generations(lab.engine), before);
      for (const { name } of lab.spec.nodes)
        assert.equal(lab.engine.lab.parts.talos.byNode(name)?.schematic, `own/frr@${'b'.repeat(64)}`);
      assert.deepEqual(await lab.nicNames(last()), NICS);
    });

    it('replaces a node once there is a disk image, and its NICs keep their names', async () => {
      const replace = ['roll', '--yes', '--replace', 'cp03', ...QUICK];
      assert.match(await lab.proxOps(2, ...replace), /disk/);
      const url = `${network().imageFactoryUrl}/own/frr/v1.12.4/nocloud-amd64.raw`;
      setImage('b', 'disk', { url, sha256: 'c'.repeat(64) });
      const before = generations(lab.engine);
      await lab.proxOps(0, ...replace);
      assert.notEqual(generations(lab.engine)['cp03'], before['cp03']);
      assert.deepEqual(await lab.nicNames(last()), NICS);
      const { vm } = await lab.machine(last());
      assert.match(`${vm['hostpci0']} ${vm['scsi1']}`, /mapping=igpu\S* vms-ceph:vm-603-\S+size=10G/);
      await assertInvariants(lab.engine);
    });
  });

  describe('on machines without a VM, with LINSTOR', function () {
    this.bail(true);
    useLab(136, linstorMetalLab, { workloads: true });

    it('needs no Proxmox, and finds the disks of LINSTOR', async () => {
      lab.unset = ['PROXMOX_VE_API_TOKEN', 'PROXMOX_VE_ENDPOINT'];
      await adoptAndUpdate('--metal', '--linstor-url', lab.engine.lab.world.network.linstorUrl);
      const { nodes, linstor } = stack();
      assert.deepEqual([nodes['node-3']?.metal?.dataDisks, linstor?.storagePool], [['/dev/sdb'], 'lvm-thick']);
    });

    it('moves the replicas off each node before it upgrades the node in place', async () => {
      editStack(lab.engine, (document) => {
        document.setIn(['config', 'prox-ops:linstor', 'alwaysEvacuate'], true);
        document.setIn(['config', 'prox-ops:rollout', 'evictUnmanagedPods'], true);
      });
      await lab.proxOps(0, 'release', 'v1.13.0');
      await lab.proxOps(0, 'roll', '--yes', ...QUICK);
      assert.deepEqual(Object.values(talosVersions(lab.engine)), ['v1.13.0', 'v1.13.0', 'v1.13.0']);
      const replicas = new Set<string>();
      const heldWhenOffline: Record<string, string[]> = {};
      for (const event of lab.engine.lab.world.events.all()) {
        if (event.type === 'linstor.replica') {
          const holds = event.diskful && event.change !== 'deleted';
          replicas[holds ? 'add' : 'delete'](`${event.node} ${event.resource}`);
        } else if (event.type === 'linstor.node' && event.status === 'OFFLINE' && replicas.size > 0)
          (heldWhenOffline[event.node] ??= []).push(...[...replicas].filter((one) => one.startsWith(event.node)));
      }
      assert.deepEqual(heldWhenOffline, { 'node-1': [], 'node-2': [], 'node-3': [] });
      assert.doesNotMatch(lab.writes().join('\n'), /^proxmox/m);
      await assertInvariants(lab.engine);
    });
  });

  describe('with DHCP on a VLAN, on a computer that has only the token', function () {
    this.bail(true);
    useLab(132, dhcpLab);
    const UNSET = ['PULUMI_BACKEND_URL', 'PULUMI_CONFIG_PASSPHRASE_FILE', 'SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS'];

    /** Without a terminal, the refusal shows the fingerprint. */
    async function access(): Promise<string[]> {
      lab.unset = [...UNSET, 'PROXMOX_VE_API_TOKEN'];
      const token = ['--token-file', lab.engine.lab.directory.proxmoxToken];
      return [...token, '--fingerprint', /--fingerprint ([\w:]+)/.exec(await lab.adopt(2, ...token))?.[1] ?? ''];
    }

    it('shows the stack file in a dry run, and writes nothing', async () => {
      const files = readdirSync(lab.engine.project);
      assert.match(await lab.adopt(0, ...(await access()), '--dry-run'), /vlan: 40[^]*dhcp: true/);
      assert.deepEqual(readdirSync(lab.engine.project), files);
    });

    it('trusts the certificate by its fingerprint, and saves the access', async () => {
      assert.match(await adoptAndUpdate(...(await access())), /The credentials,[^]*prox-ops\/projects\//);
    });

    it('changes what the plan names', async () => {
      await lab.proxOps(0, 'release', 'v1.12.4');
      await lab.roll(await lab.plan(0));
      const { vm } = await lab.machine(lab.spec.nodes[0]);
      assert.match(`${vm['net0']} ${vm['ipconfig0']} ${vm['virtio0']}`, /tag=40.*ip=dhcp.*backup=0/);
      assert.equal(lab.engine.lab.parts.proxmox.site.pools.poolOf(401), 'kubernetes');
    });

    it('adopts it again after the state and its passphrase are lost', async () => {
      const [text, before] = [readFileSync(lab.engine.stackFile, 'utf8'), stack()];
      rmSync(privateFolder(lab.engine.project), { recursive: true });
      lab.unset = [...UNSET, 'PROXMOX_VE_ENDPOINT'];
      assert.match(await adoptAndUpdate('--overwrite'), /no longer needs[^]*\b9010\b/);
      assert.equal(readFileSync(`${lab.engine.stackFile}.before-adopt`, 'utf8'), text);
      const { cluster, talos, proxmox } = stack();
      assert.deepEqual(
        [cluster, talos, proxmox.certificate],
        [before.cluster, before.talos, before.proxmox.certificate],
      );
      assert.match(await lab.proxOps(0, 'plan'), /Nothing to do/);
    });
  });

  describe('with talhelper', function () {
    this.bail(true);
    useLab(134, talhelperLab);
    const dataDisks = () =>
      lab.engine.lab.parts.proxmox.hardware(202)?.disks.filter(({ slot }) => slot !== 'scsi0') ?? [];

    it('names what the stack file cannot describe, and does not roll', async () => {
      assert.match(await adoptAndUpdate(), /✗ storage would lose rng0 /);
      assert.equal(stack().cluster.ipv6?.subnet, 'fd00:1::/64');
      await lab.proxOps(0, 'release', 'v1.13.0');
      assert.match(
        await lab.proxOps(2, 'roll', '--yes', '--strategy', 'replace'),
        /1 blocker[^]*acceptMissing=storage:rng0/,
      );
      editStack(lab.engine, (document) =>
        document.setIn(['config', 'prox-ops:rollout', 'acceptMissing'], ['storage:rng0']),
      );
    });

    it('restores an adopted worker with abort after a roll was killed during its drain', async () => {
      const before = generations(lab.engine);
      const { driver, finished } = await rollAt(lab.engine, 'storage', 'drain');
      powerCut(driver);
      await finished;
      await lab.proxOps(0, 'abort', 'storage');
      assert.deepEqual(generations(lab.engine), before);
    });

    it('changes what the plan names, and keeps both data disks and the USB device', async () => {
      for (const { slot, content } of dataDisks()) content.state['photos'] = slot;
      await lab.roll(await lab.plan(0));
      assert.deepEqual(
        dataDisks().map(({ slot, content }) => content.state['photos'] === slot),
        [true, true],
      );
      const { vm } = await lab.machine(lab.spec.nodes[1] ?? assert.fail());
      assert.match(`${vm['name']} ${vm['usb0']} ${vm['net1']}`, /^Talos-Worker\.01 mapping=zigbee,usb3=1 .*mtu=9000/);
    });
  });
});
