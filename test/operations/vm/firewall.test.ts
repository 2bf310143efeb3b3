import assert from 'node:assert/strict';
import { firewallNeeds } from '../../../operations/src/preflight/rules/proxmox/privileges';
import type { NodePlan } from '../../../config/plan';
import type { Firewall } from '../../../operations/src/clients/proxmox/firewall';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { ProxmoxError } from '../../../operations/src/clients/proxmox/client';
import { realClock } from '../../../operations/src/runtime/time/clock';
import { NewFirewall } from '../../../operations/src/vm/newFirewall';
import { Lab } from '../../lab/proxmox/harness';
import { World } from '../support/world';
import { proxmoxOf, type LabProxmox } from './inLab';

const DMZ: Firewall = {
  options: { enable: 1, policy_out: 'DROP' },
  aliases: [{ name: 'proxy', cidr: '192.0.2.7', comment: 'für & gegen' }],
  ipSets: [{ set: { name: 'lan' }, members: [{ cidr: '192.0.2.0/24' }, { cidr: '192.0.2.9', nomatch: 1 }] }],
  rules: [
    { type: 'in', action: 'ACCEPT', source: 'guest/proxy', proto: 'tcp', dport: '443', enable: 1, comment: "Anna's" },
    { type: 'out', action: 'DROP', dest: '+guest/lan', enable: 1 },
    { type: 'group', action: 'talos', iface: 'net0', enable: 0 },
    { type: 'out', action: 'ACCEPT', enable: 1 },
  ],
};

describe('the firewall of a VM in Proxmox', () => {
  let lab: Lab;
  let proxmox: LabProxmox;
  const node = { name: 'w1', vmId: 101 };
  const firewall = async (): Promise<Firewall | undefined> => (await proxmox.memberships.read(101)).firewall;
  const clone = (): Promise<string> => lab.task('POST', 'nodes/odin/qemu/100/clone', { newid: 101, name: 'w1' });
  const newVm = async (): Promise<void> => {
    assert.equal(await lab.task('DELETE', 'nodes/odin/qemu/101'), 'OK');
    assert.equal(await clone(), 'OK');
  };

  before(async () => {
    lab = await Lab.start();
    proxmox = proxmoxOf(lab);
    lab.cluster.byHand.create({ name: 'source', host: 'odin', vmid: 100, options: { scsi0: 'vms-ceph:1' } });
    await clone();
  });
  after(() => lab.close());
  beforeEach(newVm);

  it('is deleted with the VM, and is restored whole with the documented token', async () => {
    assert.deepEqual(await proxmox.memberships.restore(101, { firewall: DMZ }), []);
    const saved = await proxmox.memberships.read(101);
    assert.deepEqual(saved, { firewall: DMZ });
    await newVm();
    assert.equal(await firewall(), undefined);
    for (const time of ['first', 'again']) assert.deepEqual(await proxmox.memberships.restore(101, saved), [], time);
    assert.deepEqual(await firewall(), DMZ);
  });

  it('has its rules in their order when a run is killed after any request', async () => {
    for (let allowed = 1; allowed < 9; allowed++) {
      await newVm();
      let writes = 0;
      const killed = proxmoxOf(lab, (request) => {
        if (!request.startsWith('GET') && ++writes > allowed) throw new Error('killed');
      });
      await assert.rejects(killed.memberships.restore(101, { firewall: DMZ }), /killed/);
      assert.equal((await firewall())?.options['enable'], 1, 'the VM is closed first');
      assert.deepEqual(await proxmox.memberships.restore(101, { firewall: DMZ }), []);
      assert.deepEqual(await firewall(), DMZ);
    }
  });

  it('is not mixed with rules that a person has added since', async () => {
    const own = { type: 'in', action: 'REJECT', enable: 1 };
    await lab.ok('POST', 'nodes/odin/qemu/101/firewall/rules', own);
    const commands = await proxmox.memberships.restore(101, { firewall: DMZ });
    assert.deepEqual((await firewall())?.rules, [own]);
    assert.equal(commands.length, DMZ.rules.length);
    assert.match(
      commands.at(-1) ?? '',
      /^pvesh create \/nodes\/odin\/qemu\/101\/firewall\/rules .*--comment 'Anna'\\''s'/,
    );
  });

  it('is written once the clone has begun, before the provider starts the VM', async () => {
    await lab.task('DELETE', 'nodes/odin/qemu/101');
    let written = (): void => undefined;
    const lastRule = new Promise<void>((resolve) => (written = resolve));
    const watched = proxmoxOf(lab, (request) => void (request.includes('dport=443') && written()));
    const next = new NewFirewall(node, Promise.resolve(DMZ), watched, {
      ...realClock,
      delay: async () => void (await clone()),
    });
    next.begin();
    await lastRule;
    await next.finish();
    assert.deepEqual(await firewall(), DMZ);
  });

  it('must be whole before the machine is configured', async () => {
    const refusing = proxmoxOf(lab, (request) => {
      if (request.includes('action=talos')) throw new ProxmoxError('400 no such security group', 400);
    });
    await assert.rejects(
      new NewFirewall(node, Promise.resolve(DMZ), refusing, realClock).finish(),
      /w1 was not configured[^]*--action talos .* \(400 no such security group\)\n.*DROP.*\n.*ACCEPT.* 'Anna'\\''s'/,
    );
    assert.deepEqual((await firewall())?.rules, DMZ.rules.slice(-1));
  });

  it('needs a further privilege only for IP sets of SDN', async () => {
    const plan = { ...node, host: 'odin', vm: { networkDevices: { net0: { firewall: true } } } } as unknown as NodePlan;
    await proxmox.memberships.restore(101, { firewall: DMZ });
    assert.deepEqual(await firewallNeeds(proxmox.writer, [plan]), []);
    const { firewalls } = lab.cluster.site;
    const token = lab.cluster.byHand.makeToken('prox-ops@pve!rules');
    firewalls.sharedSets.dc.add('admins');
    firewalls.sharedSets.sdn.add('dmz-all');
    for (const [source, isOfSdn] of Object.entries({
      '+lan': false,
      '+admins': false,
      '+sdn/dmz-all': true,
      '+dmz-all': true,
    })) {
      const rule = { type: 'in', action: 'DROP', source };
      const { status } = await lab.call('POST', 'nodes/odin/qemu/101/firewall/rules', rule, { token });
      assert.equal(status, isOfSdn ? 400 : 200, source);
      firewalls.of(101).rules = [rule];
      const needed = isOfSdn ? [{ path: '/sdn', privilege: 'SDN.Audit' }] : [];
      assert.deepEqual(await firewallNeeds(proxmox.writer, [plan]), needed, source);
    }
  });
});

describe('the firewall of a VM in the rollout lease', () => {
  it('stays whole when a VM with only a part of it is rolled back, and returns before the node is uncordoned', async () => {
    const world = new World();
    const { memberships } = world.proxmox;
    const { ctx, deps } = world.run('first');
    memberships.of.set(8011, { firewall: DMZ });
    for (const step of ['turn', 'drain', 'evacuation', 'gate'] as const)
      await world.clock.run(leave(step, world.inputs('w1'), ctx, deps));
    memberships.of.set(8011, { firewall: { ...DMZ, rules: DMZ.rules.slice(-1) } });
    await world.clock.run(leave('gate', world.inputs('w1'), ctx, deps));
    memberships.of.delete(8011);
    await world.clock.run(join('gate', world.inputs('w1'), ctx, deps));
    assert.deepEqual(await memberships.read(8011), { firewall: DMZ });
  });
});
