import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { generations, objectIds, setKey } from '../../support/engine-cluster';
import { REGISTRY_PASSWORD } from '../../support/handmade';
import type { HandmadeLab } from '../../support/handmade-lab';
import { assertInvariants } from '../../support/invariants';
import { addSysctl, adoptAndUpdate, assertNothingToDo } from '../../support/public-lab';
import type { PlanOutput } from '../../support/unnamed-changes';

const [CONTROL_PLANE, WORKER] = [801, 802];
const REPLACE = ['roll', '--yes', '--replace', 'work-00'];

/** Needs `untidyLab`, not yet adopted. Each test continues with the cluster, and both nodes end with new VMs. */
export function testAdoptedTerraform(lab: HandmadeLab): void {
  describe('adopting and rolling it', () => {
    const proxmox = () => lab.engine.lab.parts.proxmox;
    const worker = () => lab.spec.nodes[1] ?? assert.fail();
    const state = () => lab.engine.pulumiSucceeds('stack', 'export');
    const foundConfigurations = async () => (await state()).match(/"foundConfiguration": \{[^}]*"ciphertext"/g)?.length;
    const firewalls = () => [CONTROL_PLANE, WORKER].map((vmid) => proxmox().site.firewalls.of(vmid));
    const dataDisks = () =>
      proxmox()
        .hardware(WORKER)
        ?.disks.filter(({ slot }) => slot !== 'virtio0') ?? [];
    const KEPT = /\b((mbps|iops)\w+=\d+|serial=\w+|cache=write\w+|ssd=1|discard=on|backup=0)/g;
    const diskOptions = () =>
      ['virtio0', 'virtio1', 'sata1', 'scsi1'].map((slot) => String(lab.vm(WORKER)[slot]).match(KEPT)?.sort());
    const DISK_OPTIONS = [
      ['cache=writethrough', 'discard=on', 'mbps_rd=200', 'serial=boot'],
      ['discard=on'],
      ['cache=writeback', 'serial=photos', 'ssd=1'],
      ['backup=0', 'iops_wr=900'],
    ];
    let originalFirewalls: unknown;
    let plan: PlanOutput;

    before(() => {
      for (const { options, aliases, rules } of firewalls()) {
        Object.assign(options, { enable: 1, policy_in: 'DROP' });
        aliases.push({ name: 'lan', cidr: '192.0.2.0/24' });
        rules.push({ enable: 1, type: 'in', action: 'ACCEPT', source: 'guest/lan', iface: 'net0' });
        rules.push({ enable: 1, type: 'in', action: 'ACCEPT', proto: 'tcp', dport: '443', comment: 'from the DMZ' });
      }
      originalFirewalls = structuredClone(firewalls());
      for (const { slot, content } of dataDisks()) content.state['photos'] = slot;
    });

    it('names what a new VM would lose, and keeps secrets out of the stack file, the state and the output', async () => {
      const output = await adoptAndUpdate(lab);
      assert.deepEqual(output.match(/✗( \S+){0,4}/g), ['✗ work-00 would lose rng0']);
      const all = [output, await state(), readFileSync(lab.engine.stackFile, 'utf8')].join('\n');
      const { certs } = parse(readFileSync(join(lab.folder, 'secrets.yaml'), 'utf8')) as {
        certs: Record<string, { key: string }>;
      };
      for (const secret of [REGISTRY_PASSWORD, ...Object.values(certs).map(({ key }) => key)])
        assert.ok(!all.includes(secret));
      assert.match(await lab.adopt(1), /already exists\. Use --overwrite/);
    });

    it('changes nothing in another update, and still has the configuration of each machine in the state', async () => {
      assert.match(await lab.proxOps(0, 'up'), /Nothing\s+had\s+to\s+be\s+changed/);
      assert.equal(await foundConfigurations(), 2);
    });

    it('gives the worker a setting and another speed limit without a restart', async () => {
      const before = lab.bootId('work-00');
      addSysctl(lab, 'worker');
      setKey(lab.engine, 'roles.worker.vm.disks.system.mbps_rd', 200);
      await lab.proxOps(0, 'up', '--yes');
      const { configuration } = await lab.machine(worker());
      for (const text of ['max_map_count', 'hostname: work-00.example.org'])
        assert.ok(configuration.includes(text), text);
      assert.deepEqual([diskOptions(), lab.bootId('work-00'), await foundConfigurations()], [DISK_OPTIONS, before, 1]);
    });

    it('does not replace the worker until the loss of its device is accepted', async () =>
      assert.match(await lab.proxOps(2, ...REPLACE), /1 blocker[^]*acceptMissing=work-00:rng0/));

    it('returns the worker to service if its VM cannot be deleted, and then has an empty plan', async () => {
      const before = generations(lab.engine);
      const stop = lab.engine.lab.world.events.subscribe((event) => {
        if (event.type === 'vm.stopped' && event.vmid === WORKER) lab.vm(WORKER)['protection'] = '1';
      });
      await lab.proxOps(4, ...REPLACE, '--set', 'rollout.acceptMissing=work-00:rng0').finally(stop);
      delete lab.vm(WORKER)['protection'];
      await lab.proxOps(0, 'abort', '--yes');
      assert.deepEqual([generations(lab.engine), dataDisks().length], [before, 3]);
      await assertNothingToDo(lab);
    });

    it('changes what the plan names on the only control plane, and keeps its objects and notes', async () => {
      const [before, objects] = [generations(lab.engine), await objectIds(lab.engine)];
      lab.vm(CONTROL_PLANE)['description'] += '\n\nIn the cellar.';
      await lab.proxOps(0, 'release', 'v1.13.0');
      setKey(lab.engine, 'roles.worker.memory', 4096);
      setKey(lab.engine, 'rollout.acceptMissing', ['work-00:rng0']);
      plan = await lab.plan(0);
      await lab.roll(plan, 'ctrl-00');
      assert.notEqual(generations(lab.engine)['ctrl-00'], before['ctrl-00']);
      assert.deepEqual(await objectIds(lab.engine), objects);
      const { vm, configuration } = await lab.machine(lab.spec.nodes[0]);
      assert.match(String(vm['description']), /^Talos v.*\n\nIn the cellar\.$/s);
      assert.match(`${vm['hostpci0']} ${vm['virtio0']}`, /mapping=igpu.*cache=writethrough/);
      assert.ok(configuration.includes(REGISTRY_PASSWORD));
      assert.match(configuration, /coreDNS:\\n +disabled: true/);
      assert.doesNotMatch(await state(), /foundConfiguration/);
    });

    it('changes what the plan names on the worker, and keeps its disks with their data and options', async () => {
      const before = generations(lab.engine);
      // The monitor allows no outage of etcd, which the replacement of the only control plane is.
      lab.watch();
      assert.match(await lab.roll(plan, 'work-00'), /its data disk has the same contents as before/);
      assert.notEqual(generations(lab.engine)['Talos-Worker.01'], before['Talos-Worker.01']);
      const kept = Object.fromEntries(dataDisks().map(({ slot, content }) => [slot, content.state['photos']]));
      assert.deepEqual(kept, { virtio1: 'virtio1', sata1: 'sata1', scsi1: 'scsi1' });
      assert.deepEqual(diskOptions(), DISK_OPTIONS);
    });

    it('has kept the firewalls, the NICs, UEFI, the TPM, USB and the further options', async () => {
      assert.deepEqual(firewalls(), originalFirewalls);
      assert.deepEqual(await lab.nicNames(worker()), ['eth0', 'eth1', 'eth2']);
      const vm = lab.vm(WORKER);
      assert.match(`${vm['net1']} ${vm['net2']}`, /firewall=1\S*tag=62\S* \S*firewall=1\S*mtu=9000\S*tag=81/);
      assert.match(
        `${vm['bios']} ${vm['efidisk0']} ${vm['tpmstate0']}`,
        /^ovmf vms-ceph:\S+ vms-ceph:\S+version=v2\.0/,
      );
      assert.deepEqual(
        ['name', 'usb0', 'hotplug', 'localtime'].map((key) => String(vm[key])),
        ['Talos-Worker.01', 'mapping=zigbee,usb3=1', 'disk,network', '1'],
      );
    });

    it('has an empty plan after pulumi refresh', async () => {
      await lab.engine.pulumiSucceeds('refresh', '--yes');
      await assertNothingToDo(lab);
      await assertInvariants(lab.engine);
    });
  });
}
