import type { KubeObject, Metadata } from '../../clients/kubernetesObjects.js';
import type { Peer } from './place.js';

/** Label of the probe's Job and pod. It finds leftovers, and distinguishes the pod from workloads. */
export const PROBE_LABEL = 'prox-ops.io/probe';
export const NETWORK_PROBE = 'network';
/** Label of a Job that was started ahead of its check. The check finds it by that, also in another process. */
export const EARLY_LABEL = 'prox-ops.io/early-probe';

/** The containers of the probe's pod, one for each connection that is tested. They run in parallel. */
export type ProbePart = 'cluster-dns' | 'service-network' | 'pod-network' | 'outside-name';

/** Whom a pod asks for names: the cluster's DNS, the name servers that its node gives to CoreDNS, or one address. */
export type Resolver = 'cluster' | 'node' | { address: string };

/** Resolved with the pod's search path, so it works with any cluster domain. */
export const API_NAME = 'kubernetes.default.svc';
/** The kubelet sets these variables in every pod. An IPv6 address needs the brackets. */
const API_ADDRESS = '[$(KUBERNETES_SERVICE_HOST)]:$(KUBERNETES_SERVICE_PORT)';

/** The user `nobody`. */
const USER = 65534;
/** Seconds after which Kubernetes deletes a finished probe, if the run that created it was killed. */
const KEPT = 60;
/** Seconds for which the answer of an early probe counts. Then Kubernetes deletes it, and its check starts another one. */
export const EARLY_KEPT = 300;
/** Seconds after its timeout until Kubernetes stops a probe, if the run that created it was killed. */
const GRACE = 5;

export interface ProbeSpec {
  name: string;
  namespace: string;
  node: string;
  /** agnhost, or an image that accepts the same arguments. */
  image: string;
  /** Timeout in whole seconds. */
  seconds: number;
  /** Absent: there is no pod to connect to. */
  peer?: Peer | undefined;
  /** The node must ask the registry for the image, also if it has it. */
  pullsImage?: boolean | undefined;
  /** The pod tests no connections, and only asks this resolver for a name outside the cluster. */
  resolver?: Resolver | undefined;
}

export type ProbeJob = KubeObject<{ activeDeadlineSeconds?: number }>;

/** Whether a Job or pod is a probe of any run. */
export function isProbe({ metadata }: { metadata: Metadata }): boolean {
  return metadata.labels?.[PROBE_LABEL] !== undefined;
}

/**
 * A Job with one pod on the node, even if the node is cordoned or tainted. The pod has no permissions.
 * @param early the value of `EARLY_LABEL`.
 */
export function probeJob(spec: ProbeSpec, early?: string): object {
  const { name, namespace, seconds } = spec;
  const labels = { [PROBE_LABEL]: NETWORK_PROBE, 'app.kubernetes.io/managed-by': 'prox-ops' };
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name, namespace, labels: { ...labels, ...(early && { [EARLY_LABEL]: early }) } },
    spec: {
      backoffLimit: 0,
      activeDeadlineSeconds: seconds + GRACE,
      ttlSecondsAfterFinished: early ? EARLY_KEPT : KEPT,
      template: { metadata: { labels }, spec: podOf(spec) },
    },
  };
}

function podOf(spec: ProbeSpec): object {
  return {
    nodeName: spec.node,
    // A NoExecute taint would evict the pod. Other taints only concern the scheduler, which nodeName bypasses.
    tolerations: [{ operator: 'Exists' }],
    restartPolicy: 'Never',
    terminationGracePeriodSeconds: 1,
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    ...dnsOf(spec),
    securityContext: {
      runAsNonRoot: true,
      runAsUser: USER,
      runAsGroup: USER,
      seccompProfile: { type: 'RuntimeDefault' },
    },
    containers: targetsOf(spec).map(([part, target]) => container(part, target, spec)),
  };
}

function dnsOf({ resolver }: ProbeSpec): object {
  // A resolver tries four names, or three servers. With its default of 5 s for each attempt, it would outlast the probe.
  const options = [
    { name: 'timeout', value: resolver ? '3' : '1' },
    { name: 'attempts', value: '2' },
  ];
  if (typeof resolver === 'object')
    return { dnsPolicy: 'None', dnsConfig: { options, nameservers: [resolver.address] } };
  return { ...(resolver === 'node' && { dnsPolicy: 'Default' }), dnsConfig: { options } };
}

function targetsOf({ name, peer, resolver }: ProbeSpec): [part: ProbePart, target: string][] {
  // The Job's name is random, so no cache has the answer. The last dot turns the search path off.
  if (resolver) return [['outside-name', `${name}.invalid.:443`]];
  return [
    ['cluster-dns', `${API_NAME}:443`],
    ['service-network', API_ADDRESS],
    ...(peer ? [['pod-network', `[${peer.address}]:${peer.port}`] as [ProbePart, string]] : []),
  ];
}

function container(name: ProbePart, target: string, { image, seconds, pullsImage }: ProbeSpec): object {
  return {
    name,
    image,
    ...(pullsImage && { imagePullPolicy: 'Always' }),
    args: ['connect', target, `--timeout=${Math.max(1, Math.floor(seconds / 3))}s`],
    // This puts the error into the pod's status, so no permission to read logs is needed.
    terminationMessagePolicy: 'FallbackToLogsOnError',
    resources: { requests: { cpu: '10m', memory: '16Mi' }, limits: { cpu: '100m', memory: '64Mi' } },
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    },
  };
}
