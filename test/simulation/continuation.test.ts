import assert from 'node:assert/strict';
import { Scenario } from './scenario';
import type { RollCall } from './flags';

const NODES = ['w1', 'w2', 'w3'];

/** Starts a roll, and presses Ctrl-C when the node is finished, or else before the first node. */
async function adviceAfterAbort(flags: RollCall, node?: string): Promise<string> {
  const site = await Scenario.start({ nodes: NODES, keepsDisks: true });
  if (flags.replace) site.file.edit('active: b', 'active: a');
  site.onEvent = (event, process) => {
    if (node ? event.type === 'node.finished' && event.node === node : event.type === 'run.started')
      process.interrupt.abort();
  };
  await site.expect(130, site.roll('laptop', flags));
  return site.message.replace(/^.*npx prox-ops /s, '');
}

describe('the advice after a rollout of chosen nodes has stopped', () => {
  it('still asks for the new VM of a node that was not touched', async () => {
    assert.equal(await adviceAfterAbort({ replace: ['w2'] }), 'roll --replace w2');
  });

  it('does not replace a finished node again', async () => {
    assert.equal(await adviceAfterAbort({ replace: NODES, nodes: NODES }, 'w1'), 'roll --replace w2 w3');
  });

  it('names the nodes that are left of --max-nodes', async () => {
    assert.equal(await adviceAfterAbort({ maxNodes: 2 }, 'w1'), 'roll --nodes w2');
  });

  it('finishes a half replaced node on the VM that it has, and then replaces the others', async () => {
    const site = await Scenario.start({ nodes: NODES, keepsDisks: true, manual: true });
    const { machines } = site.world;
    site.file.edit('active: b', 'active: a');
    const { onBoot } = machines;
    machines.onBoot = (vm) => void (vm.broken = 'kubelet');
    await site.expect(4, site.roll('laptop', { replace: ['w1', 'w2'] }));
    assert.match(site.message, /run npx prox-ops roll --nodes w1 && npx prox-ops roll --replace w2$/);
    assert.doesNotMatch(site.story, /npx prox-ops roll$/m);

    machines.onBoot = onBoot;
    const vm = machines.of('w1')!;
    vm.broken = undefined;
    machines.reboot(vm);
    await site.expect(0, site.roll('laptop', { nodes: ['w1'] }));
    assert.equal(machines.of('w1'), vm);
    await site.expect(0, site.roll('laptop', { replace: ['w2'] }));
    assert.deepEqual(
      NODES.map((node) => site.outcomeOf(node)),
      ['finished', 'replaced', undefined],
    );
  });
});
