import assert from 'node:assert/strict';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { of, PODS } from '../support/controllers';
import { expectStepError } from '../support/expectStepError';
import { World } from '../support/world';

const HEALTHY = 'Cluster in healthy state';
const SWITCHOVER = 'Switchover in progress';
const BUDGET = '/apis/policy/v1/namespaces/default/poddisruptionbudgets/pg-primary';

describe('the drain of a node with an instance of CloudNativePG', () => {
  let world: World;
  /** Seconds after the start, by pod. The fake API accepts every eviction, like the real one for a pod without a role. */
  let evicted: Record<string, number>;

  function instance(number: number, role: string, notReadyFor?: number): void {
    const lastTransitionTime = new Date(world.clock.now() - (notReadyFor ?? 0) * 1000).toISOString();
    world.pod(`pg-${number}`, `w${number}`, {
      metadata: of('Cluster', 'pg', { 'cnpg.io/cluster': 'pg', 'cnpg.io/instanceRole': role }),
      status: notReadyFor === undefined ? {} : { conditions: [{ type: 'Ready', status: 'False', lastTransitionTime }] },
    });
  }

  const reports = (phase: string, currentPrimary = 'pg-2', targetPrimary = currentPrimary) =>
    world.kubernetes.put('/apis/postgresql.cnpg.io/v1/namespaces/default/clusters/pg', {
      metadata: { namespace: 'default' },
      status: { phase, currentPrimary, targetPrimary },
    });
  const at = (seconds: number, act: () => void) => world.clock.after(seconds * 1000, act);

  function primaryIsHere(): void {
    instance(1, 'primary');
    instance(2, 'replica');
    reports(HEALTHY, 'pg-1');
  }

  function protectPrimary(): void {
    const spec = { minAvailable: 1, selector: { matchLabels: { 'cnpg.io/instanceRole': 'primary' } } };
    world.kubernetes.put(BUDGET, { metadata: { namespace: 'default' }, spec, status: { disruptionsAllowed: 0 } });
  }

  function switchesOver(begins: number, ends: number): void {
    at(begins, () => {
      reports(SWITCHOVER, 'pg-1', 'pg-2');
      instance(1, 'unhealthy', 0);
    });
    at(ends, () => {
      instance(1, 'replica');
      instance(2, 'primary');
      reports(HEALTHY);
    });
  }

  function drain(): Promise<unknown> {
    const began = world.clock.now();
    world.kubernetes.onEvict = ({ metadata }) => void (evicted[metadata.name] = (world.clock.now() - began) / 1000);
    const { ctx, deps } = world.run('run');
    return world.clock.run(leave('drain', world.inputs('w1'), ctx, deps));
  }

  async function leavesAfter(seconds: number): Promise<void> {
    await drain();
    assert.ok(evicted['pg-1']! >= seconds && evicted['pg-1']! < seconds + 6, `after ${evicted['pg-1']} s`);
  }

  beforeEach(() => {
    world = new World();
    evicted = {};
    instance(1, 'replica');
    instance(2, 'primary');
    instance(3, 'replica');
    reports(HEALTHY);
  });

  for (const phase of [HEALTHY, 'Cluster upgrade delayed', 'Waiting for user action'])
    it(`evicts a replica at once in the phase "${phase}"`, async () => {
      reports(phase);
      await leavesAfter(0);
    });

  it('sends no eviction for the primary until the switchover has ended, however late that begins', async () => {
    primaryIsHere();
    protectPrimary();
    switchesOver(200, 400);
    await leavesAfter(400);
  });

  it('also waits for the switchover of a primary without a budget', async () => {
    primaryIsHere();
    switchesOver(2, 60);
    await leavesAfter(60);
  });

  it('evicts a primary without a budget if the operator starts no switchover', async () => {
    primaryIsHere();
    await leavesAfter(30);
  });

  it('evicts the primary when its budget is deleted during the drain', async () => {
    primaryIsHere();
    protectPrimary();
    at(100, () => world.kubernetes.remove(BUDGET));
    await leavesAfter(100);
  });

  for (const [title, begin] of Object.entries({
    'a failover': () => reports('Failing over'),
    'a promotion that only the target shows': () => reports('Applying configuration', 'pg-2', 'pg-1'),
    'the time in which it has no role': () => instance(1, 'unhealthy'),
  }))
    it(`keeps the instance during ${title}`, async () => {
      begin();
      at(90, () => (reports(HEALTHY), instance(1, 'replica')));
      await leavesAfter(90);
    });

  it('keeps the old primary until the other replica follows the new one', async () => {
    primaryIsHere();
    switchesOver(2, 200);
    at(10, () => instance(3, 'replica', 0));
    at(240, () => instance(3, 'replica'));
    await leavesAfter(240);
  });

  it('leaves it to the budgets if that replica does not return', async () => {
    instance(3, 'replica', 0);
    await leavesAfter(150);
  });

  it('does not wait for an instance that was broken before', async () => {
    instance(3, 'replica', 3600);
    await leavesAfter(0);
  });

  it('keeps the operator for a switchover that has begun before the drain', async () => {
    world.pod('operator', 'w1', { metadata: of('Deployment', 'op', { 'app.kubernetes.io/name': 'cloudnative-pg' }) });
    instance(1, 'unhealthy', 0);
    switchesOver(0, 60);
    await drain();
    assert.ok(evicted['operator']! > evicted['pg-1']!);
  });

  it('says so if no switchover begins', async () => {
    primaryIsHere();
    protectPrimary();
    await expectStepError(drain(), /is the primary of default\/pg/, /has begun no switchover.*Promote another/);
  });

  it('stops if the switchover never ends, until the eviction is accepted', async () => {
    reports(SWITCHOVER);
    await expectStepError(
      drain(),
      /changing the primary of default\/pg: Switchover in progress/,
      /kubectl describe clusters.postgresql.cnpg.io -n default pg\n.*acceptMissing=default\/pg/s,
    );
    assert.equal(world.kubernetes.at(`${PODS}/pg-1`).metadata.deletionTimestamp, undefined);
    world.set({ acceptMissing: ['default/pg'] });
    await leavesAfter(0);
  });
});
