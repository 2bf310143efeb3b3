import assert from 'node:assert/strict';
import { podsCheck } from '../../../operations/src/checks/pods';
import { roundWith } from './context';

describe('the health of a pod that the scheduler has refused', () => {
  const pod = {
    metadata: { name: 'photos', namespace: 'default', creationTimestamp: new Date(0).toISOString() },
    status: { phase: 'Pending', conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }] },
  };
  const checkAfter = (seconds: number) => {
    return podsCheck.run(roundWith([pod], seconds * 1000));
  };

  it('names it at once, and fails if it stays Pending', async () => {
    const found = '1 pod, but no node has been found yet for default/photos';
    assert.deepEqual(await checkAfter(20), { outcome: 'pass', found });
    assert.equal((await checkAfter(3600)).outcome, 'fail');
  });
});
