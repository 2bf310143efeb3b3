import assert from 'node:assert/strict';
import type { RollRequest } from '../../simulation/request';
import { type Run, SimulatedSite } from '../../simulation/site';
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

interface Command {
  request: Omit<RollRequest, 'nodes'>;
  /** The node gets the new release first. */
  afterRollout?: true;
  run: (site: SimulatedSite) => Run;
}

const NODE = 'w3';
const rollback: Command['run'] = (site) => site.rollback(NODE);
const COMMANDS: Record<string, Command> = {
  'an upgrade in place': { request: { method: 'upgrade' }, run: (site) => site.roll() },
  reboot: { request: { method: 'reboot' }, run: (site) => site.reboot('laptop', NODE) },
  'a rollback in place': { request: { method: 'upgrade' }, afterRollout: true, run: rollback },
  'a rollback to a new VM': { request: {}, afterRollout: true, run: rollback },
  'host drain': { request: { method: 'host' }, run: (site) => site.drain() },
};

/** What the refusal must name. */
const OBSTACLES: Record<string, RegExp> = {
  'a running pod with a finalizer': /default\/stuck is held by the finalizer example\.com\/gone/,
  'such replicas with a budget': /PodDisruptionBudget default\/guarded/,
  'a budget that spares no pod': /PodDisruptionBudget default\/tight/,
  'a volume that does not detach': /cannot detach the volume old/,
};

describe('each command that drains a node of an untidy cluster', () => {
  for (const [command, { request, afterRollout, run }] of Object.entries(COMMANDS))
    for (const [name, { finishes, arrange }] of Object.entries(UNTIDY))
      it(`${command} ${finishes ? 'finishes' : 'is refused before its first eviction'} with ${name}`, async () => {
        const site = new SimulatedSite({ ...request, nodes: [NODE], keepsDisks: true });
        const { clock, workloads, api, truth } = site.world;
        const settle = () => clock.run(clock.delay(HOUR / 4), HOUR);
        // Like an application with a USB stick, it is down from its eviction until the node is back.
        workloads.add({ kind: 'ReplicaSet', namespace: 'default', name: 'bystander', replicas: 1, only: NODE });
        await settle();
        if (afterRollout) assert.equal(await clock.run(site.roll().result, 48 * HOUR), 'exit code 0');
        arrange(site.world, NODE);
        await settle();
        const pods = () => api.all('/api/v1/pods').map(({ metadata }) => metadata.uid);
        const before = pods();

        const result = await clock.run(run(site).result, 48 * HOUR);
        const output = `${result}\n${site.message}`;
        const exitCode = Number(/^exit code (\d+)/.exec(result)?.[1] ?? site.errorCode);
        assert.deepEqual([exitCode, truth.violations], [finishes ? 0 : 2, []], output);
        if (finishes) return;
        assert.match(output, OBSTACLES[name]!);
        assert.deepEqual(pods(), before);
      });
});
