import { holds, namespacedName, type Node, type Pod } from '../clients/kubernetesObjects.js';
import { isLiving } from '../clients/podLife.js';
import { memberOf } from '../cluster/etcdView.js';
import { isUnreachable } from '../cluster/unreachableNodes.js';
import { ClusterView } from '../cluster/view.js';
import { recordProgress, requireLease } from '../lease/rolloutLease.js';
import type { Finding } from '../runtime/findings/finding.js';
import { tryRead, valueOf } from '../runtime/read.js';
import type { Step } from '../step/step.js';
import { workloadOf } from '../workloads/objects.js';
import { containersOf, keepsCrashing, notReadyFor, STARTS_WITHIN } from '../workloads/podState.js';
import { isEssential } from './essentialPods.js';

/* A failure that the cluster had before a change says nothing against that change. Each has a name that can follow "for". */

export const UNREACHABLE = 'the connection to the node';

/**
 * Call before the node leaves. A pod that runs on every node counts wherever it fails: the node's next one will be the same.
 * @param hasVm a deleted VM explains all that is wrong with its node, and says nothing about the next one.
 */
export async function recordFailures(step: Step, view: ClusterView, hasVm: boolean): Promise<void> {
  const [pods, nodes, now] = [await view.pods(), await view.nodes(), step.ctx.clock.now()];
  const lasting = failingPods(pods, nodes).filter(
    (pod) => backsOff(pod) || keepsCrashing(pod, now) || notReadyFor(pod, now) >= STARTS_WITHIN,
  );
  const failedBefore = [
    ...new Set([...(hasVm || step.node.metal ? await failuresOfNode(step, view) : []), ...lasting.map(nameOf)]),
  ];
  if (failedBefore.length > 0) await recordProgress(step, { failedBefore });
}

/**
 * What fails on the node now, has failed before its change, and explains the rest. Undefined: the failure is new.
 * @param problems all that the health checks have found on the node, if they have failed.
 */
export async function findEarlierFailure(step: Step, problems: readonly Finding[]): Promise<string | undefined> {
  const { failedBefore = [] } = (await requireLease(step)).progress;
  if (failedBefore.length === 0) return undefined;
  const view = ClusterView.of(step);
  const own = failingPods(await view.pods(), await view.nodes()).filter(
    ({ spec }) => spec?.nodeName === step.node.name,
  );
  const old = own.filter((pod) => failedBefore.includes(nameOf(pod)));
  const isOld = ({ pod }: Finding): boolean =>
    old.some(({ metadata }) => metadata.name === pod?.name && metadata.namespace === pod.namespace);
  // The node works without any other pod, so such a pod explains only its own failure.
  const explaining = problems.length > 0 && problems.every(isOld) ? old : old.filter(isEssential);
  return [...explaining.map(nameOf), ...(await failuresOfNode(step, view))].find((one) => failedBefore.includes(one));
}

async function failuresOfNode({ node }: Step, view: ClusterView): Promise<string[]> {
  const listed = await view.node(node.name);
  if (!listed) return [];
  if (isUnreachable(listed)) return [UNREACHABLE];
  const etcd = node.role === 'controlplane' ? valueOf(await tryRead(() => view.etcd())) : undefined;
  const member = etcd && memberOf(etcd, node);
  return [
    ...(holds(listed, 'Ready') ? [] : ['the condition Ready of the node']),
    ...(member && !etcd.live.has(member.id) ? ['its etcd member'] : []),
  ];
}

/** Those of DaemonSets, and static ones. Without a kubelet that reports, the status of a pod says nothing. */
function failingPods(pods: Pod[], nodes: Node[]): Pod[] {
  const reporting = nodes.filter((node) => !isUnreachable(node)).map(({ metadata }) => metadata.name);
  return pods.filter(
    (pod) =>
      /^(DaemonSet|Node) /.test(workloadOf(pod)) &&
      reporting.includes(pod.spec?.nodeName ?? '') &&
      isLiving(pod) &&
      !holds(pod, 'Ready'),
  );
}

function backsOff(pod: Pod): boolean {
  return containersOf(pod).some(({ state }) => state?.waiting?.reason?.endsWith('BackOff'));
}

/** It is the same on every node. */
function nameOf(pod: Pod): string {
  const workload = workloadOf(pod);
  if (!workload.startsWith('Node ')) return `the ${workload}`;
  return `the static pod ${namespacedName(pod).replace(new RegExp(`-${RegExp.escape(pod.spec?.nodeName ?? '')}$`), '')}`;
}
