import assert from 'node:assert/strict';
import { editStack, planMove, registered } from '../support/engine-cluster';
import { assertInvariants } from '../support/invariants';
import { assertNoChange, useCluster } from '../support/lab-suite';
import { testNetwork } from '../support/network';
import { outcomesOf } from '../support/run-events';

const NODES = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3', 'k8s-work-5'];
const BASE = 115;

/** The bootstrap of etcd depends on the control plane with the lowest VM id, and every node depends on the bootstrap. */
describe('a cluster whose first control plane changes', () => {
  const engine = useCluster({ base: BASE, nodes: NODES });

  it('adds control planes with lower VM ids, and moves a worker in the same run', async () => {
    editStack(engine, (document, nodes) => {
      for (const [name, host, last] of [
        ['k8s-ctrl-8', 'heimdall', 58],
        ['k8s-ctrl-9', 'odin', 59],
      ] as const) {
        const address = testNetwork(BASE).map(`10.20.67.${last}`);
        document.setIn([...nodes, name], { role: 'controlplane', vmId: 7000 + last, host, address });
      }
    });
    planMove(engine, 'k8s-work-5');
    assert.deepEqual(await roll(), { 'k8s-ctrl-8': 'added', 'k8s-ctrl-9': 'added', 'k8s-work-5': 'replaced' });
    await assertNoChange(engine);
  });

  it('removes them again, and moves a worker in the same run', async () => {
    editStack(engine, (document, nodes) => {
      for (const name of ['k8s-ctrl-8', 'k8s-ctrl-9']) document.deleteIn([...nodes, name]);
    });
    planMove(engine, 'k8s-work-5');
    assert.deepEqual(await roll(), { 'k8s-ctrl-8': 'removed', 'k8s-ctrl-9': 'removed', 'k8s-work-5': 'replaced' });
    assert.deepEqual(await registered(engine), NODES);
    await assertNoChange(engine);
  });

  async function roll(): Promise<Record<string, string>> {
    const stdout = await engine.exits(0, 'roll', '--yes', '--json');
    await assertInvariants(engine);
    return outcomesOf({ stdout });
  }
});
