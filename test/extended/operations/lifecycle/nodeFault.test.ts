import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from '../../../../operations/src/lifecycle/steps';
import { leave } from '../../../../operations/src/migrations/storedProviders';
import { expectStepError } from '../../../operations/support/expectStepError';
import { World, type Run } from '../../../operations/support/world';

const CEPH = '/apis/ceph.rook.io/v1/namespaces/rook-ceph/cephclusters/rook-ceph';
const MINUTE = 60_000;

describe('health checks after a join', () => {
  let world: World;
  let run: Run;

  beforeEach(async () => {
    world = new World();
    run = world.run('run-1');
    ceph('HEALTH_OK');
  });

  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  const leaveTurn = (): Promise<void> => world.clock.run(leave('turn', world.inputs('w1'), run.ctx, run.deps));
  const joinTurn = (): Promise<unknown> => world.clock.run(join('turn', world.inputs('w1'), run.ctx, run.deps));
  const fault = (): string | undefined => world.lease()?.metadata.annotations['prox-ops.io/fault'];
  const ceph = (health: string, details: object = {}): void =>
    world.kubernetes.put(CEPH, { metadata: { namespace: 'rook-ceph' }, status: { ceph: { health, details } } });
  const crashing = { containerStatuses: [{ name: 'x', state: { waiting: { reason: 'CrashLoopBackOff' } } }] };
  const ownedBy = (kind: string): object => ({ ownerReferences: [{ kind, name: 'cni', controller: true }] });

  it('ignore a pod that is Pending since the previous drain', async () => {
    world.pod('pending', 'w1', { spec: { nodeName: undefined }, status: { phase: 'Pending' } });
    await leaveTurn();
    await world.clock.pass(10 * MINUTE);
    await joinTurn();
    assert.match(world.log, /'pods' ignores .*default\/pending: Pending for 1\d min/);
  });

  it('blame the node for a crashing DaemonSet pod on it', async () => {
    await leaveTurn();
    world.pod('cni', 'w1', { metadata: ownedBy('DaemonSet'), status: crashing });
    await expectStepError(joinTurn(), /npx prox-ops rollback w1\n/);
    assert.equal(fault(), 'default/cni: CrashLoopBackOff');
  });

  it('do not blame the node for a DaemonSet whose registry is down', async () => {
    await leaveTurn();
    const pulling = { containerStatuses: [{ name: 'x', state: { waiting: { reason: 'ImagePullBackOff' } } }] };
    world.pod('cni', 'w1', { metadata: ownedBy('DaemonSet'), status: pulling });
    await expectStepError(joinTurn(), /cannot pull an image/, /roll\nA rollback would not help\.\n/);
    assert.equal(fault(), undefined);
  });

  describe('with a DaemonSet that crashed on another node before', () => {
    const agent = (name: string, node: string, more: object = {}): void => {
      const conditions = [
        { type: 'Ready', status: 'False', lastTransitionTime: new Date(world.clock.now() - 60 * MINUTE) },
      ];
      world.pod(name, node, { metadata: ownedBy('DaemonSet'), status: { ...crashing, conditions }, ...more });
    };

    beforeEach(async () => {
      agent('cni-a', 'w2');
      await leaveTurn();
      agent('cni-b', 'w1');
    });

    it('do not blame the node for its pod of that DaemonSet', async () => {
      await expectStepError(
        joinTurn(),
        /had this failure before the change, for the DaemonSet default\/cni/,
        /would not help/,
      );
      assert.equal(fault(), undefined);
    });

    it('still blame the node for a new failure', async () => {
      agent('csi', 'w1', { metadata: { ownerReferences: [{ kind: 'DaemonSet', name: 'csi', controller: true }] } });
      await expectStepError(joinTurn(), /npx prox-ops rollback w1\n/);
      assert.match(fault() ?? '', /default\/csi/);
    });
  });

  it('do not blame the node for what follows from a pod network that crashed before', async () => {
    const volumes = [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }];
    const agent = (nodeName: string): unknown =>
      world.pod(`cni-${nodeName}`, nodeName, {
        metadata: ownedBy('DaemonSet'),
        spec: { nodeName, volumes },
        status: { ...crashing, conditions: [] },
      });
    world.set({ acceptMissing: ['default/cni'] });
    agent('w2');
    await leaveTurn();
    agent('w1');
    world.ready('w1', false);
    await expectStepError(
      joinTurn(),
      /had this failure before the change, for the DaemonSet default\/cni/,
      /would not help/,
    );
    assert.equal(fault(), undefined);
  });

  const others: [title: string, breakIt: () => void][] = [
    ['another node', () => world.ready('w3', false)],
    ['an application that crashes on it', () => world.pod('web', 'w1', { status: crashing })],
    ['a DaemonSet on another node', () => world.pod('cni', 'w2', { metadata: ownedBy('DaemonSet'), status: crashing })],
  ];
  for (const [title, breakIt] of others)
    it(`do not blame the node for ${title}`, async () => {
      await leaveTurn();
      breakIt();
      await expectStepError(joinTurn(), /w1 itself is healthy/);
      assert.equal(fault(), undefined);
    });

  it('wait for recovering Ceph much longer than healthTimeout', async () => {
    await leaveTurn();
    const recover = (left: number): void => {
      ceph('HEALTH_WARN', { PG_DEGRADED: { message: `${left} objects degraded` } });
      if (left > 0) world.clock.after(20 * MINUTE, () => recover(left - 100));
      else ceph('HEALTH_OK');
    };
    recover(900);
    const began = world.clock.now();
    await joinTurn();
    assert.ok(world.clock.now() - began >= 180 * MINUTE);
    assert.match(world.log, /waiting for storage to recover: .*100 objects degraded/);
    assert.equal(world.lease()?.spec['holderIdentity'], '');
  });

  it('fail if Ceph makes no progress, without blaming the node', async () => {
    await leaveTurn();
    ceph('HEALTH_WARN', { OSD_DOWN: { message: '1 osds down' } });
    await expectStepError(joinTurn(), /OSD_DOWN 1 osds down/, /w1 itself is healthy/);
  });
});
