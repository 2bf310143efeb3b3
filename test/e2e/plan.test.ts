import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { CoreV1Api, CustomObjectsApi, KubeConfig } from '@kubernetes/client-node';
import type { Finding } from '../../operations/src/index';
import { editStack, generations, release, runPod } from '../support/engine-cluster';
import { EngineLab } from '../support/engine-lab';
import { assertInvariants } from '../support/invariants';

const NODES = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3', 'k8s-work-4'];

interface Plan {
  version: number;
  ready: boolean;
  nodes: { order: number; name: string; expected: { ms?: number; basis: string } }[];
  blockers: Finding[];
  warnings: Finding[];
}

describe('prox-ops plan, health and status', () => {
  let engine: EngineLab;

  before(async () => {
    engine = await EngineLab.start({ base: 147, nodes: NODES, rollout: { healthPasses: 1 } });
    const up = await engine.proxOps('up');
    assert.equal(up.code, 0, up.output);
    await engine.lab.armed();
  });

  after(async () => {
    await engine.close();
  });

  async function plan(...args: string[]): Promise<{ code: number | null; plan: Plan; output: string }> {
    const { code, stdout, output } = await engine.proxOps('plan', '--json', ...args);
    assert.ok(stdout.startsWith('{'), output);
    return { code, plan: JSON.parse(stdout) as Plan, output };
  }

  /** Everything that a write could have changed. */
  async function stateOfEverything(): Promise<unknown> {
    const config = new KubeConfig();
    config.loadFromString(await engine.lab.parts.kubernetes.adminKubeconfig());
    const api = config.makeApiClient(CoreV1Api);
    const [nodes, pods] = await Promise.all([api.listNode(), api.listPodForAllNamespaces()]);
    return {
      writes: engine.lab.parts.world.events.all().filter(({ type }) => type === 'api.write').length,
      vms: generations(engine),
      nodes: nodes.items.map(({ metadata, spec }) => [metadata?.uid, metadata?.annotations, metadata?.labels, spec]),
      pods: pods.items.map(({ metadata }) => [metadata?.uid, metadata?.deletionTimestamp]).sort(),
      state: (await engine.pulumi(['stack', 'export'])).stdout,
      stackFile: readFileSync(engine.stackFile, 'utf8'),
    };
  }

  it('reports an invalid machine configuration with its node, and changes nothing', async () => {
    const before = generations(engine);
    const patched = (...patches: object[]) =>
      editStack(engine, (document, nodes) => {
        document.setIn([...nodes, 'k8s-work-1', 'patches'], document.createNode(patches));
      });
    const next = 'Next: correct the patches of the stack file';
    patched({ machine: { nope: 1 } });
    const invalid = await engine.proxOps('plan');
    assert.match(
      invalid.output,
      /^prox-ops: k8s-work-1: expected a valid machine configuration, found: .*unknown keys/,
    );
    assert.ok(invalid.output.includes(next), invalid.output);
    patched({ machine: { kubelet: { nodeIP: { validSubnets: ['nope'] } } } });
    const up = await engine.pulumi(['up', '--yes', '--skip-preview']);
    assert.match(up.output, /k8s-work-1: expected a valid machine configuration, found: 1 error occurred:[^]*nope/);
    assert.ok(up.output.includes(next), up.output);
    assert.deepEqual(generations(engine), before);
    editStack(engine, (document, nodes) => {
      document.deleteIn([...nodes, 'k8s-work-1', 'patches']);
    });
  });

  it('is blocked if the new VMs would have a bridge that their hosts do not have', async () => {
    const proxmox = ['config', 'prox-ops:proxmox'];
    const before = readFileSync(engine.stackFile, 'utf8');
    editStack(engine, (document) => {
      for (const host of [0, 1, 2, 3]) document.setIn([...proxmox, 'hosts', host, 'bridges'], ['vmbr0', 'vmbr7']);
      document.setIn([...proxmox, 'bridge'], 'vmbr7');
    });
    const blocked = await engine.proxOps('plan');
    writeFileSync(engine.stackFile, before);
    assert.equal(blocked.code, 2, blocked.output);
    assert.match(blocked.output, /k8s-ctrl-1: bridge vmbr7 on baldar\n.*found only vmbr0, vmbr1/);
  });

  it('reports a wrong passphrase and a misspelt node in one line', async () => {
    const wrong = await engine.proxOpsWith({ PULUMI_CONFIG_PASSPHRASE: 'wrong' }, 'plan');
    assert.match(wrong.output, /^prox-ops: PULUMI_CONFIG_PASSPHRASE: expected the passphrase .*\n$/);
    const abort = await engine.proxOps('abort', 'k8s-wrok-1');
    assert.equal(abort.code, 1, abort.output);
    assert.match(abort.output, /^prox-ops: Expected a node of the stack \(k8s-ctrl-1, .*, found k8s-wrok-1\.$/m);
  });

  it('plans every node in order with warnings, exits with 0 and writes nothing', async () => {
    await release(engine, 'v1.12.4');
    const before = await stateOfEverything();
    const { code, plan: found, output } = await plan();
    assert.deepEqual(await stateOfEverything(), before);
    assert.equal(code, 0, output);
    assert.deepEqual([found.version, found.ready, found.blockers], [1, true, []]);
    assert.deepEqual(
      found.nodes.map(({ order, name }) => [order, name]),
      NODES.map((name, index) => [index + 1, name]),
    );
    // Its replicas stay on its data disk.
    assert.equal(found.nodes[3]?.expected.basis, 'no history yet');
    // The GPU workload can run on no other node, and the debugging pod has no controller.
    const pinned = found.warnings.find(({ node, topic }) => node === 'k8s-work-4' && topic === 'scheduling');
    assert.match(pinned?.object ?? '', /ai\/inference-k8s-work-4/);
    assert.ok(
      found.warnings.some(({ object, found: text }) => object === 'unmanaged pods' && /shop\/debug/.test(text)),
    );
    await assertInvariants(engine);
  });

  it('exits with 2 and says what to do when a roll is blocked, and roll refuses with the same text', async () => {
    // Without a data disk, the replicas of the node must move.
    editStack(engine, (document, nodes) => {
      document.setIn([...nodes, 'k8s-work-1', 'hardware', 'dataDisk'], 0);
    });
    engine.lab.faults.set('evacuation-no-capacity');
    const before = generations(engine);
    const { code, plan: found, output } = await plan('--nodes', 'k8s-work-1');
    const roll = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-1');
    engine.lab.faults.clear('evacuation-no-capacity');
    editStack(engine, (document, nodes) => {
      document.deleteIn([...nodes, 'k8s-work-1', 'hardware']);
    });
    assert.equal(code, 2, output);
    assert.ok(
      found.blockers.length > 0 &&
        found.blockers.every(({ topic, node }) => topic === 'storage' && node === 'k8s-work-1'),
    );
    assert.equal(roll.code, 2, roll.output);
    for (const { object, remedy } of found.blockers)
      assert.ok(roll.output.includes(object) && roll.output.includes(remedy));
    assert.doesNotMatch(roll.output, /k8s-work-1 \(1\/1\)|prepare:/);
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
  });

  it('is blocked by a pod without a controller, unless the stack file allows to evict it', async () => {
    const evict = (allowed: boolean) =>
      editStack(engine, (document) => {
        document.setIn(['config', 'prox-ops:rollout', 'evictUnmanagedPods'], allowed);
      });
    const before = generations(engine);
    await runPod(engine, 'lonely', 'k8s-work-1');
    evict(false);
    for (const command of [['roll', '--yes'], ['plan']]) {
      const { code, output } = await engine.proxOps(...command, '--nodes', 'k8s-work-1');
      assert.equal(code, 2, output);
      assert.match(output, /default\/lonely/);
    }
    evict(true);
    assert.deepEqual(generations(engine), before);
    await assertInvariants(engine);
  });

  it('is blocked when LINSTOR or a control plane does not answer', async () => {
    engine.lab.faults.set('linstor-silent');
    engine.lab.faults.set('talos-unreachable', 'k8s-ctrl-2');
    const { code, plan: found } = await plan('--nodes', 'k8s-work-1');
    engine.lab.faults.clear();
    assert.equal(code, 2);
    const blockers = found.blockers.map(({ topic, object }) => `${topic} ${object}`);
    assert.ok(blockers.includes("reachability LINSTOR's controller"), blockers.join(', '));
    assert.ok(blockers.includes('etcd etcd'), blockers.join(', '));
  });

  /** Functions that create a failing Kustomization and set the health of the lab's Ceph. */
  async function objects(): Promise<{ brokenFlux: () => Promise<void>; ceph: (health: string) => Promise<void> }> {
    const config = new KubeConfig();
    config.loadFromString(await engine.lab.parts.kubernetes.adminKubeconfig());
    const api = config.makeApiClient(CustomObjectsApi);
    const flux = {
      group: 'kustomize.toolkit.fluxcd.io',
      version: 'v1',
      namespace: 'default',
      plural: 'kustomizations',
    };
    const conditions = [{ type: 'Ready', status: 'False', reason: 'BuildFailed', message: 'no such path' }];
    return {
      brokenFlux: async () => {
        const spec = { interval: '1h', prune: false, sourceRef: { kind: 'GitRepository', name: 'none' } };
        const body = {
          apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
          kind: 'Kustomization',
          metadata: { name: 'x' },
          spec,
        };
        const made = (await api.createNamespacedCustomObject({ ...flux, body })) as object;
        await api.replaceNamespacedCustomObjectStatus({
          ...flux,
          name: 'x',
          body: { ...made, status: { conditions } },
        });
      },
      ceph: async (health) => {
        const kind = { group: 'ceph.rook.io', version: 'v1', plural: 'cephclusters' };
        const { items } = (await api.listCustomObjectForAllNamespaces(kind)) as {
          items: { metadata: { name: string; namespace: string } }[];
        };
        for (const { metadata, ...rest } of items) {
          const body = { ...rest, metadata, status: { ceph: { health } } };
          await api.replaceNamespacedCustomObjectStatus({ ...kind, ...metadata, body });
        }
      },
    };
  }

  it('ignores a Kustomization that failed before, but not unhealthy Ceph', async () => {
    const { brokenFlux, ceph } = await objects();
    await ceph('HEALTH_WARN');
    const sick = await plan('--nodes', 'k8s-work-2');
    await ceph('HEALTH_OK');
    assert.equal(sick.code, 2, sick.output);
    assert.deepEqual(
      sick.plan.blockers.map(({ topic, object }) => [topic, object]),
      [['health', 'ceph']],
    );
    await brokenFlux();
    const { code, plan: found, output } = await plan('--nodes', 'k8s-work-2');
    assert.equal(code, 0, output);
    const warning = found.warnings.find(({ topic }) => topic === 'health');
    assert.match(warning?.found ?? '', /Kustomization default\/x: no such path/);
    const roll = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-2');
    assert.equal(roll.code, 0, roll.output);
    const ignored = /checks passed \(already failing before, ignored: flux: Kustomization default\/x: no such path\)/;
    assert.match(roll.output, ignored);
    const health = await engine.proxOps('health');
    assert.equal(health.code, 2, health.output);
    await assertInvariants(engine);
  });

  it('estimates times from earlier rolls, and lists outdated nodes in status', async () => {
    const roll = await engine.proxOps('roll', '--yes', '--nodes', 'k8s-work-1');
    assert.equal(roll.code, 0, roll.output);
    const { plan: found } = await plan();
    const worker = found.nodes.find(({ name }) => name === 'k8s-work-3');
    assert.match(worker?.expected.basis ?? '', /^median of 2 worker replacement\(s\) in 2 run\(s\)/);
    assert.ok((worker?.expected.ms ?? 0) > 0);
    const status = await engine.proxOps('status');
    assert.match(status.stdout, /Outdated: k8s-ctrl-1, k8s-ctrl-2, k8s-ctrl-3, k8s-work-3, k8s-work-4\./);
    const health = await engine.proxOps('health');
    assert.match(health.stdout, /7\/8 checks passed; flux: Kustomization default\/x/);
  });
});
