import { KubernetesError } from '../clients/kubernetes.js';
import { talosAddress, type Node, type Pod } from '../clients/kubernetesObjects.js';
import { isLiving, isServing } from '../clients/podLife.js';
import { TalosError } from '../clients/talos.js';
import { NotAtItsAddress, proveMachine, writeTo } from '../clients/talosWrites.js';
import { ownMachine, machineOfNode } from '../node/ownMachine.js';
import { readNode } from '../node/cordon.js';
import { CORDON } from '../scheduler/scene.js';
import type { PollResult } from '../runtime/time/waiting.js';
import { withNext } from '../runtime/words.js';
import { waitFor, watching, type Step } from '../step/step.js';
import { podId } from '../workloads/replicas.js';
import { fenced, recordProgress, requireLease } from '../lease/rolloutLease.js';

/** The label `k8s-app` of the pods that turn Services and Nodes into rules, routes and names. */
const WATCHERS = ['kube-proxy', 'flannel', 'cilium', 'calico-node', 'kube-router', 'kube-dns'];
/** Milliseconds until a new kubelet has reported its pods. Until then, they have their old status. */
const REPORTS_WITHIN = 10_000;
/** Seconds: the usual grace period of a pod. */
const ENDS_WITHIN = 30;

/**
 * Talos restores etcd without raising its revision. So watches on other nodes resume without a new list: they keep what was
 * written after the snapshot, and miss changes. These are the other nodes, if this one is the only control plane and was
 * restored.
 */
async function staleNodes(step: Step): Promise<Node[]> {
  const { session, node } = step;
  const { savedBoot } = (await requireLease(step)).progress;
  if (!savedBoot || savedBoot === (await session.talos.bootId(node.address))) return [];
  const nodes = (await session.kubernetes.list<Node>('/api/v1/nodes')) ?? [];
  return nodes.filter(({ metadata }) => metadata.name !== node.name);
}

/** Restarts the pods of the network one at a time, before the node takes pods again. What cannot be restarted is reported. */
export async function restartStalePods(step: Step): Promise<void> {
  if ((await staleNodes(step)).length === 0) return;
  for (const app of WATCHERS) await replacePods(step, app, await serving(step, app));
}

/**
 * Restarts the kubelets one at a time. The node must be uncordoned: if only one worker takes CoreDNS, a pod on the control
 * plane answers while that worker's kubelet restarts.
 */
export async function restartStaleKubelets(step: Step): Promise<void> {
  const others = await staleNodes(step);
  if (others.length === 0) return;
  await spreadDns(step);
  for (const other of others) await restartKubelet(step, other);
  await recordProgress(step, { savedBoot: '' });
  step.report(
    'other controllers on workers may remember what was written after the etcd snapshot. Restart them with kubectl ' +
      'rollout restart',
  );
}

/** All pods may have landed on one node: the scheduler also keeps new ones away from the terminating ones that they replace. */
async function spreadDns(step: Step): Promise<void> {
  const pods = await serving(step, 'kube-dns');
  if (pods.length < 2 || new Set(pods.map(({ spec }) => spec?.nodeName)).size > 1) return;
  const look = async (): Promise<PollResult<void>> => {
    const spec = (await readNode(step))?.spec;
    // A controller removes this taint some time after the uncordon.
    if (spec?.unschedulable !== true && spec?.taints?.some(({ key }) => key === CORDON.key))
      return { waiting: 'the node still has the taint of its cordon' };
    const all = (await step.session.kubernetes.list<Pod>('/api/v1/pods', selectorOf('kube-dns'))) ?? [];
    return all.some(({ metadata }) => metadata.deletionTimestamp)
      ? { waiting: 'old pods of kube-dns are terminating' }
      : { done: undefined };
  };
  await waitFor(step, { timeout: ENDS_WITHIN, look, onTimeout: () => undefined });
  await replacePods(step, 'kube-dns', pods, 1);
}

