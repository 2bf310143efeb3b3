import { KubernetesError } from '../clients/kubernetes.js';
import type { Node, Pod } from '../clients/kubernetesObjects.js';
import { isServing } from '../clients/podLife.js';
import { TalosError } from '../clients/talos.js';
import type { Look } from '../runtime/waiting.js';
import { waitFor, watching, type Step } from '../step.js';
import { fenced, recordProgress, requireLease } from './rolloutLease.js';

/** The label `k8s-app` of the pods that turn Services and Nodes into rules, routes and names. */
const WATCHERS = ['kube-proxy', 'flannel', 'cilium', 'calico-node', 'kube-router', 'kube-dns'];

/**
 * Talos restores etcd without raising its revision. So watches on other nodes resume without a new list: they keep what was
 * written after the snapshot, and miss changes. This restarts the kubelets and the pods of the network, one at a time.
 * Does nothing unless the node is the only control plane and was restored. What cannot be restarted is reported.
 */
export async function restartWatchers(step: Step): Promise<void> {
  const { session, node } = step;
  const { savedBoot } = (await requireLease(step)).progress;
  if (!savedBoot || savedBoot === (await session.talos.bootId(node.address))) return;
  const nodes = (await session.kubernetes.list<Node>('/api/v1/nodes')) ?? [];
  const others = nodes.filter(({ metadata }) => metadata.name !== node.name);
  if (others.length === 0) return;
  // Before the kubelets restart: their pods are not ready for a moment after that.
  const apps = await Promise.all(WATCHERS.map(async (app) => ({ app, pods: await serving(step, app) })));
  for (const other of others) await restartKubelet(step, other);
  for (const { app, pods } of apps) await replacePods(step, app, pods);
  await recordProgress(step, { savedBoot: '' });
  step.report(
    'other controllers on workers may remember what was written after the etcd snapshot. Restart them with kubectl ' +
      'rollout restart',
  );
}

async function restartKubelet(step: Step, { metadata: { name }, status }: Node): Promise<void> {
  const { talos } = step.session;
  const address = status?.addresses?.find(({ type }) => type === 'InternalIP')?.address;
  if (address === undefined) return;
  const look = async (): Promise<Look<string>> =>
    (await talos.machineStatus(address)).ready ? { done: 'restarted' } : { waiting: `the kubelet of ${name}` };
  try {
    await fenced(step, () => talos.restartKubelet(address));
    const state = await waitFor(step, { timeout: step.settings.drainTimeout, look, onTimeout: () => 'not ready yet' });
    step.report(`kubelet of ${name}: ${state}`);
  } catch (error) {
    if (!(error instanceof TalosError)) throw error;
    step.report(`kubelet of ${name}: ${error.message}. Next: talosctl -n ${address} service kubelet restart`);
  }
}

/** Evicts the next pod only when as many serve as before. */
async function replacePods(step: Step, app: string, pods: Pod[]): Promise<void> {
  const left = (why: string): void =>
    step.report(`${app} was not restarted on all nodes (${why}). Next: kubectl delete pod -A -l k8s-app=${app}`);
  if (app === 'kube-dns' && pods.length === 1) return left('it has only one pod');
  const look = async (): Promise<Look<boolean>> =>
    (await serving(step, app)).length >= pods.length ? { done: true } : { waiting: `the pods of ${app}` };
  const watch = [watching(step, '/api/v1/pods', selectorOf(app))];
  for (const pod of pods) {
    if (!(await waitFor(step, { timeout: step.settings.drainTimeout, look, watch, onTimeout: () => false })))
      return left('a new pod is not ready');
    try {
      await evict(step, pod);
    } catch (error) {
      if (!(error instanceof KubernetesError)) throw error;
      if (error.status !== 404) return left(error.explanation);
    }
  }
  if (pods.length > 0) step.report(`${app}: restarted`);
}

function evict(step: Step, { metadata: { name, namespace = '' } }: Pod): Promise<unknown> {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } };
  return fenced(step, () =>
    step.session.kubernetes.create(`/api/v1/namespaces/${namespace}/pods/${name}/eviction`, eviction),
  );
}

/** On other nodes, and only those that a controller recreates. */
async function serving({ session, node }: Step, app: string): Promise<Pod[]> {
  const pods = (await session.kubernetes.list<Pod>('/api/v1/pods', selectorOf(app))) ?? [];
  return pods
    .filter((pod) => isServing(pod) && pod.spec?.nodeName !== node.name)
    .filter(({ metadata }) => metadata.ownerReferences?.some(({ kind }) => kind !== 'Node'));
}

function selectorOf(app: string): Record<string, string> {
  return { labelSelector: `k8s-app=${app}` };
}
