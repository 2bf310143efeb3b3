import assert from 'node:assert/strict';
import { settingsFrom } from '../../driver/stack/settings';
import { planCluster, wantsAddOns } from '../../config/plan';
import { pinnedImage } from '../../config/shapes/pins';
import type { StackConfig } from '../../config/schema';
import { validate } from '../../config/validate';
import { POLICIES } from '../../policies/pack';
import { containerOfStep, type WorkflowSpec } from '../support/argo';
import { runPolicies } from '../support/policies';
import { cluster, configureStack } from '../support/policy-cluster';
import { production, rawStack, REPOSITORY } from '../support/stack-files';
import { buildAddOns, type Registration } from './support/addOns';
import { AUTOMATION } from './support/automation';

interface Container {
  name: string;
  image?: string;
  securityContext: Record<string, unknown>;
  resources: { limits?: Record<string, string> };
  env?: { name: string }[];
  volumeMounts?: { name: string; mountPath: string }[];
}

interface Pod {
  securityContext: Record<string, unknown>;
  containers: Container[];
  initContainers?: Container[];
  serviceAccountName?: string;
  automountServiceAccountToken?: boolean;
  affinity?: { nodeAffinity: object };
  volumes?: { emptyDir?: { sizeLimit?: string } }[];
}

/** The add-ons of the production stack with all automation enabled. */
async function build(change: (config: StackConfig) => void = () => undefined): Promise<Registration[]> {
  const { found } = await buildAddOns({ driverAccess: true, automation: true }, (config) => {
    config.automation = AUTOMATION;
    change(config);
  });
  return found;
}

function only(found: Registration[], kind: string, name: string): Registration {
  const all = found.filter(({ type, inputs }) => type.endsWith(`:${kind}`) && inputs.metadata?.name === name);
  assert.equal(all.length, 1, `${kind} ${name}`);
  return all[0] as Registration;
}

const spec = <T>({ inputs }: Registration): T => inputs.spec as T;

