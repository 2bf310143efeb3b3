import assert from 'node:assert/strict';
import type { RollRequest } from '../../simulation/request';
import { SimulatedSite } from '../../simulation/site';
import { UNTIDY } from '../../simulation/untidy';

const HOUR = 3_600_000;
const REQUESTS: RollRequest[] = [{ nodes: ['w1', 'w3'] }, { nodes: ['w1', 'w3'], parallel: 2, keepsDisks: true }];

async function rollWith(request: RollRequest, names: string[], node: string) {
  const site = new SimulatedSite(request);
  const { world } = site;
  for (const name of names) UNTIDY[name]!.arrange(world, node);
  await world.clock.run(world.clock.delay(HOUR / 4), HOUR);
  const result = await world.clock.run(site.roll().result, 48 * HOUR);
  assert.deepEqual(world.truth.violations, []);
  return [site.wasReady, result];
}

describe('simulated rollouts of untidy clusters', () => {
  const harmless = Object.keys(UNTIDY).filter((name) => UNTIDY[name]!.finishes);

  for (const [name, { finishes }] of Object.entries(UNTIDY))
    it(`${finishes ? 'are ready and finish' : 'are blocked by the plan'} with ${name}`, async () => {
      for (const request of REQUESTS)
        assert.deepEqual(await rollWith(request, [name], 'w3'), [finishes, `exit code ${finishes ? 0 : 2}`]);
    });

  it('stop after one node if its application does not come back, however often they are resumed (I10)', async () => {
    const site = new SimulatedSite({ nodes: ['w1', 'w3'] });
    const { clock, workloads, machines } = site.world;
    const app = { kind: 'ReplicaSet' as const, namespace: 'default', name: 'photos', only: 'w1' };
    workloads.add(app);
    await clock.run(clock.delay(HOUR / 4), HOUR);
    const second = machines.of('w3');
    const roll = () => clock.run(site.roll().result, 48 * HOUR);
    app.only = 'gone';
    assert.deepEqual([await roll(), await roll()], ['exit code 4', 'exit code 4']);
    assert.equal(machines.of('w3'), second);
    app.only = 'w1';
    workloads.react();
    assert.equal(await roll(), 'exit code 0');
  });

  it('finish with everything harmless at once', async () => {
    for (const request of REQUESTS) assert.deepEqual(await rollWith(request, harmless, 'w1'), [true, 'exit code 0']);
  });
});
