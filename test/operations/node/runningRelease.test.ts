import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { runningRelease } from '../../../operations/src/node/runningRelease';
import { changeInPlace } from '../support/inPlace';
import { addressOf, World } from '../support/world';

describe('a machine whose image has no schematic', () => {
  const world = new World();
  after(() => rmSync(world.snapshots, { recursive: true, force: true }));

  it('reports a release with which it is accepted after a reboot', async () => {
    world.talos.extensions = () => Promise.resolve([]);
    world.talos.onReboot = (machine) => {
      machine.bootId = 'second boot';
      world.kubernetes.at('/api/v1/nodes/w1').status.nodeInfo.bootID = machine.bootId;
    };
    const [{ ctx, deps }, inputs] = [world.run('run-1'), world.inputs('w1')];
    const release = await runningRelease(inputs.access, inputs.node, { clock: world.clock, deps } as never);
    await world.clock.run(changeInPlace({ ...inputs, release }, { kind: 'reboot', mode: 'default' }, { ctx, deps }));
    assert.equal(world.talos.machines.get(addressOf('w1'))?.bootId, 'second boot');
    assert.notEqual(world.node('w1').spec?.unschedulable, true);
  });
});