describe('Automation', () => {
  let found: Registration[];

  before(async () => {
    found = await build();
  });

  it('is off by default, as in the production stack', async () => {
    assert.equal(planCluster(production()).addons.automation, false);
    const config = production();
    config.addons.driverAccess = false;
    config.addons.nvidiaRuntimeClass = false;
    config.cluster.cni = 'flannel';
    assert.equal(wantsAddOns(planCluster(config)), false);
    config.automation = { flux: AUTOMATION.flux };
    assert.equal(wantsAddOns(planCluster(config)), true);
    const { found: facts } = await buildAddOns({ automation: true }, (changed) => {
      changed.automation = { flux: AUTOMATION.flux };
    });
    assert.deepEqual(
      facts.filter(({ type }) => type.startsWith('kubernetes:')).map(({ type }) => type.split(':').at(-1)),
      ['ConfigMap'],
    );
  });

  it('is accepted in a stack file', () => {
    const config = validate({ ...rawStack(`${REPOSITORY}/Pulumi.prod.yaml`), automation: AUTOMATION });
    assert.deepEqual(config.automation, AUTOMATION);
  });

  it('passes all policies, which do check its pods', async () => {
    configureStack();
    const described = found.map(({ type, name, inputs }) => ({
      urn: `urn:pulumi:prod::prox-ops::${type}::${name}`,
      type,
      name,
      props: JSON.parse(JSON.stringify(inputs)) as Record<string, unknown>,
    }));
    const objects = described.filter(({ type }) => type.startsWith('kubernetes:'));
    const { violations } = await runPolicies(POLICIES, [...cluster(), ...objects]);
    assert.deepEqual(violations, []);
    const root = structuredClone(objects);
    for (const object of root) asRoot(object.props);
    const refused = (await runPolicies(POLICIES, [...cluster(), ...root])).violations.map(({ urn }) =>
      urn.split('::').at(-1),
    );
    assert.deepEqual([...new Set(refused)].sort(), [
      'prod-automation-runners-controller-deployment',
      'prod-automation-runners-set',
      'prod-automation-trigger-workflow',
    ]);
  });

  it('binds the driver’s roles to the service account of workflows, but not to that of runners', () => {
    const bindings = found.filter(
      ({ type, inputs }) => type.endsWith('Binding') && inputs.metadata?.name === 'prox-ops',
    );
    assert.equal(bindings.length, 3);
    for (const { inputs } of bindings)
      assert.deepEqual(
        (inputs.subjects as { name: string; namespace: string }[]).map(({ name, namespace }) => `${namespace}/${name}`),
        ['prox-ops/prox-ops', 'argo/prox-ops-rollout'],
      );
  });

  it('keeps the names of the trigger’s resources, because Pulumi would delete a renamed one', () => {
    const accounts = ['rollout', 'release-watcher', 'rollout-submitter'].flatMap((account) =>
      ['', '-role', '-binding'].map((end) => `prox-ops-${account}${end}`),
    );
    assert.deepEqual(
      found.flatMap(({ name }) => /^prod-automation-trigger-(.*)/.exec(name)?.[1] ?? []),
      ['credentials', ...accounts, 'workflow', 'releases', 'sensor', 'window-1'],
    );
    const binding = only(found, 'RoleBinding', 'prox-ops-rollout');
    assert.equal(binding.type, 'kubernetes:rbac.authorization.k8s.io/v1:RoleBinding');
    assert.equal((binding.opts.dependsOn as unknown[]).length, 2);
  });

  it('creates nothing for a trigger in a management cluster, and gives its account no role', async () => {
    const changed = await build((config) => {
      config.automation = { trigger: { ...AUTOMATION.trigger!, managementCluster: true } };
    });
    only(changed, 'ClusterRoleBinding', 'prox-ops');
    assert.doesNotMatch(JSON.stringify(changed.map(({ inputs }) => inputs)), /"argo"|prox-ops-driver/);
  });

  describe('runners', () => {
    const set = () =>
      spec<{
        minRunners: number;
        githubConfigSecret: string;
        template: { spec: Pod };
        listenerTemplate: { spec: Pod };
      }>(only(found, 'AutoscalingRunnerSet', 'prox-ops'));

    it('runs in a namespace that admits only restricted pods', () => {
      const { namespace = '' } = only(found, 'AutoscalingRunnerSet', 'prox-ops').inputs.metadata ?? {};
      const home = only(found, 'Namespace', namespace);
      assert.equal(home.inputs.metadata?.labels['pod-security.kubernetes.io/enforce'], 'restricted');
    });

    it('runs every container with limits, but without root, privileges or a writable root filesystem', () => {
      const deployment = spec<{ template: { spec: Pod } }>(only(found, 'Deployment', 'arc-controller')).template.spec;
      for (const pod of [set().template.spec, set().listenerTemplate.spec, deployment]) {
        assert.deepEqual(
          [pod.securityContext.runAsNonRoot, pod.securityContext.seccompProfile],
          [true, { type: 'RuntimeDefault' }],
        );
        for (const { name, securityContext, resources } of [...(pod.initContainers ?? []), ...pod.containers]) {
          const { readOnlyRootFilesystem, allowPrivilegeEscalation, capabilities } = securityContext;
          assert.deepEqual(
            [readOnlyRootFilesystem, allowPrivilegeEscalation, capabilities],
            [true, false, { drop: ['ALL'] }],
            name,
          );
          assert.deepEqual(Object.keys(resources.limits ?? {}), ['cpu', 'memory'], name);
        }
        for (const volume of pod.volumes ?? []) assert.ok(volume.emptyDir?.sizeLimit);
      }
    });

    it('passes a runner the name of its node, and keeps it off nodes that await their replacement', () => {
      const { containers, affinity, serviceAccountName } = set().template.spec;
      const names = containers[0]?.env?.map(({ name }) => name) ?? [];
      assert.ok(names.includes('PROX_OPS_NODE_NAME'));
      assert.match(JSON.stringify(affinity), /"prox-ops.io\/awaits-turn","operator":"DoesNotExist"/);
      assert.equal(serviceAccountName, 'prox-ops-runner');
    });

    it('gives a runner no token, so that its job uses the kubeconfig of the state', () => {
      const { containers, automountServiceAccountToken } = set().template.spec;
      assert.equal(automountServiceAccountToken, false);
      assert.ok(!containers[0]?.env?.some(({ name }) => name === 'PROX_OPS_KUBECONFIG'));
    });

    it('lets runners reach the ports of the stack file, and no others', async () => {
      const changed = await build((config) => {
        config.automation = { runners: { ...AUTOMATION.runners!, ports: [3900, 8006] } };
        config.proxmox.endpoint = 'https://pve.example.net:8443';
        config.talos.imageFactory = 'http://factory.example.net';
        config.rollout.silences = { service: 'monitoring/alerts', port: 9093, labels: ['node'], alerts: [], match: {} };
      });
      const ports = (objects: Registration[]) =>
        spec<{ egress: { ports: { port: number }[] }[] }>(only(objects, 'NetworkPolicy', 'runners'))
          .egress.flatMap((rule) => rule.ports.map(({ port }) => port))
          .sort((a, b) => a - b);
      assert.deepEqual(ports(found), [3370, 3371, 8006, 50_000]);
      assert.deepEqual(ports(changed), [80, 3370, 3371, 3900, 8006, 8443, 9093, 50_000]);
    });

    it('needs no External Secrets without a store', async () => {
      const without = { secretStore: undefined, secretKey: undefined };
      const changed = await build((config) => {
        config.automation = {
          runners: { ...AUTOMATION.runners!, ...without },
          trigger: { ...AUTOMATION.trigger!, ...without },
        };
      });
      only(changed, 'AutoscalingRunnerSet', 'prox-ops');
      assert.ok(!changed.some(({ type }) => type.includes('external-secrets')));
    });

    it('runs on control planes in a cluster without workers, as Argo’s pods do', async () => {
      const changed = await build((config) => {
        config.nodes = Object.fromEntries(Object.entries(config.nodes).filter(([, { role }]) => role !== 'worker'));
      });
      for (const [objects, operator] of [
        [found, 'DoesNotExist'],
        [changed, 'Exists'],
      ] as const)
        for (const { inputs } of [
          only(objects, 'AutoscalingRunnerSet', 'prox-ops'),
          only(objects, 'WorkflowTemplate', 'prox-ops-rollout'),
        ])
          assert.ok(JSON.stringify(inputs).includes(`control-plane","operator":"${operator}"`));
    });

    it('labels the set with its controller’s version, because the controller deletes others', () => {
      const { labels } = only(found, 'AutoscalingRunnerSet', 'prox-ops').inputs.metadata ?? {};
      assert.equal(pinnedImage('arc-controller').split(':').at(-1), labels?.['app.kubernetes.io/version']);
    });

    it('gets the app’s key from an external store, and registers no secret', () => {
      const { target, dataFrom } = spec<{ target: { name: string }; dataFrom: object[] }>(
        only(found, 'ExternalSecret', 'prox-ops-github-app'),
      );
      assert.equal(target.name, set().githubConfigSecret);
      assert.deepEqual(dataFrom, [{ extract: { key: 'prox-ops/app' } }]);
      assert.ok(!found.some(({ type }) => type.endsWith(':Secret')));
    });

    it('keeps one runner and one controller, with a budget that works for a runner’s pods', () => {
      const { minAvailable, selector } = spec<{
        minAvailable: number;
        selector: { matchLabels: Record<string, string> };
      }>(only(found, 'PodDisruptionBudget', 'prox-ops-runners'));
      // Runners have no controller with a scale, so only a whole minAvailable works. It must leave one to evict.
      assert.ok(Number.isInteger(minAvailable) && minAvailable > 0 && minAvailable < set().minRunners);
      only(found, 'AutoscalingRunnerSet', selector.matchLabels['actions.github.com/scale-set-name'] ?? '');
      const { replicas } = spec<{ replicas: number }>(only(found, 'Deployment', 'arc-controller'));
      const { maxUnavailable } = spec<{ maxUnavailable: number }>(only(found, 'PodDisruptionBudget', 'arc-controller'));
      assert.ok(replicas > maxUnavailable && maxUnavailable === 1);
    });

    it('allows no ingress, and limits every pod’s egress', () => {
      const { podSelector, policyTypes, ...rest } = spec<Record<string, unknown>>(
        only(found, 'NetworkPolicy', 'default'),
      );
      assert.deepEqual([podSelector, policyTypes, 'ingress' in rest], [{}, ['Ingress', 'Egress'], false]);
    });

    it('does not fail an update when the controller does not start', () => {
      const { annotations } = only(found, 'Deployment', 'arc-controller').inputs.metadata ?? {};
      assert.equal(annotations?.['pulumi.com/skipAwait'], 'true');
    });
  });

  describe('the trigger in the cluster', () => {
    interface Workflow {
      arguments: { parameters: { name: string; value: string }[] };
      synchronization: { mutexes: { name: string }[] };
      templates: { name: string; container?: Container & { args: string[] }; steps?: { name: string }[][] }[];
    }
    const workflow = () => spec<Workflow>(only(found, 'WorkflowTemplate', 'prox-ops-rollout'));
    const argsOf = (step: string, entrypoint?: string) =>
      containerOfStep(spec<WorkflowSpec>(only(found, 'WorkflowTemplate', 'prox-ops-rollout')), step, entrypoint).args;

    it('keeps the parameters and defaults that users submit workflows with', () => {
      const parameters = workflow().arguments.parameters.map(({ name, value }) => [name, value]);
      assert.deepEqual(Object.fromEntries(parameters), {
        clusterName: 'prox-ops',
        clusterNamespace: 'default',
        pollInterval: '30s',
        controlPlaneTimeout: '45m',
        workersTimeout: '180m',
        ...Object.fromEntries(
          ['maxRemediations', 'rebootMode', 'linstorGuardEnabled', 'linstorNamespace', 'linstorControllerSelector']
            .concat('linstorStoragePool', 'linstorEvacuationTimeout', 'linstorSettleTimeout')
            .map((name) => [name, 'as in the stack file']),
        ),
      });
    });

    it('overrides only the settings that a person has submitted', () => {
      const template = structuredClone(spec<WorkflowSpec>(only(found, 'WorkflowTemplate', 'prox-ops-rollout')));
      const given = () => containerOfStep(template, 'workers').args.filter((_, at, all) => all[at - 1] === '--set');
      assert.deepEqual(settingsFrom(given()), {});
      template.arguments.parameters.find(({ name }) => name === 'linstorGuardEnabled')!.value = 'false';
      assert.deepEqual(settingsFrom(given()), { linstor: { guardEnabled: false } });
    });

    it('has no LINSTOR parameters without LINSTOR', async () => {
      const changed = await build((config) => delete config.linstor);
      const { parameters } = spec<Workflow>(only(changed, 'WorkflowTemplate', 'prox-ops-rollout')).arguments;
      assert.ok(parameters.length > 0 && !parameters.some(({ name }) => name.startsWith('linstor')));
    });

    it('leaves the time limit to the driver, which also gets hours to end after SIGTERM', () => {
      const template = spec<WorkflowSpec & { podSpecPatch: string }>(
        only(found, 'WorkflowTemplate', 'prox-ops-rollout'),
      );
      const limit = (step: string) =>
        containerOfStep(template, step)
          .args.join(' ')
          .match(/--time-limit=(\S+)/)?.[1];
      assert.deepEqual([limit('control-planes'), limit('workers')], ['45m', '180m']);
      for (const one of [template, ...template.templates])
        assert.ok(!('timeout' in one) && !('activeDeadlineSeconds' in one));
      assert.deepEqual(JSON.parse(template.podSpecPatch), { terminationGracePeriodSeconds: 21_600 });
    });

    it('lets the second step finish control planes for which the first had no time', () => {
      const roles = (step: string) => argsOf(step).filter((arg) => arg.startsWith('--role'));
      assert.deepEqual([roles('control-planes'), roles('workers')], [['--role=controlplane'], []]);
    });

    it('runs unattended when the sensor starts it, but not when a person does', () => {
      type Sensor = { triggers: { template: { k8s: { source: { resource: { spec: { entrypoint: string } } } } } }[] };
      const [trigger] = spec<Sensor>(only(found, 'Sensor', 'prox-ops-rollout')).triggers;
      const { entrypoint } = trigger!.template.k8s.source.resource.spec;
      for (const step of ['control-planes', 'workers'])
        assert.deepEqual(
          [argsOf(step, entrypoint), argsOf(step)].map((args) => args.includes('--unattended')),
          [true, false],
        );
    });

    it('starts a run at each minute at which a window opens, also in a zone that differs by half an hour', async () => {
      const changed = await build(({ rollout }) => {
        rollout.windows = [
          { cron: '15,45 2 * * SUN', duration: 600, timeZone: 'Europe/Berlin' },
          { cron: '0 2 * * SAT', duration: 600, timeZone: 'Asia/Kolkata' },
          { cron: '5-20 2 * * FRI', duration: 600, timeZone: 'UTC' },
        ];
      });
      const cron = spec<{ schedules: string[] }>(only(changed, 'CronWorkflow', 'prox-ops-rollout-window-1'));
      assert.deepEqual(cron?.schedules, ['15 * * * *', '45 * * * *', '30 * * * *', '5 * * * *']);
    });

    it('starts a run every hour, also without windows, which keeps to those of its checkout', async () => {
      const changed = await build(({ rollout }) => {
        const crons = ['0 2 * * WED,SUN', '@weekly', '30 1 * * SUN#1'];
        rollout.windows = crons.map((cron) => ({ cron, duration: 7200, timeZone: 'Europe/Berlin' }));
      });
      type Cron = { schedules: string[]; workflowSpec: { entrypoint: string } };
      const [first, second] = [found, changed].map((all) =>
        spec<Cron>(only(all, 'CronWorkflow', 'prox-ops-rollout-window-1')),
      );
      assert.deepEqual([first?.schedules, second?.schedules], [['0 * * * *'], ['0 * * * *', '30 * * * *']]);
      assert.ok(argsOf('nodes', first?.workflowSpec.entrypoint).includes('--only-in-windows'));
    });

    it('uses every parameter', () => {
      const { arguments: given, ...rest } = workflow();
      const text = JSON.stringify(rest);
      for (const { name } of given.parameters) assert.ok(text.includes(`{{workflow.parameters.${name}}}`), name);
    });

    it('runs one rollout at a time per cluster, control planes before workers', () => {
      const [mutex, own] = workflow().synchronization.mutexes;
      assert.equal(own?.name, 'prox-ops-rollout-prox-ops', 'no parameter changes it');
      assert.deepEqual(mutex?.name.match(/\w+(?=}})/g), ['clusterNamespace', 'clusterName']);
      const steps = workflow().templates.find(({ name }) => name === 'rollout')?.steps ?? [];
      assert.deepEqual(
        steps.map((parallel) => parallel.map(({ name }) => name)),
        [['control-planes'], ['workers']],
      );
    });

    it('submits a rollout when the control planes’ ConfigMap is new or changes, whichever way it was applied', () => {
      type Sensor = {
        dependencies: { name: string; eventName: string }[];
        triggers: { template: { conditions: string } }[];
      };
      type Source = { resource: Record<string, { eventTypes: string[]; filter: object }> };
      const { dependencies, triggers } = spec<Sensor>(only(found, 'Sensor', 'prox-ops-rollout'));
      const { resource } = spec<Source>(only(found, 'EventSource', 'prox-ops-releases'));
      const events = triggers[0]?.template.conditions
        .split(' || ')
        .map((name) => resource[dependencies.find((one) => one.name === name)?.eventName ?? '']);
      const labels = [{ key: 'prox-ops.io/template', operation: '==', value: 'controlplane' }];
      assert.deepEqual(
        events?.map((event) => [event?.eventTypes, event?.filter]),
        [
          [['ADD'], { afterStart: true, labels }],
          [['UPDATE'], { labels }],
        ],
      );
    });
  });

  it('gives Flux facts about the cluster as variables', () => {
    const facts = only(found, 'ConfigMap', 'prox-ops-cluster');
    assert.equal(facts.inputs.metadata?.namespace, 'flux-system');
    const data = facts.inputs.data as Record<string, string>;
    for (const [name, value] of Object.entries(data)) {
      assert.match(name, /^[_A-Z][_A-Z0-9]*$/);
      assert.equal(typeof value, 'string');
    }
    assert.deepEqual(
      [data.TALOS_VERSION, data.KUBERNETES_VERSION, data.CLUSTER_CONTROL_PLANES, data.CLUSTER_WORKERS_COUNT],
      ['v1.11.3', 'v1.34.1', 'k8s-ctrl-1,k8s-ctrl-2,k8s-ctrl-3', '12'],
    );
    assert.deepEqual([data.LINSTOR_STORAGE_POOL, data.CLUSTER_GPU_NODES], ['lvm-thick', 'k8s-work-4,k8s-work-14']);
  });
});

/** Makes every container in it run as root. */
function asRoot(value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  const object = value as Record<string, unknown>;
  if ('image' in object && 'securityContext' in object) object.securityContext = { runAsUser: 0 };
  for (const inner of Object.values(object)) asRoot(inner);
}
