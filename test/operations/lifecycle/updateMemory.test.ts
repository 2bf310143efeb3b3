import assert from 'node:assert/strict';
import { UpdateMemory } from '../../../operations/src/lifecycle/updateMemory';
import { nextVmOf } from '../../../operations/src/runtime/contract/nodeChange';
import { World } from '../support/world';

describe('the change that an update derives from its diffs', () => {
  const { node } = new World().inputs('w1');

  it('is a removal for a node that the program no longer has', () => {
    assert.deepEqual(new UpdateMemory().changeFor(node), { action: 'remove' });
  });

  it('is a replacement, whose next VM expects the data disk only on the same host', () => {
    const memory = new UpdateMemory();
    const nextOn = (host: string) => {
      memory.successors.set('w1', { node: { ...node, host } });
      memory.dataDiskHosts.set('w1', host);
      const next = nextVmOf(memory.changeFor(node));
      return [next?.node.host, next?.wantsDataDisk];
    };
    assert.deepEqual(nextOn(node.host), [node.host, true]);
    assert.deepEqual(nextOn('other'), ['other', false]);
  });
});
