import assert from 'node:assert/strict';
import { HOST, LivedIn, ownedBy, writing } from '../../storage/livedIn';
import { rollout } from '../../../../config/shapes/rollout';
import { KEEPS_DISK } from '../../support/preflight';

const CRASHING = { initContainerStatuses: [{ state: { waiting: { reason: 'CrashLoopBackOff' } } }] };
const DOWN = { conditions: [{ type: 'Ready', status: 'False' }] };

describe('an external Ceph', () => {
  const HOST_IS_DEAD = ['OSD_DOWN', 'MON_DOWN', 'PG_DEGRADED'];
  const reporting = (health: string, codes: string[]): LivedIn => {
    const home = new LivedIn();
    const details = Object.fromEntries(codes.map((code) => [code, { message: '' }]));
    const ceph = { spec: { external: { enable: true } }, status: { ceph: { health, details } } };
    home.put('/apis/ceph.rook.io/v1', 'cephclusters', 'hosts', ceph);
    return home;
  };

  it('only gets a warning while one of its hosts is dead', async () => {
    const home = reporting('HEALTH_WARN', HOST_IS_DEAD);
    assert.match(await home.plan(), /^warning - .*default\/hosts: rook-external-warns: HEALTH_WARN, OSD_DOWN[^\n]*$/);
    await home.firstStep();
    await home.lastStep();
  });

  for (const [health, code] of [
    ['HEALTH_ERR', 'OSD_FULL'],
    ['HEALTH_WARN', 'PG_AVAILABILITY'],
  ] as const)
    it(`blocks with ${code}`, async () => {
      const home = reporting(health, [...HOST_IS_DEAD, code]);
      assert.match(await home.plan(), /^blocker - ceph: [^\n]*$/);
      await assert.rejects(home.firstStep(), new RegExp(code));
    });
});

