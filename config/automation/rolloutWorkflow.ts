import { posix } from 'node:path';
import type { StackConfig } from '../schema';
import { CONTAINER_SECURITY, driverAffinity, NODE_NAME, POD_SECURITY, containerResources, scratchVolume } from './pods';

export type Trigger = NonNullable<StackConfig['automation']['trigger']>;

export const WORKFLOW = 'prox-ops-rollout';
export const DRIVER_SECRET = 'prox-ops-driver';
/** Entrypoint for runs that no person has started. */
export const UNATTENDED = 'unattended';
/** Entrypoint for the hourly run. */
export const SCHEDULED = 'scheduled';
/** The value of a setting that no one has submitted. A stored copy of the real value would override a later merge. */
export const FROM_STACK_FILE = 'as in the stack file';
/** Variable with the name of the cluster that a run is meant for. `roll` refuses a stack that describes another one. */
export const CLUSTER_VARIABLE = 'PROX_OPS_CLUSTER';

const MINUTES_PER_NODE = 15;
/** Seconds from SIGTERM to SIGKILL. The driver first restores or finishes its node, which may wait for storage. */
const GRACE_PERIOD = 6 * 3600;
/** Argo cannot leave out an argument. This flag may be repeated. */
const NO_FLAG = '--yes';

interface Parameter {
  name: string;
  value: string;
  description: string;
}

/** Parameters of a submission, with the names of the orchestrator that prox-ops replaced. */
function rolloutParameters({ cluster, linstor, nodes }: StackConfig): Parameter[] {
  const timeFor = (role: string, least: number): string =>
    `${Math.max(least, MINUTES_PER_NODE * Object.values(nodes).filter((node) => node.role === role).length)}m`;
  const settings: [string, string, string][] = [
    ['clusterName', cluster.name, 'Name of the cluster. This template refuses any other.'],
    ['clusterNamespace', 'default', 'Part of the mutex that is shared with Cluster API.'],
    [
      'pollInterval',
      '30s',
      'Pause before a run resumes after a handover, or retries while another run holds the lease.',
    ],
    ['controlPlaneTimeout', timeFor('controlplane', 45), 'Timeout for the control planes. No node is interrupted.'],
    ['workersTimeout', timeFor('worker', 60), 'Timeout for the workers. No node is interrupted.'],
  ];
  const overrides = Object.entries(SETTINGS)
    .filter(([, [key]]) => linstor !== undefined || !key.startsWith('linstor.'))
    .map(([name, [, description]]): [string, string, string] => [name, FROM_STACK_FILE, description]);
  return [...settings, ...overrides].map(([name, value, description]) => ({ name, value, description }));
}

/** Settings of the stack file that parameters override. */
const SETTINGS: Record<string, [key: string, description: string]> = {
  maxRemediations: ['rollout.maxRemediations', 'Most reboots of a new machine that does not become Ready.'],
  rebootMode: ['rollout.rebootMode', 'Reboot mode of Talos.'],
  linstorGuardEnabled: ['linstor.guardEnabled', 'Do not replace a node while LINSTOR has a faulty resource.'],
  linstorNamespace: ['linstor.namespace', 'Namespace of the controller.'],
  linstorControllerSelector: ['linstor.controllerSelector', 'Label selector of the controller.'],
  linstorStoragePool: ['linstor.storagePool', 'Storage pool whose replicas move before their disk is deleted.'],
  linstorEvacuationTimeout: ['linstor.evacuationTimeout', 'Timeout to move the replicas of a node.'],
  linstorSettleTimeout: ['linstor.settleTimeout', 'Timeout until all replicas are up to date again.'],
};

/** Exit codes after which another pod repeats the command: another run holds the lease; handed over (docs/commands.md). */
const RETRIED = [5, 6];

/** Spec of the WorkflowTemplate: one `prox-ops roll` for the control planes, then one for the workers. */
export function argoRolloutWorkflow(config: StackConfig, trigger: Trigger, account: string) {
  const parameters = rolloutParameters(config);
  return {
    entrypoint: 'rollout',
    serviceAccountName: account,
    arguments: { parameters },
    synchronization: {
      mutexes: [
        // The same mutex as the previous orchestrator, so that the two never run at the same time.
        { name: 'capi-rollout-{{workflow.parameters.clusterNamespace}}-{{workflow.parameters.clusterName}}' },
        // No parameter changes this one. An `enum` would not help: Argo drops it when a value is submitted.
        { name: `${WORKFLOW}-${config.cluster.name}` },
      ],
    },
    ttlStrategy: { secondsAfterCompletion: 7 * 24 * 3600 },
    podGC: { strategy: 'OnPodSuccess' },
    securityContext: POD_SECURITY,
    ...(trigger.managementCluster !== true && { affinity: driverAffinity(config) }),
    podSpecPatch: JSON.stringify({ terminationGracePeriodSeconds: GRACE_PERIOD }),
    volumes: [scratchVolume('work', '4Gi'), scratchVolume('tmp', '2Gi')],
    templates: [steps('rollout'), steps(UNATTENDED), scheduled(), roll(parameters, trigger)],
  };
}

