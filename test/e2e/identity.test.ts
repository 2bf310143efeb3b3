import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Connection } from '../../lab/kubernetes/connection';
import {
  cordoned,
  editStack,
  generations,
  planMove,
  rollAt,
  signalFamily,
  waitForOutput,
} from '../support/engine-cluster';
import type { EngineLab } from '../support/engine-lab';
import { RolloutCluster } from '../support/rollout-cluster';
import { assertInvariants } from '../support/invariants';
import { placeOnlyCopy, replicasByNode } from '../support/linstor-replicas';

const BASE = 118;
const NODE = 'k8s-work-2';
const LEASE = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/prox-ops-rollout';

/** Restores a node by hand after its run seems dead: deletes the lease and uncordons the node. */
async function restoreByHand({ lab }: EngineLab, node: string): Promise<void> {
  const api = new Connection(await lab.parts.kubernetes.adminKubeconfig());
  try {
    await api.delete(LEASE);
    const annotations = { 'prox-ops.io/cordoned-by': null };
    await api.patch(`/api/v1/nodes/${node}`, 'merge', { metadata: { annotations }, spec: { unschedulable: null } });
  } finally {
    api.close();
  }
}

describe('an update deletes only the VM that was planned, as a step of its replacement', () => {
  let cluster: RolloutCluster;

  before(async () => {
    cluster = await RolloutCluster.start(BASE);
  });

  after(async () => {
    await cluster?.engine.close();
  });

  it('refuses a VM that was moved to another host, in the plan and before the node is drained', async () => {
    const { engine } = cluster;
    // Proxmox moves no VM that uses the data disk of another one.
    const [name, vmId] = ['k8s-ctrl-1', 8001];
    const before = generations(engine);
    const home = engine.lab.status().vms.find(({ vmid }) => vmid === vmId)?.host ?? assert.fail();
    const { byHand } = engine.lab.parts.proxmox;
    editStack(engine, (document, nodes) => {
      const other = document.createNode({ talos: 'v1.12.5', kubernetes: 'v1.34.1' });
      document.setIn(['config', 'prox-ops:releases', 'a'], other);
      document.setIn(['config', 'prox-ops:releases', 'active'], 'b');
      document.setIn([...nodes, name, 'release'], 'a');
    });
    byHand.move(vmId, 'heimdall');
    const plan = await engine.proxOps('plan', '--nodes', name);
    assert.equal(plan.code, 2, plan.output);
    assert.match(plan.output, /it was moved to heimdall/);
    // `pulumi up` runs without our plan, so the first lifecycle step refuses.
    const bare = await engine.pulumi(['up', '--yes', '--skip-preview']);
    assert.notEqual(bare.code, 0, bare.output);
    assert.match(bare.output, /preflight stopped\..*move VM 8001 back to/);
    assert.doesNotMatch(bare.output, /drain: cordoned/);
    assert.equal(await cordoned(engine, name), false);
    byHand.move(vmId, home);
    editStack(engine, (document, nodes) => document.deleteIn([...nodes, name, 'release']));
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
  });

  it('does not delete a node that was restored while the run slept', async () => {
    const { engine } = cluster;
    await cluster.releaseFor(NODE);
    const before = generations(engine);
    await placeOnlyCopy(BASE, 'photos', NODE);
    const stay = planMove(engine, NODE);
    engine.lab.faults.set('sync-stuck');
    const { driver, finished } = await rollAt(engine, NODE, 'evacuate');
    // From then on this step only reads, so it succeeds without the lease.
    await waitForOutput(driver, /replicas to move/);
    signalFamily(driver, 'SIGSTOP');
    engine.lab.faults.clear('sync-stuck');
    for (let look = 0; (await replicasByNode(BASE)).has(NODE); look++) {
      assert.ok(look < 240, `${NODE} still has replicas`);
      await sleep(500);
    }
    // Only now: a pod that returns to the node would keep its replica there.
    await restoreByHand(engine, NODE);
    signalFamily(driver, 'SIGCONT');
    const woken = await finished;
    stay();
    assert.notEqual(woken.code, 0, woken.output);
    assert.deepEqual(generations(engine), before);
    assert.equal(await cordoned(engine, NODE), false);
    await assertInvariants(engine);
  });
});
