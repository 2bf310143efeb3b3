import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import Ajv from 'ajv';
import { parseDocument } from 'yaml';
import { Connection } from '../../../lab/kubernetes/connection';
import { AUTOMATION } from '../../components/support/automation';
import { until } from '../../lab/kubernetes/support';
import { definitions, eventsSchema } from '../../support/definitions';
import type { EngineLab } from '../../support/engine-lab';
import { assertInvariants } from '../../support/invariants';
import { assertNoChange } from '../../support/lab-suite';
const ARGO = '/apis/argoproj.io/v1alpha1/namespaces/argo';

interface Meta {
  name: string;
  labels?: Record<string, string>;
  annotations?: Record<string, string>;
}

interface Kube {
  metadata: Meta;
  spec?: Record<string, unknown>;
  data?: Record<string, string>;
  status?: { conditions?: { type: string; status: string; reason: string }[]; disruptionsAllowed?: number };
}

/** What runs rollouts in the cluster. The stack file must suspend the Kustomization `apps`. */
export function testAutomation(engine: EngineLab): void {
  describe('automation in the cluster', () => {
    let api: Connection;

    before(async () => {
      api = new Connection(await engine.lab.parts.kubernetes.adminKubeconfig());
      for (const definition of await definitions())
        await api.create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition);
      await established();
      await api.create('/api/v1/namespaces', { metadata: { name: 'argo' } });
    });

    after(async () => {
      api?.close();
    });

    async function established(): Promise<void> {
      const owned = /\.(actions\.github\.com|argoproj\.io|external-secrets\.io)$/;
      await until<Kube>(api, '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', (all) =>
        all
          .filter(({ metadata }) => owned.test(metadata.name))
          .every(({ status }) =>
            (status?.conditions ?? []).some(({ type, status }) => type === 'Established' && status === 'True'),
          ),
      );
    }

    it('is applied when the stack file enables it, and a refresh then shows no difference', async () => {
      const document = parseDocument(readFileSync(engine.stackFile, 'utf8'));
      document.setIn(['config', 'prox-ops:automation'], document.createNode(AUTOMATION));
      // Always open.
      const windows = [{ cron: '0 * * * *', duration: '4h', timeZone: 'Europe/Berlin' }];
      document.setIn(['config', 'prox-ops:rollout', 'windows'], document.createNode(windows));
      writeFileSync(engine.stackFile, document.toString({ lineWidth: 0 }));
      await engine.exits(0, 'up');
      await assertNoChange(engine, '--refresh');
    });

    it('has only fields that the real CustomResourceDefinitions know', async () => {
      const collections = [
        `${ARGO}/workflowtemplates/prox-ops-rollout`,
        `${ARGO}/cronworkflows/prox-ops-rollout-window-1`,
        `${ARGO}/eventsources/prox-ops-releases`,
        `${ARGO}/sensors/prox-ops-rollout`,
        '/apis/actions.github.com/v1alpha1/namespaces/github-actions/autoscalingrunnersets/prox-ops',
        '/apis/external-secrets.io/v1/namespaces/github-actions/externalsecrets/prox-ops-github-app',
        '/apis/external-secrets.io/v1/namespaces/argo/externalsecrets/prox-ops-driver',
        '/apis/apps/v1/namespaces/github-actions/deployments/arc-controller',
        '/apis/policy/v1/namespaces/github-actions/poddisruptionbudgets/prox-ops-runners',
        '/apis/networking.k8s.io/v1/namespaces/github-actions/networkpolicies/default',
      ];
      const made = await state();
      for (const path of collections) {
        const live = await api.get<Kube>(path);
        const name = path.split('/').at(-1);
        const inputs = made.filter((one) => one.metadata?.name === name && kindIn(path, one.kind));
        assert.equal(inputs.length, 1, path);
        const query = '?dryRun=All&fieldValidation=Strict';
        const sent = { ...inputs[0], metadata: { ...inputs[0]?.metadata, resourceVersion: undefined } };
        await api.patch(`${path}${query}`, 'merge', sent);
        await assert
          .rejects(api.patch(`${path}${query}`, 'merge', { spec: { noSuchField: 1 } }), /noSuchField/, path)
          .catch((error: unknown) => {
            // The definitions of Argo Events accept every field. The next test uses its JSON Schema.
            if (!/eventsources|sensors/.test(path)) throw error;
          });
        assert.ok(live.spec, path);
      }
    });

    it('has an event source and a sensor that match the schema of Argo Events', async () => {
      const schema = await eventsSchema();
      for (const [kind, path] of [
        ['EventSource', 'eventsources/prox-ops-releases'],
        ['Sensor', 'sensors/prox-ops-rollout'],
      ] as const) {
        const ajv = new Ajv({ strict: false, logger: false });
        ajv.addSchema({ $id: 'events', definitions: closed(schema.definitions) });
        const validate = ajv.getSchema(`events#/definitions/io.argoproj.events.v1alpha1.${kind}Spec`);
        const { spec } = await api.get<Kube>(`${ARGO}/${path}`);
        assert.equal(validate?.(spec), true, JSON.stringify(validate?.errors));
        assert.equal(validate?.({ ...spec, noSuchField: 1 }), false);
      }
    });

    describe('the PodDisruptionBudget of the runners, with the real disruption controller', () => {
      const PODS = '/api/v1/namespaces/github-actions/pods';
      const BUDGETS = '/apis/policy/v1/namespaces/github-actions/poddisruptionbudgets';
      const RUNNERS = '/apis/actions.github.com/v1alpha1/namespaces/github-actions/ephemeralrunners';
      const labels = { 'actions.github.com/scale-set-name': 'prox-ops', 'app.kubernetes.io/component': 'runner' };
      const security = { allowPrivilegeEscalation: false, runAsNonRoot: true, capabilities: { drop: ['ALL'] } };

      /** Creates a runner like ARC: its owner has no scale subresource. */
      async function runner(name: string, on: string): Promise<void> {
        const spec = { githubConfigUrl: 'https://git.example.net/a', githubConfigSecret: 's', runnerScaleSetId: 1 };
        const body = { apiVersion: 'actions.github.com/v1alpha1', kind: 'EphemeralRunner', metadata: { name }, spec };
        const owner = await api.create<{ metadata: { uid: string } }>(RUNNERS, body);
        const reference = {
          apiVersion: body.apiVersion,
          kind: body.kind,
          name,
          uid: owner.metadata.uid,
          controller: true,
        };
        await api.create(PODS, {
          metadata: { name, labels, ownerReferences: [reference] },
          spec: {
            nodeName: on,
            automountServiceAccountToken: false,
            securityContext: { runAsUser: 1001, seccompProfile: { type: 'RuntimeDefault' } },
            containers: [{ name: 'runner', image: 'example.net/runner:1', securityContext: security }],
          },
        });
      }

      const allowed = (name: string, fits: (budget: Kube) => boolean) =>
        until<Kube>(api, BUDGETS, (all) => all.some((budget) => budget.metadata.name === name && fits(budget)));

      it('allows evicting one of two runners, which maxUnavailable would not', async () => {
        await runner('runner-1', 'k8s-work-1');
        await runner('runner-2', 'k8s-work-2');
        await allowed('prox-ops-runners', ({ status }) => status?.disruptionsAllowed === 1);
        await api.create(BUDGETS, {
          metadata: { name: 'other-form' },
          spec: { maxUnavailable: 1, selector: { matchLabels: labels } },
        });
        const failed = ({ status }: Kube) =>
          (status?.conditions ?? []).some(
            ({ type, reason }) => type === 'DisruptionAllowed' && reason === 'SyncFailed',
          );
        await allowed('other-form', failed);
        await api.delete(`${BUDGETS}/other-form`);
      });

      after(async () => {
        for (const name of ['runner-1', 'runner-2']) {
          await api.delete(`${PODS}/${name}`, { gracePeriodSeconds: 0 });
          await api.delete(`${RUNNERS}/${name}`);
        }
      });
    });

    it('violated no invariant', async () => {
      await assertInvariants(engine);
    });

    /** Inputs of all Kubernetes objects in the state. */
    async function state(): Promise<{ kind: string; metadata?: Meta; spec?: object }[]> {
      const exported = await engine.pulumi(['stack', 'export']);
      const { deployment } = JSON.parse(exported.stdout) as {
        deployment: { resources: { type: string; inputs?: { kind: string; metadata?: Meta } }[] };
      };
      return deployment.resources.flatMap(({ type, inputs }) =>
        type.startsWith('kubernetes:') && inputs ? [inputs] : [],
      );
    }

    /** Whether the path has the plural of the kind. */
    const kindIn = (path: string, kind: string) =>
      path.split('/').at(-2) === `${kind.toLowerCase()}s`.replace(/ys$/, 'ies');
  });
}

/** The schema, but refusing unknown fields. */
function closed(schemas: Record<string, object>): Record<string, object> {
  return Object.fromEntries(
    Object.entries(schemas).map(([name, schema]) => {
      const own = name.startsWith('io.argoproj.events') && 'properties' in schema;
      const resolved = JSON.parse(
        JSON.stringify(schema).replaceAll('"#/definitions/', '"events#/definitions/'),
      ) as object;
      return [name, own ? { ...resolved, additionalProperties: false } : resolved];
    }),
  );
}
