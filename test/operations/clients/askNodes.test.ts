import assert from 'node:assert/strict';
import { setImmediate as tick } from 'node:timers/promises';
import { fewAtOnce } from '../../../operations/src/clients/askNodes';
import { change, cluster, NODES, preflight } from '../support/preflight';

describe('requests to many nodes', () => {
  const numbers = Array.from({ length: 20 }, (_, index) => index);

  it('give their answers in the order of the nodes', async () => {
    const answers = await fewAtOnce(numbers, async (number) => {
      if (number % 3 === 0) await tick();
      return number;
    });
    assert.deepEqual(answers, numbers);
  });

  it('end with the first error', async () => {
    const asked: number[] = [];
    const question = async (number: number) => {
      asked.push(number);
      if (number === 0) throw new Error('no answer');
      await tick();
    };
    await assert.rejects(fewAtOnce(numbers, question), /no answer/);
    await tick();
    await tick();
    assert.deepEqual(asked, [0, 1, 2, 3]);
  });

  it('start only a few talosctl processes at once when a preflight reads the disks', async () => {
    const world = cluster();
    const volumes = world.talos.volumes.bind(world.talos);
    const calls = { all: 0, running: 0, most: 0 };
    world.talos.volumes = async (address) => {
      calls.all++;
      calls.most = Math.max(calls.most, ++calls.running);
      await tick();
      calls.running--;
      return volumes(address);
    };
    await preflight(world, [change(world, 'w1')]);
    assert.deepEqual(calls, { all: NODES.length, running: 0, most: 4 });
  });
});
