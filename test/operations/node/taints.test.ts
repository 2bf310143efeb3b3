import assert from 'node:assert/strict';
import { setTaints } from '../../../operations/src/node/taints';
import { World } from '../support/world';

const NODE = '/api/v1/nodes/w1';
const GPU = { key: 'nvidia.com/gpu', value: 'true', effect: 'NoSchedule' };
const FOREIGN = { key: 'maintenance', effect: 'NoSchedule' };

describe('the taints of a worker', () => {
  let api: World['kubernetes'];

  beforeEach(() => void (api = new World().kubernetes));

  it('are added, changed and removed, while those of others stay', async () => {
    api.put(NODE, { spec: { taints: [FOREIGN] } });
    for (const wanted of [[GPU], [{ ...GPU, effect: 'PreferNoSchedule' }], []]) {
      await setTaints(api, 'w1', wanted);
      assert.deepEqual(api.at(NODE).spec.taints, [FOREIGN, ...wanted]);
    }
  });

  it('need no write if there are none', async () => {
    await setTaints(api, 'w1', []);
    assert.deepEqual(api.writes, []);
  });

  it('are taken over from Talos, which would try to remove them', async () => {
    api.put(NODE, {
      metadata: { annotations: { 'talos.dev/owned-taints': '["nvidia.com/gpu"]' } },
      spec: { taints: [GPU] },
    });
    await setTaints(api, 'w1', [GPU]);
    assert.deepEqual(api.at(NODE).metadata.annotations, { 'prox-ops.io/owned-taints': '["nvidia.com/gpu"]' });
  });

  it('do not overwrite one that a controller sets at the same time', async () => {
    api.onWrite = () => void (api.writes.length === 0 && api.put(NODE, { spec: { taints: [FOREIGN] } }));
    await setTaints(api, 'w1', [GPU]);
    assert.deepEqual(api.at(NODE).spec.taints, [FOREIGN, GPU]);
  });
});
