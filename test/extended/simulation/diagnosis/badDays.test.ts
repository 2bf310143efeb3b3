import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { type OutsideService, SPARE_SERVER } from '../../../simulation/world/outside';

async function assertRuns(day: BadDay, line: string, exitCode = 0): Promise<string> {
  const ended = await day.run(line);
  assert.equal(ended.exitCode, exitCode, ended.printed);
  return ended.printed;
}

async function assertWhole({ site }: BadDay): Promise<void> {
  // The satellite of a node that has just booted needs some seconds.
  await site.inProxmox(() => undefined);
  assert.deepEqual([...site.flaws(), ...site.violations()], []);
}

/** Types the first command that this text has for a host. */
async function followOnHost({ site }: BadDay, printed: string): Promise<void> {
  const [, host, command = ''] = /run on (\w+): (.+)/.exec(printed) ?? assert.fail(printed);
  assert.equal((await site.shell(command.split(' '), host)).output, '');
}

describe('machines that wait for something outside', function () {
  this.timeout(120_000);

  async function afterPowerCut(service: OutsideService, cluster = {}): Promise<BadDay> {
    const day = await BadDay.start(cluster);
    day.outages.cutPower();
    day.site.site.world.machines.outside.lose(service);
    await day.outages.restorePower();
    return day;
  }

  it('get another name server from one roll, although etcd has no quorum', async () => {
    const day = await afterPowerCut('name server');
    assert.doesNotMatch(await day.status(), /bridge|restart|--replace/);
    day.edit({ 'cluster.nameservers': [SPARE_SERVER] });
    await assertRuns(day, 'roll');
    await assertWhole(day);
  });

  it('get another time server, also with only one control plane', async () => {
    const day = await afterPowerCut('time', { oneControlPlane: true });
    day.edit({ 'cluster.timeServers': [SPARE_SERVER] });
    await assertRuns(day, 'roll');
    await assertWhole(day);
  });

  it('keep their VMs, also on request', async () => {
    const day = await BadDay.start();
    day.site.site.world.machines.outside.lose('gateway');
    await day.site.shell(['qm', 'reset', '102'], 'thor');
    assert.match(
      await assertRuns(day, 'roll --replace c2', 2),
      /c2 cannot be changed now.* The gateway .* does not answer/,
    );
  });
});

describe('a VM whose ISO is out of reach', function () {
  this.timeout(120_000);
  const DELETED = 'local:iso/deleted.iso,media=cdrom';

  it('is not stopped if it loses that during its drain', async () => {
    const day = await BadDay.start();
    const vm = day.site.proxmox.site.vms.find(112)!;
    const { power } = vm;
    day.outages.before(/^drain w2\|/, () => (vm.config['ide0'] = DELETED));
    day.edit({ 'nodes.w2.hardware.memory': 12_288 });
    const { printed } = await day.run('roll');
    assert.equal(vm.power, power, printed);
    await followOnHost(day, printed);
    await assertRuns(day, 'roll');
    await assertWhole(day);
  });

  it('blocks its restart before the drain', async () => {
    const day = await BadDay.start();
    day.site.proxmox.site.vms.find(112)!.config['ide0'] = DELETED;
    day.edit({ 'nodes.w2.hardware.memory': 12_288 });
    await assertRuns(day, 'roll', 2);
    const preflight = day.site.site.events.findLast((event) => event.type === 'preflight');
    assert.deepEqual(
      preflight?.blockers.map(({ code }) => code),
      ['vm-cannot-start'],
    );
  });

  it('keeps its host from being drained, and is named by a shutdown', async () => {
    const day = await BadDay.start();
    day.site.proxmox.site.vms.find(113)!.config['ide0'] = DELETED;
    assert.match(await assertRuns(day, 'host drain loki', 2), /qm set 113 --ide0 none,media=cdrom/);
    assert.match(await assertRuns(day, 'shutdown'), /qm set 113 --ide0 none,media=cdrom/);
    await followOnHost(day, (await day.run('start')).printed);
    await assertRuns(day, 'start');
    await assertWhole(day);
  });
});

describe('the holder of a data disk on a host that stays off', function () {
  this.timeout(120_000);

  async function afterFailover(): Promise<BadDay> {
    const day = await BadDay.start({ system: 'ceph', data: 'ceph' });
    const { byHand, site } = day.site.proxmox;
    await day.site.inProxmox(() => byHand.killHost('odin'));
    for (const vmId of [101, 111]) site.vms.find(vmId)!.host = 'frey';
    await assertRuns(day, 'start');
    day.edit({ 'nodes.c1.host': 'frey', 'nodes.w1.host': 'frey' });
    assert.match(await assertRuns(day, 'roll'), /VM 9000 .* is not deleted.*never returns/s);
    return day;
  }

  it('blocks an upgrade before the first node, although that could keep the VM', async () => {
    const day = await afterFailover();
    await assertRuns(day, 'release v1.13.0 --kubernetes v1.34.1');
    const { exitCode, begun, output } = await day.run('roll');
    assert.deepEqual([exitCode, begun], [2, []], output);
    await followOnHost(day, output);
    await assertRuns(day, 'roll');
    await assertWhole(day);
  });

  const CHANGES: Record<string, [edits: Record<string, unknown>, command: string]> = {
    'a new VM': [{}, 'roll --replace c2 --replace w1'],
    'a move to another host': [{ 'nodes.w1.host': 'thor' }, 'roll --nodes w1'],
  };
  for (const [what, [edits, command]] of Object.entries(CHANGES))
    it(`blocks ${what} before the first node, until it is moved`, async () => {
      const day = await afterFailover();
      assert.match(await day.status(), /w1-data/);
      day.edit({ ...edits, 'rollout.expendableVolumes': ['default/photos@*'] });
      const { exitCode, begun, output } = await day.run(command);
      assert.deepEqual([exitCode, begun], [2, []], output);
      await followOnHost(day, output);
      await assertRuns(day, command);
      await assertWhole(day);
    });
});

describe('a host that gets another name in proxmox.hosts', function () {
  this.timeout(120_000);

  it('gets a template with the id of its old one', async () => {
    const day = await BadDay.start();
    await day.outages.renameHost('thor', 'tyr');
    day.site.text = day.site.text.replaceAll('thor', 'tyr');
    await assertRuns(day, 'roll');
    await assertRuns(day, 'roll --replace w2');
    await assertWhole(day);
  });
});
