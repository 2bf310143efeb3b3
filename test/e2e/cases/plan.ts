import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { CoreV1Api, KubeConfig } from '@kubernetes/client-node';
import type { PublishedFinding as Finding } from '../../../operations/src/runtime/findings/published';
import { generations, release, withEdits } from '../../support/engine-cluster';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { privateValues, resourcesOf } from '../../support/state-secrets';

/** Resources without which the cluster could not be rebuilt with the same identity. */
const PROTECTED = ['talos:machine/secrets:Secrets'];

interface Plan {
  version: number;
  ready: boolean;
  nodes: { order: number; name: string; expected: { ms?: number; basis: string } }[];
  blockers: Finding[];
  warnings: Finding[];
}

/** Needs a new cluster whose last node is k8s-work-4, with its GPU. */
export function testPlan(engine: EngineLab, nodes: string[]): void {
  describe('its plan and its state', () => {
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

    it('has only the Talos secrets protected', async () => {
      const resources = resourcesOf((await engine.pulumi(['stack', 'export'])).stdout);
      const kept = resources.filter(({ protect }) => protect === true);
      assert.deepEqual(
        kept.map(({ type }) => type),
        PROTECTED,
      );
    });

    it('has no secret in its exported state, neither in plain text nor in base64', async () => {
      const shown = await engine.pulumi(['stack', 'export', '--show-secrets']);
      const secrets = privateValues(shown.stdout);
      // Five CA and service account keys, the tokens and secrets of Talos and Kubernetes, the administrators' two client
      // keys, and the Proxmox token.
      assert.ok(secrets.length >= 12, `expected at least 12 secret values, found ${secrets.length}`);
      const exported = (await engine.pulumi(['stack', 'export'])).stdout;
      const encoded = (value: string): string[] => [value, Buffer.from(value).toString('base64').replace(/=+$/, '')];
      const decoded = (value: string): string[] =>
        /BEGIN/.test(Buffer.from(value, 'base64').toString())
          ? [Buffer.from(value, 'base64').toString().split('\n')[1] ?? '']
          : [];
      const leaks = secrets.filter((value) =>
        [...encoded(value), ...decoded(value)].some((text) => text !== '' && exported.includes(text)),
      );
      assert.equal(leaks.length, 0, `${leaks.length} of ${secrets.length} secret values are in the exported state`);
    });

    it('reports a wrong passphrase and a misspelt node briefly', async () => {
      const wrong = await engine.proxOpsWith({ PULUMI_CONFIG_PASSPHRASE: 'wrong' }, 'plan');
      assert.match(wrong.output, /^prox-ops: .*PULUMI_CONFIG_PASSPHRASE.*\nNothing was changed\.\n$/);
      const abort = await engine.proxOps('abort', 'k8s-wrok-1');
      assert.equal(abort.code, 1, abort.output);
      assert.match(abort.output, /^prox-ops: .*k8s-ctrl-1, .*k8s-wrok-1/m);
    });

    it('plans every node in order with warnings, exits with 0 and writes nothing', () =>
      withEdits(engine, async () => {
        await release(engine, 'v1.12.4');
        const before = await stateOfEverything();
        const { code, plan: found, output } = await plan();
        assert.deepEqual(await stateOfEverything(), before);
        assert.equal(code, 0, output);
        assert.deepEqual([found.version, found.ready, found.blockers], [1, true, []]);
        assert.deepEqual(
          found.nodes.map(({ order, name }) => [order, name]),
          nodes.map((name, index) => [index + 1, name]),
        );
        // Its replicas stay on its data disk.
        assert.equal(found.nodes[3]?.expected.basis, 'no history yet');
        // The GPU workload can run on no other node, and the debugging pod has no controller.
        const pinned = found.warnings.find(({ node, topic }) => node === 'k8s-work-4' && topic === 'scheduling');
        assert.match(pinned?.object ?? '', /ai\/inference-k8s-work-4/);
        assert.ok(
          found.warnings.some(
            ({ code: kind, found: text }) => kind === 'unmanaged-pod-lost' && /shop\/debug/.test(text),
          ),
        );
        await assertInvariants(engine);
      }));
  });
}
