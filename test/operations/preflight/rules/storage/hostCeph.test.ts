import assert from 'node:assert/strict';
import type { HostCeph } from '../../../../../operations/src/clients/proxmox/ceph';
import { leave } from '../../../../../operations/src/migrations/storedProviders';
import { ProxmoxError } from '../../../../../operations/src/clients/proxmox/client';
import { cephBeforeDelete, cephBeforeHostDrain } from '../../../../../operations/src/preflight/rules/storage/hostCeph';
import type { Finding } from '../../../../../operations/src/runtime/findings/finding';
import { Lab } from '../../../../lab/proxmox/harness';
import { World } from '../../../support/world';
import { proxmoxOf, type LabProxmox } from '../../../vm/inLab';

describe('Ceph on the Proxmox hosts', () => {
  let lab: Lab;
  let proxmox: LabProxmox;
  const ceph = () => lab.cluster.site.ceph;
  const text = (findings: Finding[]): string =>
    findings.map((one) => `${one.severity} '${one.code}': ${one.message} -> ${one.next?.text}`).join('\n');
  const drain = async (host: string, accepted: string[] = []): Promise<string> =>
    text(await cephBeforeHostDrain(proxmox, host, { acceptedCephWarnings: accepted }));
  const remove = async (vmId: number, accepted: string[] = []): Promise<string> =>
    text(await cephBeforeDelete(proxmox, [{ name: 'w1', vmId }], { acceptedCephWarnings: accepted }));
  const [ON_CEPH, ON_LVM] = [100, 101];

  before(async () => {
    lab = await Lab.start();
    lab.cluster.byHand.create({ name: 'w1', host: 'baldar', vmid: ON_CEPH, options: { scsi0: 'vms-ceph:1' } });
    lab.cluster.byHand.create({ name: 'w2', host: 'baldar', vmid: ON_LVM, options: { scsi0: 'local-lvm:1' } });
  });
  after(() => lab.close());
  beforeEach(() => {
    // The host that answers the API, baldar, has no Ceph.
    lab.world.inventory.ceph = ['heimdall', 'odin', 'thor'];
    proxmox = proxmoxOf(lab);
    ceph().osdsPerHost = 1;
    ceph().failedOsds.clear();
    ceph().checks.clear();
  });

  it('is not asked about if the hosts run none', async () => {
    delete lab.world.inventory.ceph;
    assert.deepEqual([await drain('odin'), await remove(ON_CEPH)], ['', '']);
  });

  it('advises noout for a host with OSDs, and takes neither that flag nor a reminder for a problem', async () => {
    assert.match(await drain('odin'), /^warning 'ceph-noout-unset': .*ceph osd set noout\n.*ceph osd unset noout$/);
    ceph().checks.set('OSDMAP_FLAGS', { message: 'noout flag(s) set' }).set('RECENT_CRASH', { message: '1 daemons' });
    assert.deepEqual([await drain('odin'), await remove(ON_CEPH)], ['', '']);
  });

  it('ignores a code with the severity HEALTH_OK, also an unknown one', async () => {
    const note = { message: 'Some pool(s) have the nodeep-scrub flag(s) set', severity: 'HEALTH_OK' } as const;
    ceph().checks.set('POOL_SCRUB_FLAGS', note).set('NOTE_OF_TOMORROW', note);
    assert.match(await drain('odin'), /^warning 'ceph-noout-unset'/);
    assert.equal(await remove(ON_CEPH), '');
  });

  for (const level of ['NEARFULL', 'BACKFILLFULL'])
    it(`only warns of OSD_${level}, and of the code that Ceph adds for its pools`, async () => {
      ceph().checks.set(`OSD_${level}`, { message: '1 osd(s)' }).set(`POOL_${level}`, { message: '2 pool(s)' });
      assert.doesNotMatch(await drain('odin'), /blocker/);
      assert.match(await drain('odin'), new RegExp(`^warning 'ceph-warns': .*POOL_${level}`));
    });

  it('lets only the host with the failed OSD go down, and a host without Ceph', async () => {
    ceph().failedOsds.add(1);
    assert.match(await drain('thor', ['OSD_DOWN', 'PG_DEGRADED']), /^blocker 'ceph-weakened': thor .*OSD_DOWN/);
    assert.match(await drain('odin'), /^warning 'ceph-warns': [^\n]*OSD_DOWN[^\n]*$/);
    assert.equal(await drain('baldar'), '');
  });

  it('keeps every host up while it recovers from the reboot of the last one, also if that is muted', async () => {
    ceph().checks.set('PG_DEGRADED', { message: '12 pgs degraded', muted: true });
    assert.match(await drain('odin'), /^blocker 'ceph-weakened': .*12 pgs degraded/);
  });

  it('keeps a host up that its monitors or pools need', async () => {
    lab.world.inventory.ceph = ['odin', 'thor'];
    assert.match(await drain('odin'), /^blocker 'ceph-needs-host': .*1 of 2 monitors.*osd\.0.*prox-ops shutdown/);
  });

  for (const [size, rule, blocks] of [
    [3, 'chooseleaf firstn 0 type host', false],
    [3, 'choose firstn 0 type osd', true],
    [3, 'choose firstn 0 type host, choose firstn 1 type osd', false],
    [3, 'choose firstn 2 type host, chooseleaf firstn 2 type osd', true],
    [4, 'choose firstn 2 type host, chooseleaf firstn 2 type osd', false],
    [3, 'chooseleaf firstn 1 type host, emit, take default class hdd, chooseleaf firstn -1 type host', true],
  ] as const)
    it(`${blocks ? 'needs' : 'can spare'} a host with three OSDs if ${size} copies follow '${rule}'`, async () => {
      Object.assign(ceph(), { osdsPerHost: 3, pool: { size, steps: ['take default', ...rule.split(', '), 'emit'] } });
      const blocked = /^blocker 'ceph-copies-share-host': odin .*: vms.*ok-to-stop 3 4 5 /;
      assert.match(await drain('odin'), blocks ? blocked : /^warning/);
      assert.doesNotMatch(await drain('odin', ['COPIES_ON_ONE_HOST']), /blocker/);
    });

  it('only warns of missing copies before a VM is deleted', async () => {
    ceph().failedOsds.add(1);
    assert.match(await remove(ON_CEPH), /^warning 'ceph-warns': [^\n]*PG_DEGRADED[^\n]*$/);
  });

  it('keeps the VMs on it while it cannot write, until that is muted', async () => {
    for (const [code, check] of [
      ['PG_AVAILABILITY', { message: '1 pg inactive' }],
      ['OSD_FULL', { message: '1 full osd(s)', severity: 'HEALTH_ERR' }],
      ['OSDMAP_FLAGS', { message: 'pauserd,pausewr flag(s) set' }],
    ] as const) {
      ceph().checks.set(code, check);
      assert.match(await remove(ON_CEPH), new RegExp(`^blocker 'ceph-unusable': .* w1.*ceph health mute ${code}$`));
      assert.equal(await remove(ON_LVM), '');
      ceph().checks.set(code, { ...check, muted: true });
      assert.equal(await remove(ON_CEPH), '');
    }
  });

  it('is not stopped by an error that is not about its data', async () => {
    ceph().checks.set('AUTH_INSECURE_SERVICE_KEY_TYPE', { message: '7 entities', severity: 'HEALTH_ERR' });
    assert.doesNotMatch(await drain('odin'), /blocker/);
    assert.equal(await remove(ON_CEPH), '');
  });

  it('names the cure of a state that lasts, and does not advise to wait', async () => {
    ceph().checks.set('PG_DAMAGED', { message: '1 pg inconsistent', severity: 'HEALTH_ERR' });
    for (const found of [await drain('odin'), await remove(ON_CEPH)]) {
      assert.match(found, /^blocker .*ceph pg repair/);
      assert.doesNotMatch(found, /wait/i);
    }
  });

  it('keeps a host up for an unknown code, until that is accepted', async () => {
    ceph().checks.set('CODE_OF_TOMORROW', { message: 'something new' });
    assert.match(await drain('odin'), /^blocker 'ceph-weakened': .*add CODE_OF_TOMORROW to rollout.accepted/);
    assert.doesNotMatch(await drain('odin', ['CODE_OF_TOMORROW']), /blocker/);
  });

  it('blocks when it does not answer, until that is accepted', async () => {
    proxmox = proxmoxOf(lab, (request) => {
      if (request.includes('/ceph/')) throw new ProxmoxError('500 got timeout', 500);
    });
    for (const found of [await drain('odin'), await remove(ON_CEPH)])
      assert.match(found, /^blocker 'ceph-status-missing': .*got timeout.*NO_STATUS/);
    assert.deepEqual([await drain('odin', ['NO_STATUS']), await remove(ON_CEPH, ['NO_STATUS'])], ['', '']);
  });

  it('only warns if the token may not read its status', async () => {
    proxmox = proxmoxOf(lab, (request) => {
      if (request.includes('/ceph/')) throw new ProxmoxError('403 Permission check failed', 403);
    });
    for (const found of [await drain('odin'), await remove(ON_CEPH)])
      assert.match(found, /^warning 'ceph-status-denied'/);
  });
});

