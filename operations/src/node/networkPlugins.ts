import { cordonedByUs } from '../cluster/nodes.js';
import { KubernetesUnreachable } from '../clients/kubernetes.js';
import type { Node, Pod } from '../clients/kubernetesObjects.js';
import { isServing } from '../clients/podLife.js';
import { readNode } from './cordon.js';
import { requireLease } from '../lease/rolloutLease.js';
import { expectWithin, type Step } from '../step/step.js';
import { listed, onError } from '../runtime/errors.js';
import type { PollResult } from '../runtime/time/waiting.js';
import { podController, workloadOf } from '../workloads/objects.js';
import { isAcceptedMissing, subjectOf } from '../workloads/accepted.js';
import { nodeOfDaemon } from '../workloads/missing.js';
import { whyPodIsNotReady } from '../workloads/podState.js';
import { byWorkload } from '../workloads/replicas.js';
import type { ServedByNode } from '../workloads/served.js';
import { Downloads } from './downloads.js';
import { FIX } from '../runtime/findings/remedy.js';
import { podWarningEvents, referenceTo } from '../cluster/timeoutReasons.js';
import { ClusterView } from '../cluster/view.js';

const CNI_DIRECTORY = /^\/(etc|opt)\/cni(\/|$)/;

/** Identifies the running containers of each network plugin on the node, by DaemonSet. */
export function pluginStarts(node: string, pods: readonly Pod[]): Record<string, string> {
  const here = pods.filter((pod) => isNetworkPlugin(pod) && pod.spec?.nodeName === node && startOf(pod) !== '');
  return Object.fromEntries(here.map((pod) => [workloadOf(pod), startOf(pod)]));
}

/**
 * Waits until the DaemonSets that install network plugins run on a cordoned node. A node is Ready with the first of them,
 * and a pod that starts before the others stays without its second interface or its proxy. Other DaemonSets are awaited
 * after the uncordon, because they may need a pod that only this node can run. @throws Refusal.
 */
export async function waitForNetworkPlugins(step: Step): Promise<void> {
  const { node, settings, session } = step;
  const downloads = new Downloads(step, settings.healthTimeout);
  let subjects: string[] = [];
  const look = async (): Promise<PollResult<void>> => {
    const [{ progress }, found] = await Promise.all([requireLease(step), readNode(step)]);
    if (!found || !cordonedByUs(found) || !progress.served) return { done: undefined };
    const pods = await ClusterView.of(step).pods();
    const late = latePlugins(found, progress.served, pods).filter(
      ({ subject }) => !isAcceptedMissing(subject, settings),
    );
    subjects = late.map(({ subject }) => subject);
    if (late.length === 0) return { done: undefined };
    const stuck = late.map(({ pod }) => referenceTo(pod));
    const explain = (): Promise<string[]> => podWarningEvents(session.kubernetes, stuck);
    return downloads.with({ waiting: listed(late.map(({ text }) => text)), left: { plugins: late.length }, explain });
  };
  await expectWithin<void>(step, {
    timeout: settings.healthTimeout,
    // The address of the API moves while a control plane joins.
    look: () =>
      look().catch(onError([KubernetesUnreachable], () => ({ waiting: 'the Kubernetes API does not answer yet' }))),
    failure: `${node.name} gets no pods, because its network plugins did not start`,
    setting: 'rollout.healthTimeout',
    remedy: () => ({ fix: FIX, accept: ['continue without it', subjects] }),
  });
}

function latePlugins(
  node: Node,
  { daemons, machine }: ServedByNode,
  pods: Pod[],
): { subject: string; text: string; pod: Pod }[] {
  const hasBooted = machine?.boot !== node.status?.nodeInfo?.bootID;
  return [...byWorkload(pods.filter(isNetworkPlugin))].flatMap(([name, all]) => {
    const here = all.filter((pod) => nodeOfDaemon(pod) === node.metadata.name);
    // A dead node served nothing. Then the other nodes show which plugins work.
    const hasWorked = daemons.length > 0 ? daemons.includes(name) : all.some(isServing);
    // Until the new kubelet reports the pod, its status is that of the old machine.
    const runs = (pod: Pod): boolean => isServing(pod) && !(hasBooted && startOf(pod) === machine?.plugins[name]);
    const [first] = here;
    if (!first || !hasWorked || here.some(runs)) return [];
    return {
      subject: subjectOf(name),
      text: `the network plugin ${name} does not run yet (${whyPodIsNotReady(first)})`,
      pod: first,
    };
  });
}

export function isNetworkPlugin(pod: Pod): boolean {
  const installs = pod.spec?.volumes?.some(({ hostPath }) => CNI_DIRECTORY.test(hostPath?.path ?? '')) === true;
  return installs && podController(pod)?.kind === 'DaemonSet';
}

function startOf({ status }: Pod): string {
  return (status?.containerStatuses ?? []).flatMap(({ state }) => state?.running?.startedAt ?? []).join();
}
