import assert from 'node:assert/strict';
import {
  allowDrivers,
  AWAITS_REPLACEMENT,
  forbidDrivers,
  reportRolloutStatus,
} from '../../../operations/src/lease/rolloutStatus';
import { World } from '../support/world';

describe('the state of a rollout in the cluster', () => {
  let world: World;

  beforeEach(() => {
    world = new World();
  });

  describe('the condition of a rollout', () => {
    const condition = { inProgress: true, reason: 'Rolling', message: 'w1, 1 of 2', since: Date.UTC(2026, 0, 1) };

    it('is in the status of the driver’s namespace, with the time of its last change', async () => {
      world.kubernetes.put('/api/v1/namespaces/prox-ops', {});
      assert.equal(await reportRolloutStatus(world.kubernetes, condition), true);
      assert.deepEqual(world.kubernetes.at('/api/v1/namespaces/prox-ops').status.conditions, [
        {
          type: 'RolloutInProgress',
          status: 'True',
          reason: 'Rolling',
          message: 'w1, 1 of 2',
          lastTransitionTime: '2026-01-01T00:00:00Z',
        },
      ]);
    });

    it('is not reported when the namespace does not exist', async () => {
      assert.equal(await reportRolloutStatus(world.kubernetes, condition), false);
    });
  });

  describe('the node that a driver runs on', () => {
    const labels = (name: string) => world.kubernetes.at(`/api/v1/nodes/${name}`).metadata.labels ?? {};

    it('is kept free of drivers until it is replaced', async () => {
      assert.equal(await forbidDrivers(world.kubernetes, 'w1', 'run-1'), true);
      assert.equal(labels('w1')[AWAITS_REPLACEMENT], 'run-1');
      assert.deepEqual(await allowDrivers(world.kubernetes), ['w1']);
      assert.equal(AWAITS_REPLACEMENT in labels('w1'), false);
    });

    it('is reported when a driver is started there again, so that it does not hand over forever', async () => {
      await forbidDrivers(world.kubernetes, 'w1', 'run-1');
      assert.equal(await forbidDrivers(world.kubernetes, 'w1', 'run-2'), false);
      assert.equal(labels('w1')[AWAITS_REPLACEMENT], 'run-1');
    });
  });
});
