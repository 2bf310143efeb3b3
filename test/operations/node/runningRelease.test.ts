import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { runningRelease } from '../../../operations/src/node/runningRelease';
import { changeInPlace } from '../support/inPlace';
import { World } from '../support/world';

describe('a machine whose image has no schematic', () => {
  const world = new World();
  after(() => rmSync(world.snapshots, { recursive: true, force: true }));

  it('reports a release with which it is accepted after a reboot', async () => {
    world.talos.extensions = () => Promise.resolve([]);
    const { bootId } = world.machine('w1').vm;
    const [{ ctx, deps }, inputs] = [world.run('run-1'), world.inputs('w1')];
    const release = await runningRelease(inputs.access, inputs.node, { clock: world.clock, deps } as never);
    await world.clock.run(changeInPlace({ ...inputs, release }, { kind: 'reboot', mode: 'default' }, { ctx, deps }));
    assert.notEqual(world.machine('w1').vm.bootId, bootId);
    assert.notEqual(world.node('w1').spec?.unschedulable, true);
  });
});
