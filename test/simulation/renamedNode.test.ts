import assert from 'node:assert/strict';
import { SimulatedStack } from './engine/stack';
import { Process } from './process';
import { product, viewOf } from './product';
import { Scenario } from './scenario';

const { refuseWrongNodes } = product('build/driver/rollout/commands/rollPass');

describe('a node that gets another name in the stack file', () => {
  async function refusalFor(node: string): Promise<string> {
    const site = await Scenario.start({ nodes: ['w1'], keepsDisks: true });
    site.file.edit(` ${node}: {`, ' media: {');
    const message = await site.world.clock.run(site.roll().result, 3_600_000);
    assert.doesNotMatch(site.story, /cordoned|deletes VM/);
    return message;
  }

  it('is refused with the steps, and with what happens to its data disk', async () => {
    assert.equal(
      await refusalFor('w2'),
      [
        'w2 cannot be renamed to media, because Kubernetes and its storage know a node by its name.',
        'To keep the node, call it w2 again. To get a new node with the name media instead:',
        '  1. Delete media from the stack file, and leave w2 out.',
        '  2. Drain and remove w2: npx prox-ops roll',
        '  3. Add media to the stack file again, and create it: npx prox-ops up',
        'media gets an empty data disk. The one of w2 stays in Proxmox, and the rollout refuses to remove w2 while that has ' +
          'the only copy of a volume.',
      ].join('\n'),
    );
  });

  it('gets its successor first if it is a control plane', async () => {
    assert.match(await refusalFor('c3'), /a free vmId and a free address[^]*roll --nodes media\n.*Remove the old one/);
  });
});

describe('a node that was removed from the stack file', () => {
  it('can be chosen with --nodes, so that only it leaves, but not with --replace', async () => {
    const site = await Scenario.start({ nodes: ['w1'] });
    site.file.edit(/^ +w4:.*\n/m, '');
    const stack = new SimulatedStack(site, new Process(site.world, 'laptop', 'roll'), []).asStack();
    await refuseWrongNodes(viewOf(stack), { nodes: ['w4'], replace: [] });
    await assert.rejects(
      refuseWrongNodes(viewOf(stack), { nodes: ['w4', 'w9'], replace: [] }),
      /--nodes: .* found w9\.$/,
    );
    await assert.rejects(
      refuseWrongNodes(viewOf(stack), { nodes: ['w4'], replace: ['w4'] }),
      /--replace: .* found w4\.$/,
    );
  });
});
