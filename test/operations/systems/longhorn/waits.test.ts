import assert from 'node:assert/strict';
import { usedVolumes } from '../../../../operations/src/systems/longhorn/progress';
import { budget, KEEPS_DISK } from '../../support/preflight';
import { claiming, HOST, LivedIn, ownedBy } from '../../storage/livedIn';

const API = '/apis/longhorn.io/v1beta2';

describe('Longhorn: the plan and the first step agree', () => {
  let home: LivedIn;
  const disk = (node: string, allowScheduling = true) =>
    home.put(API, 'nodes', node, {
      spec: { disks: { main: { path: '/var/mnt/data', allowScheduling } } },
      status: { diskStatus: { main: { diskUUID: node, conditions: [{ type: 'Ready', status: 'True' }] } } },
    });
  const replica = (nodeID: string, healthyAt = 'yesterday') =>
    home.put(API, 'replicas', `r-${nodeID}`, {
      spec: { volumeName: 'v', nodeID, diskID: nodeID, diskPath: '/var/mnt/data', healthyAt },
    });
  const volume = (nodes: string[], status: object = {}) => {
    for (const node of nodes) {
      disk(node);
      replica(node);
    }
    home.put(API, 'volumes', 'v', {
      spec: { numberOfReplicas: 3 },
      status: {
        state: 'attached',
        robustness: nodes.length < 3 ? 'degraded' : 'healthy',
        currentNodeID: 'w1',
        ...status,
      },
    });
  };
  const codes = async () => (await home.findings(['w1'], KEEPS_DISK)).map(({ code }) => code);
  const ticket = (type: string) =>
    home.put(API, 'volumeattachments', 'v', { spec: { attachmentTickets: { a: { type } } } });
  const manager = () =>
    home.world.pod('manager', 'w1', {
      metadata: { labels: { 'longhorn.io/component': 'instance-manager', app: 'web' } },
    });

  beforeEach(() => {
    home = new LivedIn();
    home.world.machine('w1').userVolumes = ['data'];
    home.volume('notes', { csi: { driver: 'driver.longhorn.io', volumeHandle: 'v' } });
  });

  for (const nodes of [['w1'], ['w1', 'w2']])
    it(`do not wait for a third replica on ${nodes.length} node(s)`, async () => {
      volume(nodes);
      replica('', '');
      home.world.pod('notes', 'w1', { spec: { ...claiming('notes'), nodeSelector: { [HOST]: 'w1' } } });
      assert.doesNotMatch(await home.plan(['w1'], KEEPS_DISK), /blocker|longhorn-(degraded|rebuilding)/);
      await home.firstStep(KEEPS_DISK);
    });

  it('wait for a third replica only if Longhorn can place it', async () => {
    volume(['w1', 'w2']);
    disk('w3');
    assert.ok((await codes()).includes('longhorn-degraded'));
    replica('w2', '');
    assert.ok((await codes()).includes('longhorn-rebuilding'));
    volume(['w1', 'w2'], { conditions: [{ type: 'Scheduled', status: 'False' }] });
    assert.equal(await home.plan(['w1'], KEEPS_DISK), '');
  });

  it('let a volume that was always degraded get its deleted replica back before the next node', async () => {
    const { world } = home;
    volume(['w1', 'w2']);
    await home.firstStep();
    replica('w1', '');
    const rebuilt = world.clock.now() + 900_000;
    world.clock.after(900_000, () => replica('w1'));
    await home.lastStep();
    assert.ok(world.clock.now() >= rebuilt);
  });

  it('refuse to keep a disk on which Longhorn would not reuse the replica, by its own setting', async () => {
    volume(['w1', 'w2', 'w3']);
    const conditions = [{ type: 'Ready', status: 'True' }];
    home.put(API, 'nodes', 'w1', {
      spec: { disks: { main: { path: '/var/mnt/data' } } },
      status: { diskStatus: { main: { diskUUID: 'w1', storageMaximum: 100, storageAvailable: 20, conditions } } },
    });
    assert.ok((await codes()).includes('longhorn-disk-full'));
    await assert.rejects(home.firstStep(KEEPS_DISK), /only 20 % of its disk is free/);
    assert.doesNotMatch(await home.plan(['w1']), /longhorn-disk-full/);
    home.put(API, 'settings', 'storage-minimal-available-percentage', { value: '10' });
    assert.ok(!(await codes()).includes('longhorn-disk-full'));
  });

  it('count a faulted volume, which Longhorn has detached', async () => {
    volume(['w1'], { state: 'detached', robustness: 'faulted' });
    const used = await usedVolumes(home.world.kubernetes as never);
    assert.deepEqual(
      used?.map(({ state }) => state),
      ['faulted'],
    );
  });

  const daemon = () => home.world.pod('d', 'w1', { metadata: ownedBy('DaemonSet', 'd'), spec: claiming('notes') });
  const noRebuilds = () => home.put(API, 'settings', 'concurrent-replica-rebuild-per-node-limit', { value: '0' });
  const endless: [title: string, prepare: () => void, code: string, facts: RegExp][] = [
    ['a volume that was attached by hand', () => ticket('longhorn-api'), 'longhorn-attached-by-hand', /volume v\b/],
    ['an attached volume without a pod', manager, 'longhorn-attached-by-hand', /volume v\b/],
    ['the volume of a DaemonSet', daemon, 'longhorn-stays-attached', /DaemonSet default\/d .*volume v\b/],
    ['a disk without scheduling', () => disk('w1', false), 'longhorn-scheduling-off', /v on w1/],
    ['rebuilds that are switched off', noRebuilds, 'longhorn-rebuilds-off', /rebuild-per-node-limit/],
  ];
  for (const [title, prepare, code, facts] of endless)
    for (const how of [{}, KEEPS_DISK, { action: 'upgrade' } as const])
      it(`refuse ${title}: ${JSON.stringify(how)}`, async () => {
        volume(['w1', 'w2', 'w3']);
        prepare();
        await home.refuses(code, how, facts);
      });

  it('refuse an eviction of replicas that no node can take', async () => {
    volume(['w1', 'w2', 'w3']);
    home.put(API, 'settings', 'node-drain-policy', { value: 'block-for-eviction' });
    assert.equal(await home.plan(['w1'], KEEPS_DISK), '');
    await home.refuses('longhorn-no-target');
  });

  it('accept a volume that is attached for a backup', async () => {
    volume(['w1', 'w2', 'w3']);
    manager();
    ticket('backup-controller');
    assert.equal(await home.plan(), '');
  });

  it('refuse an instance manager with two budgets', async () => {
    volume(['w1', 'w2', 'w3'], { currentNodeID: 'w2' });
    manager();
    for (const name of ['old', 'new']) budget(home.world, name, {});
    assert.match(await home.plan(), /^blocker w1 .*budgets-overlap: .*default\/old and default\/new/);
  });

  it('refuse the only replica of a detached volume', async () => {
    volume(['w1'], { state: 'detached' });
    assert.match(await home.plan(), /^blocker w1 default\/notes .*: last-copy: .*last good one/);
    home.world.set({ expendableVolumes: ['default/notes@*'] });
    await home.refuses('lost-volume-in-the-way', {}, /default\/notes.*delete its claim/s);
  });

  it('count the replicas of a detached volume that earlier nodes of the run lose', async () => {
    volume(['w1', 'w2', 'w3'], { state: 'detached' });
    assert.match(await home.plan(['w1', 'w2', 'w3']), /^blocker w3 default\/notes .*: last-copy: .* on w1, w2\b/);
    assert.match(await home.plan(['w1', 'w2']), /^warning w1 .*: longhorn-replica-lost/);
    assert.equal(await home.plan(['w1', 'w2', 'w3'], { action: 'upgrade' }), '');
  });

  it('refuse every node with a disk for a volume without replica objects', async () => {
    volume(['w1', 'w2', 'w3']);
    home.volume('shards', { csi: { driver: 'driver.longhorn.io', volumeHandle: 'coded' } });
    assert.match(await home.plan(), /^blocker w1 default\/shards .*cannot be located/);
    assert.equal(await home.plan(['c1']), '');
  });

  it('do not propose a loss because the first node of the run is dead', async () => {
    volume(['w1', 'w2'], { currentNodeID: 'w2' });
    home.world.ready('w1', false);
    assert.match(
      await home.plan(['w1', 'w2']),
      /^blocker - node w1: node-unhealthy: .*changes only w1 is not blocked\.$/,
    );
    assert.equal(await home.plan(['w1']), '');
  });
});
