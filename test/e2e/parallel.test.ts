import assert from 'node:assert/strict';
import { cordoned, killAt, release, talosVersions } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { useCluster } from '../support/lab-suite';
import { loosenBudgets } from '../support/loose-budgets';
import { phaseOf } from '../support/run-events';

/** On four hosts, so some share a host and its template. */
const WORKERS = ['k8s-work-1', 'k8s-work-2', 'k8s-work-3', 'k8s-work-5', 'k8s-work-6', 'k8s-work-11'];
const RELEASE = 'v1.12.4';

describe('roll --parallel', () => {
  const engine = useCluster({ base: 124, nodes: ['k8s-ctrl-1', ...WORKERS] });

  it('finishes both nodes in a second run after a kill while a VM is created', async () => {
    await loosenBudgets(engine);
    await release(engine, RELEASE);
    const plan = await engine.exits(0, 'plan', '--json', '--parallel', '2', '--nodes', ...WORKERS);
    const { batches } = JSON.parse(plan) as { batches: { nodes: string[] }[] };
    const pair = batches.find(({ nodes }) => nodes.length === 2)?.nodes ?? assert.fail(plan);
    const roll = ['roll', '--yes', '--parallel', '2', '--nodes', ...pair];
    // The safety monitor does not learn from the driver how many workers may be out of service.
    engine.lab.monitor.allowWorkersOut(2);

    await killAt(engine, phaseOf(pair[0]!, 'create VM'), ...roll);
    const inProgress = async () => {
      const { lease } = JSON.parse((await engine.proxOps('status', '--json')).stdout);
      return ((lease?.inProgress ?? []) as { node: string }[]).map(({ node }) => node).sort();
    };
    assert.deepEqual(await inProgress(), pair.toSorted());
    const { stdout } = await engine.proxOps('unlock');
    for (const name of pair) assert.match(stdout, new RegExp(`${name}\\b`));

    await engine.exits(0, ...roll);
    for (const name of pair) assert.equal(talosVersions(engine)[name], RELEASE);
    for (const name of WORKERS) assert.equal(await cordoned(engine, name), false, name);
    assert.deepEqual(await inProgress(), []);
    await engine.exits(0, 'health');
    await assertInvariants(engine);
  });
});