/**
 * Argo's own timeout would stop a run within a node, so the driver keeps the time. An unattended run has no limit but its
 * maintenance window: without one, no later run would continue it.
 */
function steps(entrypoint: string) {
  const part = (name: string, nodes: string, limit: string) => {
    const time = entrypoint === UNATTENDED ? '--unattended' : `--time-limit={{workflow.parameters.${limit}}}`;
    return rollStep(name, nodes, time);
  };
  const both = ['control-planes', 'workers'].map((name) => `steps['${name}'].outputs.parameters.summary`);
  return {
    name: entrypoint,
    steps: [
      part('control-planes', '--role=controlplane', 'controlPlaneTimeout'),
      // Not only workers: they must not overtake a control plane for which the first step had no time.
      part('workers', NO_FLAG, 'workersTimeout'),
    ],
    outputs: { parameters: [{ name: 'summary', valueFrom: { expression: both.join(" + '\\n' + ") } }] },
  };
}

/** One pod, because most of these runs find no open window. */
function scheduled(): object {
  return {
    name: SCHEDULED,
    steps: [rollStep('nodes', '--only-in-windows', '--unattended')],
    outputs: {
      parameters: [{ name: 'summary', valueFrom: { expression: "steps['nodes'].outputs.parameters.summary" } }],
    },
  };
}

/** @param nodes and @param time are flags of `prox-ops roll`. */
function rollStep(name: string, nodes: string, time: string) {
  const parameters = Object.entries({ nodes, time }).map(([name, value]) => ({ name, value }));
  return [{ name, template: 'roll', arguments: { parameters } }];
}

function roll(parameters: Parameter[], trigger: Trigger) {
  const { image, stack, repository, revision, path, managementCluster } = trigger;
  const settings = parameters.flatMap(({ name }) => {
    const [key] = SETTINGS[name] ?? [];
    return key === undefined ? [] : ['--set', `${key}={{workflow.parameters.${name}}}`];
  });
  // In a management cluster, the pod's account and its node are not those of the cluster that is rolled.
  const ownCluster =
    managementCluster === true ? [] : [{ name: 'PROX_OPS_KUBECONFIG', value: 'in-cluster' }, NODE_NAME];
  return {
    name: 'roll',
    inputs: {
      parameters: [{ name: 'nodes' }, { name: 'time' }],
      artifacts: [
        {
          name: 'checkout',
          path: '/work/checkout',
          git: { repo: repository, revision, ...gitDepth(trigger), ...gitLogin(trigger) },
        },
      ],
    },
    retryStrategy: {
      limit: '10',
      retryPolicy: 'Always',
      expression: `asInt(lastRetry.exitCode) in [${RETRIED.join(', ')}]`,
      backoff: { duration: '{{workflow.parameters.pollInterval}}' },
    },
    container: {
      image,
      command: ['prox-ops-project', posix.join('/work/checkout', path ?? ''), '/work/project'],
      args: [
        ...['prox-ops', 'roll', '--yes', '--stack', stack, '{{inputs.parameters.nodes}}', '{{inputs.parameters.time}}'],
        ...['--reason', 'workflow {{workflow.name}}', '--summary-file', '/work/summary.txt'],
        ...settings,
      ],
      workingDir: '/work',
      env: [
        ...ownCluster,
        { name: 'HOME', value: '/work' },
        { name: CLUSTER_VARIABLE, value: '{{workflow.parameters.clusterName}}' },
      ],
      envFrom: [{ secretRef: { name: DRIVER_SECRET } }],
      securityContext: CONTAINER_SECURITY,
      resources: containerResources('500m', '1Gi', { cpu: '2', memory: '4Gi' }),
      volumeMounts: [
        { name: 'work', mountPath: '/work' },
        { name: 'tmp', mountPath: '/tmp' },
      ],
    },
    outputs: {
      parameters: [{ name: 'summary', valueFrom: { path: '/work/summary.txt', default: 'stopped before its end' } }],
    },
  };
}

/** A shallow clone has only the newest commits of each branch and tag. A run needs those since the last run, to see a revert. */
function gitDepth({ revision }: Trigger): object {
  return /^[0-9a-f]{4,}$|[~^]/i.test(revision) ? {} : { depth: 100 };
}

/** Argo cannot use a password with ssh, and ssh needs a key even for a public repository. */
function gitLogin({ repository, privateRepository }: Trigger): object {
  const secret = (key: string) => ({ name: DRIVER_SECRET, key });
  if (repository.startsWith('ssh:')) return { sshPrivateKeySecret: secret('GIT_SSH_KEY') };
  return privateRepository ? { usernameSecret: secret('GIT_USERNAME'), passwordSecret: secret('GIT_PASSWORD') } : {};
}
