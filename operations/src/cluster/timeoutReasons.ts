import { readEtcdState } from '../clients/etcdState.js';
import type { Kubernetes } from '../clients/kubernetes.js';
import type { Event, Pod } from '../clients/kubernetesObjects.js';
import type { Talos } from '../clients/talos.js';
import type { Finding } from '../runtime/findings/finding.js';
import { safeText } from '../runtime/safeText.js';
import { redactSecretShapes } from '../runtime/secretShapes.js';
import { ended } from '../runtime/words.js';

/* What a wait quotes after its timeout (`Look.explain`). The state that it has polled often shows only the symptom. */

/** A pod as its events name it. */
export interface PodReference {
  namespace: string;
  name: string;
  uid?: string;
}

/** Each costs a request, and pods that are stuck together usually have the same reason. */
const MOST_PODS = 3;
const LONGEST_QUOTE = 400;

export function referenceTo({ metadata: { namespace = '', name, uid, annotations } }: Pod): PodReference {
  // The kubelet reports the events of a static pod with its own id for that pod.
  const id = annotations?.['kubernetes.io/config.mirror'] ?? uid;
  return { namespace, name, ...(id !== undefined && { uid: id }) };
}

/** What Kubernetes reports about the workloads and the pods of these problems, as sentences. */
export async function explainProblems(
  kubernetes: Kubernetes,
  problems: readonly Partial<Finding>[],
): Promise<string[]> {
  const controllers = problems.flatMap(({ controller }) => controller ?? []).slice(0, MOST_PODS);
  const pods = problems.flatMap(({ pod }) => pod ?? []);
  const reports = controllers.map((controller) => controllerReport(kubernetes, controller));
  return (await Promise.all([...reports, podWarningEvents(kubernetes, pods)])).flat();
}

/** A StatefulSet, and many custom kinds, report a pod that they cannot create only in an event. */
async function controllerReport(
  kubernetes: Kubernetes,
  { kind, namespace, name, failure }: NonNullable<Finding['controller']>,
): Promise<string[]> {
  const report = (text: string): string[] => [`${kind} ${namespace}/${name} reports ${quoted(text)}`];
  if (failure !== undefined) return report(failure);
  const query = { fieldSelector: 'type=Warning' };
  const events = (await kubernetes.list<Event>(`/api/v1/namespaces/${namespace}/events`, query)) ?? [];
  const hasReplicaSets = ['Deployment', 'Rollout'].includes(kind);
  const isOwn = ({ involvedObject: about }: Event): boolean =>
    (about?.kind === kind && about.name === name) ||
    (hasReplicaSets && about?.kind === 'ReplicaSet' && about.name?.replace(/-\w+$/, '') === name);
  const own = events.filter((event) => event.type === 'Warning' && isOwn(event));
  const newest = own.toSorted((a, b) => lastSeen(a) - lastSeen(b)).at(-1);
  return newest ? report(`${newest.reason}: ${newest.message ?? ''}`) : [];
}

/** The newest Warning event of each of the first pods, as sentences. */
export async function podWarningEvents(kubernetes: Kubernetes, pods: readonly PodReference[]): Promise<string[]> {
  const distinct = [...new Map(pods.map((pod) => [`${pod.namespace}/${pod.name}`, pod]))].slice(0, MOST_PODS);
  const quotes = distinct.map(async ([fullName, { namespace, name, uid }]) => {
    const fieldSelector = `involvedObject.name=${name}`;
    const events = (await kubernetes.list<Event>(`/api/v1/namespaces/${namespace}/events`, { fieldSelector })) ?? [];
    // A StatefulSet gives its next pod the same name.
    const own = events.filter(
      ({ type, involvedObject: about }) => type === 'Warning' && about?.kind === 'Pod' && (about.uid ?? uid) === uid,
    );
    const newest = own.toSorted((a, b) => lastSeen(a) - lastSeen(b)).at(-1);
    return newest ? [`The pod ${fullName} reports ${newest.reason}: ${quoted(newest.message ?? '')}`] : [];
  });
  return (await Promise.all(quotes)).flat();
}

/** Milliseconds since the epoch. */
export function lastSeen({ series, lastTimestamp, eventTime }: Event): number {
  return Date.parse(series?.lastObservedTime ?? lastTimestamp ?? eventTime ?? '') || 0;
}

/** The conditions that Talos calls unmet, and the state of the services that they name. */
export async function talosConditions(talos: Talos, address: string): Promise<string[]> {
  const { unmet } = await talos.machineStatus(address);
  if (unmet.length === 0) return [];
  return [`Talos reports: ${quoted(unmet.join('; '))}`, ...(await serviceStates(talos, address, servicesIn(unmet)))];
}

/** Talos writes `service(s) not healthy: etcd, kubelet`, and `kubelet not running`. */
export function servicesIn(unmet: readonly string[]): string[] {
  const text = unmet.find((condition) => condition.startsWith('services:')) ?? '';
  const listed = /not healthy: ([\w, -]+)/.exec(text)?.[1]?.split(', ') ?? [];
  const single = [...text.matchAll(/([\w-]+) not (?:running|healthy)/g)].flatMap(([, name]) => name ?? []);
  return [...new Set([...listed, ...single])];
}

/** The state of these Talos services with their last events, as sentences. Leaves out what Talos does not answer. */
export async function serviceStates(talos: Talos, address: string, services: readonly string[]): Promise<string[]> {
  const read = async (name: string): Promise<string> =>
    name === 'etcd' ? (await readEtcdState(talos, address)).reported : talos.serviceState(address, name);
  const states = await Promise.allSettled(
    services.map(async (name) => `The Talos service ${name} is ${quoted(await read(name))}`),
  );
  return states.flatMap((state) => (state.status === 'fulfilled' ? state.value : []));
}

function quoted(text: string): string {
  // A secret that is cut would no longer be recognized.
  const line = safeText(text, redactSecretShapes).replaceAll(/\s+/g, ' ');
  return line.length > LONGEST_QUOTE ? `${line.slice(0, LONGEST_QUOTE)}...` : ended(line);
}
