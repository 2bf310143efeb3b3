import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';
import { TROUBLES } from './troubles';

async function withTroubles(troubles: Partial<Record<keyof typeof TROUBLES, string[]>>, one?: true): Promise<BadDay> {
  const day = await BadDay.start(one && { oneControlPlane: one });
  for (const [kind, nodes] of Object.entries(troubles)) await TROUBLES[kind as 'not ready'].make(day.site, nodes);
  await day.site.inProxmox(() => undefined);
  return day;
}

describe('the advice for several broken nodes', function () {
  this.timeout(120_000);

  it('begins with the host and the bridge that have lost their uplink', async () => {
    const day = await BadDay.start();
    await day.outages.cutUplink('thor');
    const printed = await day.status();
    assert.match(printed, /^c2 and w2 do not respond.*the host thor and the bridge vmbr0, and no other node/m);
    assert.doesNotMatch(printed, /--replace|qm stop/);
    assert.equal((await day.site.readStatus()).status?.causes?.[0]?.code, 'shared-outage');
    await day.outages.restoreUplink('thor');
    assert.match(await day.status(), /All nodes are up to date/);
  });

  for (const hosts of [['thor'], ['odin', 'thor', 'loki']])
    it(`names the storage on which the VMs of ${hosts.join(', ')} hang, and advises no restart`, async () => {
      const day = await BadDay.start({ system: 'nas', data: 'nas' });
      for (const host of hosts) {
        day.site.proxmox.site.volumes.setActive('nas', host, false);
        await day.outages.cutUplink(host);
      }
      const printed = await day.status();
      assert.match(printed, /c2 is down, because its VM 102 hangs while the storage nas is not available on thor/);
      assert.doesNotMatch(printed, /bridge|restart those|qm stop|--replace/);
    });

  it('names the migration of one VM to a host where no node responds', async () => {
    const day = await BadDay.start({ system: 'nas', data: 'nas' });
    await day.site.shell(['qm', 'migrate', '112', 'frey', '--online'], 'thor');
    await day.outages.cutUplink('frey');
    assert.match(await day.status(), /w2 is down.* Its VM was migrated to frey.*migrate it back to thor/);
  });

  it('names the VLAN of workers on three hosts', async () => {
    const day = await BadDay.start();
    for (const vmId of [111, 112, 113]) day.site.proxmox.site.vms.find(vmId)!.config['net0'] += ',tag=30';
    await TROUBLES['machine silent'].make(day.site, ['w1', 'w2', 'w3']);
    await day.site.inProxmox(() => undefined);
    assert.match(await day.status(), /share the bridge vmbr0 and VLAN 30, and no other.*must carry VLAN 30/);
  });

  it('names the host of a cluster that does not answer at all', async () => {
    const day = await BadDay.start({ oneControlPlane: true });
    await day.outages.cutUplink('odin');
    assert.match(await day.status(), /c1 and w1 do not respond.*the host odin/);
  });

  it('blames no network that works for others, and advises no replacement while their replicas are offline', async () => {
    const printed = await (await withTroubles({ 'machine silent': ['w1', 'w2', 'w3'] })).status();
    assert.match(printed, /They share the bridge vmbr0, but other nodes respond there/);
    assert.doesNotMatch(printed, /--replace|Check the network/);
  });

  const kinds = ['machine silent', 'not ready', 'pressure', 'no configuration', 'vm stopped', 'vm paused'] as const;
  const pairs = [
    ...kinds.map((kind) => ({ 'etcd member down': ['c1'], [kind]: ['w2'] })),
    ...kinds.flatMap((kind, index) => kinds.slice(index + 1).map((other) => ({ [kind]: ['w3'], [other]: ['w2'] }))),
  ];
  for (const troubles of pairs)
    it(`has no replacement that the preflight refuses: ${JSON.stringify(troubles)}`, async () => {
      const day = await withTroubles(troubles);
      const { causes = [] } = (await day.site.readStatus()).status!;
      assert.equal(new Set(causes.flatMap(({ node }) => node ?? [])).size, 2);
      const way = causes.find((cause) => cause.next.command?.includes('--replace'))?.next;
      if (!way) return;
      for (const words of way.first ?? []) await day.site.shell(words, way.host);
      const { exitCode, printed } = await day.run(way.command!.slice(1).join(' '));
      assert.notEqual(exitCode, 2, `${way.text}\n${printed}`);
    });
});

describe('the advice for a machine in maintenance mode with the only copy of a volume', function () {
  this.timeout(120_000);

  for (const volume of ['addLocalVolume', 'addPhotos'] as const)
    it(`is a replacement only if the preflight allows it: ${volume}`, async () => {
      const day = await withTroubles({ 'no configuration': ['w2'] });
      day.site.site.world[volume]('w2');
      const printed = await day.status();
      const roll = await day.run('roll --replace w2');
      const wouldLose = /be lost with the VM of w2/.test(roll.printed);
      assert.equal(/roll --replace w2/.test(printed), !wouldLose, `${printed}\n${roll.printed}`);
      assert.equal(/only copy of .* plan --replace w2/.test(printed), wouldLose, printed);
      if (volume === 'addLocalVolume') assert.ok(wouldLose, roll.printed);
    });

  it('is a replacement once the loss is accepted', async () => {
    const day = await withTroubles({ 'no configuration': ['w2'] });
    day.site.site.world.addLocalVolume('w2');
    day.edit({ 'rollout.expendableVolumes': ['*/cache'] });
    assert.match(await day.status(), /roll --replace w2/);
  });
});

describe('the only control plane, while its API server is starting', function () {
  this.timeout(120_000);

  for (const line of ['reboot w1', 'roll --replace w1'])
    it(`is not advised to be replaced by ${line}`, async () => {
      const day = await withTroubles({ pressure: ['w2'] }, true);
      const { world } = day.site.site;
      const { onSession } = world;
      world.onSession = (session) => {
        onSession(session);
        session.apiServers.notReady = () => Promise.resolve('poststarthook/rbac/bootstrap-roles failed');
      };
      const { exitCode, printed } = await day.run(line);
      assert.deepEqual(
        [exitCode, /try again in two minutes/.test(printed), /--replace c1/.test(printed)],
        [2, true, false],
        printed,
      );
    });
});