describe('the steps of a node whose VM is on the Ceph of the hosts', () => {
  const inactive = { code: 'PG_AVAILABILITY', message: '9 pgs inactive', details: [], isError: false, isMuted: false };
  let world: World;
  let state: HostCeph;
  const run = (step: Parameters<typeof leave>[0], more: object = {}): Promise<void> => {
    const { ctx, deps } = world.run('first');
    return world.clock.run(leave(step, world.inputs('w1'), { ...ctx, ...more }, deps));
  };

  beforeEach(() => {
    world = new World();
    state = {
      storages: ['rbd'],
      checks: [],
      daemons: [{ kind: 'osd', id: '0', host: 'pve1', isUp: true }],
      needed: [],
    };
    Object.assign(world.proxmox, { ceph: () => Promise.resolve(state) });
    Object.assign(world.proxmox.vms.get(8011)!, { config: { scsi0: 'rbd:vm-8011-disk-0,size=100G' } });
  });

  it('ask before the drain, unless the VM is kept', async () => {
    state.checks.push(inactive);
    await assert.rejects(run('turn'), /9 pgs inactive/);
    await run('turn', { change: { action: 'reboot' } });
  });

  it('ask again before the VM is deleted', async () => {
    for (const step of ['turn', 'drain', 'evacuation'] as const) await run(step);
    state.checks.push(inactive);
    await assert.rejects(run('gate'), /9 pgs inactive/);
  });

  it('ask whether Ceph needs the host that is drained', async () => {
    state.needed.push('osd.0: unsafe to stop');
    await assert.rejects(run('turn', { change: { action: 'restart' }, host: 'pve1', batch: ['w1'] }), /unsafe to stop/);
  });
});