describe('Rook-Ceph: the plan and the steps agree', () => {
  let home: LivedIn;
  const daemon = (kind: string, node: string, status = {}, suffix = '') =>
    home.world.pod(`${kind}-${node}${suffix}`, node, {
      metadata: {
        ...ownedBy('ReplicaSet', `${kind}-${node}`),
        labels: { app: `rook-ceph-${kind}`, 'ceph-osd-id': node.slice(1) },
      },
      spec: { ...writing('/var/lib/rook'), nodeSelector: { [HOST]: node } },
      status,
    });
  const warns = (messages: Record<string, string>) => {
    const details = Object.entries(messages).map(([code, message]) => [code, { message }]);
    const ceph = { health: details.length > 0 ? 'HEALTH_WARN' : 'HEALTH_OK', details: Object.fromEntries(details) };
    home.put('/apis/ceph.rook.io/v1', 'cephclusters', 'ceph', { status: { ceph } });
  };
  const dies = (more = {}) => {
    home.world.ready('w1', false);
    for (const kind of ['osd', 'mon']) daemon(kind, 'w1', DOWN);
    warns({ OSD_DOWN: '1 osds down', OSD_HOST_DOWN: '', MON_DOWN: '1/3 mons down', PG_DEGRADED: '', ...more });
  };

  beforeEach(() => {
    home = new LivedIn();
    home.world.set({ expendableVolumes: ['default/osd.*'] });
    for (const node of ['w1', 'w2', 'w3'])
      for (const kind of ['osd', 'mon', 'exporter', 'crashcollector']) daemon(kind, node);
    warns({});
  });

  it('report nothing about a healthy cluster', async () => {
    assert.deepEqual(await home.findings(['w1'], KEEPS_DISK), []);
  });

  it('replace a dead node whose daemons cause all warnings, and no other node', async () => {
    dies();
    assert.equal(await home.plan(['w1'], KEEPS_DISK), '');
    assert.match(await home.plan(['w2'], KEEPS_DISK), /^blocker - ceph: .*Repair w1 first.*prox-ops status$/m);
    await home.firstStep(KEEPS_DISK);
  });

  for (const more of [{ OSD_DOWN: '2 osds down' }, { OBJECT_UNFOUND: '' }])
    it(`do not delete the disks of a dead node with ${JSON.stringify(more)}`, async () => {
      dies(more);
      assert.match(await home.plan(), /^blocker/);
      await assert.rejects(home.firstStep(), new RegExp(Object.keys(more).join()));
    });

  it('do not delete the disks of a dead node that may have the only copy of some data', async () => {
    dies({ PG_AVAILABILITY: '' });
    await home.refuses('rook-data-unavailable', {}, /PG_AVAILABILITY/);
  });

  it('refuse a node without which the monitors have no majority', async () => {
    daemon('mon', 'w2', DOWN);
    await home.refuses('rook-quorum-lost', KEEPS_DISK, /1 of its 3/);
  });

  it('refuse a node while an OSD crashes on another one', async () => {
    daemon('osd', 'w2', { ...DOWN, ...CRASHING });
    await home.refuses('rook-osd-crashes', KEEPS_DISK, /purge-osd 2 --force/);
  });

  it('wait while an OSD is down on another node, and while Rook drains that node', async () => {
    daemon('osd', 'w2', DOWN);
    home.put('/apis/policy/v1', 'poddisruptionbudgets', 'rook-ceph-osd-host-w1', { spec: { maxUnavailable: 0 } });
    const codes = (await home.findings(['w1'], KEEPS_DISK)).map(({ code }) => code);
    assert.ok(codes.includes('rook-recovering') && codes.includes('rook-drains-other-host'), codes.join());
  });

  it('only warn, and only once, about a harmless warning', async () => {
    warns({ BLUESTORE_SLOW_OP_ALERT: '', AUTH_INSECURE_KEYS_ALLOWED: '' });
    assert.match(
      await home.plan(['w1', 'w2'], KEEPS_DISK),
      /^warning - .*: rook-warns: BLUESTORE_SLOW_OP_ALERT[^\n]*$/,
    );
    await home.firstStep();
    await home.lastStep();
  });

  it('name the setting that accepts another warning, but never accept missing copies', async () => {
    warns({ MON_DISK_LOW: '' });
    assert.match(await home.plan(['w1'], KEEPS_DISK), /^blocker .*acceptedCephWarnings: \[MON_DISK_LOW\]$/);
    home.world.set({ acceptedCephWarnings: ['OSDMAP_FLAGS'] });
    assert.match(await home.plan(['w1'], KEEPS_DISK), /acceptedCephWarnings: \[OSDMAP_FLAGS, MON_DISK_LOW\]$/);
    home.world.set({
      acceptedCephWarnings: ['MON_DISK_LOW', 'PG_DEGRADED'],
      expendableVolumes: ['*/*', 'default/osd.*'],
    });
    assert.equal(await home.plan(['w1'], KEEPS_DISK), '');
    warns({ PG_DEGRADED: '' });
    assert.equal((await home.plan()).match(/^blocker/gm)?.length, 2);
    assert.doesNotMatch(await home.plan(), /accept/);
  });

  it('delete the disk of an OSD only if its name is accepted, because the user must purge it', async () => {
    home.world.set({ expendableVolumes: ['*/*', 'default/*', 'default/osd.2@*', 'default/osd.1'] });
    const wayOut = /purge-osd 1 --force.*--set rollout.expendableVolumes=default\/osd.1/s;
    assert.match(await home.plan(), /^blocker w1 [^\n]*$/);
    await home.refuses('rook-osd-lost', {}, wayOut);
    const entry = /default\/osd\.1@\w+/.exec(await home.plan())?.[0];
    home.world.set({ expendableVolumes: rollout.parse({ expendableVolumes: [entry] }).expendableVolumes });
    assert.doesNotMatch(await home.plan(), /blocker/);
    await home.firstStep();
  });

  it('name the OSD that must be purged if its disk is deleted', async () => {
    assert.match(await home.plan(), /^warning w1 .*purge-osd 1 --force/);
    await home.firstStep();
    daemon('osd', 'w1', { ...DOWN, ...CRASHING });
    warns({ OSD_DOWN: '1 osds down' });
    await assert.rejects(home.lastStep(), /purge-osd 1 --force/);
  });

  it('do not call the disk of an OSD deleted if it follows its node to another host', async () => {
    const moves = { dataDisk: { custody: 'held', change: 'move on shared storage' } } as never;
    assert.match(await home.plan(['w1'], moves), /^warning w1 .*If it does not start on the new VM.*purge-osd 1/);
    home.world.set({ expendableVolumes: [] });
    const [blocker] = (await home.findings(['w1'], moves)).filter(({ code }) => code === 'rook-osd-lost');
    assert.equal(blocker?.severity, 'blocker');
    assert.match(blocker.message ?? '', /The data disk of w1 follows it to the other host/);
  });

  it('refuse to wait for an operator that is scaled to zero', async () => {
    const template = { metadata: { labels: { app: 'rook-ceph-operator' } } };
    home.put('/apis/apps/v1', 'deployments', 'operator', { spec: { replicas: 0, template } });
    await home.refuses('rook-operator-off', KEEPS_DISK, /rook-ceph-operator/);
  });

  it('ignore what a reboot has left behind, and a CSI pod that was already broken', async () => {
    for (const kind of ['osd', 'mon']) daemon(kind, 'w2', { ...DOWN, phase: 'Failed' }, '-old');
    home.world.pod('csi-resizer-old', 'w2', { status: { ...DOWN, phase: 'Failed' } });
    home.world.pod('csi-smb', 'w3', { metadata: ownedBy('DaemonSet', 'csi-smb'), status: DOWN });
    assert.equal(await home.plan(['w1'], KEEPS_DISK), '');
    await home.firstStep();
    await home.lastStep();
  });
});