/** Before 1.35, a kubelet that starts reports pods with probes as not Ready. Their replicas must keep serving meanwhile. */
async function restartKubelet(step: Step, node: Node): Promise<void> {
  const { name } = node.metadata;
  const { talos } = step.session;
  const address = talosAddress(node);
  if (address === undefined) return;
  const before = (await probedPods(step, name)).filter(isServing).map(podId);
  let runsSince: number | undefined;
  const look = async (): Promise<PollResult<string>> => {
    if (!(await talos.machineStatus(address)).ready) return { waiting: `the kubelet of ${name} is not ready yet` };
    const now = step.ctx.clock.elapsed();
    runsSince ??= now;
    const pods = (await probedPods(step, name)).filter((pod) => before.includes(podId(pod)));
    const back = pods.every((pod) => isServing(pod) && now - runsSince! >= REPORTS_WITHIN);
    return back ? { done: 'restarted' } : { waiting: `the pods of ${name} are not Ready yet` };
  };
  try {
    const machine = machineOfNode(node, address);
    await proveMachine(talos, machine, node.status?.nodeInfo?.bootID);
    await writeTo(ownMachine(step, fenced, machine), 'restartKubelet');
    const state = await waitFor(step, { timeout: step.settings.drainTimeout, look, onTimeout: () => 'not ready yet' });
    step.report(`kubelet of ${name}: ${state}`);
  } catch (error) {
    if (!(error instanceof TalosError || error instanceof NotAtItsAddress)) throw error;
    step.report(
      withNext(`kubelet of ${name}: ${error.message}.`, `talosctl -n ${address} service kubelet restart`, ' '),
    );
  }
}

async function probedPods({ session }: Step, node: string): Promise<Pod[]> {
  const pods = (await session.kubernetes.list<Pod>('/api/v1/pods', { fieldSelector: `spec.nodeName=${node}` })) ?? [];
  return pods.filter(
    (pod) => isLiving(pod) && pod.spec?.containers?.some((one) => one.readinessProbe ?? one.startupProbe),
  );
}

/** Evicts the next pod only when as many serve as before. */
async function replacePods(step: Step, app: string, pods: Pod[], count = pods.length): Promise<void> {
  const left = (why: string): void =>
    step.report(
      withNext(`${app} was not restarted on all nodes (${why}).`, `kubectl delete pod -A -l k8s-app=${app}`, ' '),
    );
  if (app === 'kube-dns' && pods.length === 1) return left('it has only one pod');
  const look = async (): Promise<PollResult<boolean>> =>
    (await serving(step, app)).length >= pods.length
      ? { done: true }
      : { waiting: `the pods of ${app} are not Ready yet` };
  const watch = [watching(step, '/api/v1/pods', selectorOf(app))];
  for (const pod of pods.slice(0, count)) {
    try {
      await evict(step, pod);
    } catch (error) {
      if (!(error instanceof KubernetesError)) throw error;
      if (error.status !== 404) return left(error.explanation);
    }
    if (!(await waitFor(step, { timeout: step.settings.drainTimeout, look, watch, onTimeout: () => false })))
      return left('a new pod is not ready');
  }
  if (pods.length > 0) step.report(`${app}: restarted`);
}

function evict(step: Step, { metadata: { name, namespace = '' } }: Pod): Promise<unknown> {
  const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } };
  return fenced(step, () =>
    step.session.kubernetes.create(`/api/v1/namespaces/${namespace}/pods/${name}/eviction`, eviction),
  );
}

/**
 * The app's serving pods that a controller would recreate. Pods on the restored node are new, so they are left out. Those of
 * CoreDNS count there too, because an evicted one may move to that node.
 */
async function serving({ session, node }: Step, app: string): Promise<Pod[]> {
  const pods = (await session.kubernetes.list<Pod>('/api/v1/pods', selectorOf(app))) ?? [];
  return pods
    .filter((pod) => isServing(pod) && (app === 'kube-dns' || pod.spec?.nodeName !== node.name))
    .filter(({ metadata }) => metadata.ownerReferences?.some(({ kind }) => kind !== 'Node'));
}

function selectorOf(app: string): Record<string, string> {
  return { labelSelector: `k8s-app=${app}` };
}
