import assert from 'node:assert/strict';
import { validate } from '../../../config/validate';
import { generations, nodesOf, runUntil, talosVersions } from '../../support/engine-cluster';
import { assertInvariants } from '../../support/invariants';
import type { RolloutCluster } from '../../support/rollout-cluster';
import { outcomesOf } from '../../support/run-events';
import { rawStack } from '../../support/stack-files';

/** Short, but long enough for a busy machine. */
const SHORT_TIMEOUTS = {
  drainTimeout: 15,
  drainAttempts: 1,
  nodeReadyTimeout: 60,
  etcdTimeout: 30,
  healthTimeout: 30,
  healthTries: 1,
  healthCheckTimeout: 15,
  maxRemediations: 1,
};
const flags = Object.entries(SHORT_TIMEOUTS).flatMap(([key, value]) => ['--set', `rollout.${key}=${value}`]);

/** The simulation has all other faults. These need the real controllers of Kubernetes, or the state of the real engine. */
export function testFaults(cluster: RolloutCluster): void {
  describe('a fault in the middle of a replacement', () => {
    /** Replaces a node on which one pod of this workload stays Terminating. */
    async function withStuckPod(workload: string): ReturnType<RolloutCluster['disturbAt']> {
      const { faults } = cluster.engine.lab;
      const [node = assert.fail(`no pod of ${workload}`)] = await nodesOf(cluster.engine, 'shop', workload);
      const first = await cluster.disturbAt(
        node,
        'preflight',
        () => faults.set('pod-never-terminates', `${node}/${workload}`),
        { flags, repair: () => faults.clear() },
      );
      assert.match(first.output, new RegExp(String.raw`shop/${workload}-\S+ \(terminating\)`));
      return first;
    }

    /** No VM depends on its template, and none only keeps a copy of one. */
    function assertFullClones(): void {
      for (const { config } of cluster.engine.lab.parts.proxmox.site.vms.all())
        assert.doesNotMatch(JSON.stringify(config), /base-\d+-disk-\d+\/|next-disk|awaits-disk/);
    }

    it('pod-never-terminates: exits with 3 if the successor of the pod runs', async () => {
      const { code, output } = await withStuckPod('web');
      assert.equal(code, 3, output);
    });

    it('pod-never-terminates: exits with 4 if the anti-affinity of the pod keeps its successor from starting', async () => {
      const { code, output } = await withStuckPod('api');
      assert.equal(code, 4, output);
      assert.match(output, /shop\/api has 2 of 3/);
    });

    it('wrong-kubelet-version: rolls the node back, and keeps it on its release', async () => {
      const { engine } = cluster;
      const node = 'k8s-work-2';
      const [before, old] = [generations(engine), talosVersions(engine)[node]];
      await cluster.releaseFor(node);
      engine.lab.faults.set('wrong-kubelet-version', node);
      const { finished } = await runUntil(
        engine,
        { type: 'rollback.started' },
        'roll',
        '--yes',
        ...flags,
        '--nodes',
        node,
      );
      engine.lab.faults.clear('wrong-kubelet-version', node);
      const ended = await finished;
      assert.deepEqual([ended.code, outcomesOf(ended)], [3, { [node]: 'rolled back' }], ended.output);
      assert.equal(talosVersions(engine)[node], old);
      assert.notEqual(generations(engine)[node], before[node]);
      assertFullClones();
      const { nodes, releases } = validate(rawStack(engine.stackFile));
      assert.equal(releases[nodes[node]?.release ?? assert.fail('the node is not kept on a slot')]?.talos, old);
      const plan = await engine.proxOps('plan', '--json');
      assert.ok(!(JSON.parse(plan.stdout) as { nodes: { name: string }[] }).nodes.some(({ name }) => name === node));
      await assertInvariants(engine);
    });
  });
}
