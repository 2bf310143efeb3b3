import assert from 'node:assert/strict';
import { type NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { runningElsewhere } from '../../../../driver/engine/repairs/otherProxmox';

describe('driver/engine/repairs/otherProxmox', () => {
  const node = (name: string, vmId: number) => ({ name, vmId, address: name }) as NodeTarget;
  const nodes = [node('c1', 1), node('w1', 2)];
  const failing = (trouble: TalosError['trouble']) => () => Promise.reject(new TalosError(trouble, 'no version'));

  it('finds nodes that run although this Proxmox does not have their VMs, as after a change of proxmox.endpoint', async () => {
    assert.deepEqual(await runningElsewhere(nodes, [], () => Promise.resolve('v1.13.0')), nodes);
    assert.deepEqual(await runningElsewhere(nodes, [], failing('other')), nodes);
  });

  it('ignores nodes whose VMs exist, and those whose VMs were deleted', async () => {
    assert.deepEqual(await runningElsewhere(nodes, [{ vmid: 1 }, { vmid: 2 }], () => assert.fail()), []);
    for (const trouble of ['unreachable', 'foreign'] as const)
      assert.deepEqual(await runningElsewhere(nodes, [{ vmid: 1 }], failing(trouble)), []);
    const heir = [node('w1', 2), { ...node('w2', 3), address: 'w1' }];
    assert.deepEqual(await runningElsewhere(heir, [{ vmid: 3 }], () => Promise.resolve('v1.13.0')), []);
  });
});
