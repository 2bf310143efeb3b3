import assert from 'node:assert/strict';
import { budgetFindings } from '../../../../../operations/src/preflight/rules/pods/budgets';
import { DEFAULT_SETTINGS } from '../../../../../operations/src/runtime/contract/settings';

const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
const labels = { app: 'csi-attacher' };
const attachers = [1, 2, 3].map((index) => ({
  metadata: { name: `csi-attacher-${index}`, namespace: 'longhorn-system', labels },
  spec: { nodeName: 'w1' },
  status,
}));
const budget = {
  metadata: { name: 'csi-attacher', namespace: 'longhorn-system' },
  spec: { minAvailable: 1, selector: { matchLabels: labels } },
  status: { disruptionsAllowed: 2, currentHealthy: 3, desiredHealthy: 1, expectedPods: 3 },
};
const volume = { spec: { csi: { driver: 'driver.longhorn.io' }, claimRef: { namespace: 'default', name: 'photos' } } };

function codes(userNode: string) {
  const spec = { nodeName: userNode, volumes: [{ name: 'a', persistentVolumeClaim: { claimName: 'photos' } }] };
  const pods = [...attachers, { metadata: { name: 'photos', namespace: 'default' }, spec, status }];
  const evict = pods.filter((pod) => pod.spec.nodeName === 'w1');
  const leaving = { node: 'w1', evict, unplaceable: evict, repaired: undefined };
  const state = { budgets: [budget], pods, volumes: [volume] };
  return budgetFindings(leaving, state as never, DEFAULT_SETTINGS, 0).map(({ code }) => code);
}

describe("the budget of Longhorn's attacher", () => {
  it('lets the only worker be drained, because Longhorn deletes it once no volume is attached', () => {
    assert.deepEqual(codes('w1'), []);
  });

  it('blocks while a pod on another node keeps a volume attached', () => {
    assert.deepEqual(codes('c1'), ['budget-without-room']);
  });
});
