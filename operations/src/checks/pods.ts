import { namespacedName, holds, type Pod } from '../clients/kubernetesObjects.js';
import { isLiving } from '../clients/podLife.js';
import { podController, workloadOf } from '../workloads/objects.js';
import { subjectOf } from '../workloads/accepted.js';
import { containersOf, keepsCrashing, STARTS_WITHIN } from '../workloads/podState.js';
import { whyUnscheduled } from '../workloads/replicas.js';
import { unreadyText, withoutReadyPod } from '../workloads/unready.js';
import { isChecked, verdict, type Check, symptom } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import { isProbe } from './probe/manifest.js';
import { awaitsNewerApi } from '../cluster/staticPods.js';
import { counted, named } from '../runtime/words.js';
import { referenceTo } from '../cluster/timeoutReasons.js';
import { isEssential, runsOnServingNode } from '../node/essentialPods.js';

/** Everything else depends on these pods, so each must be Ready. */
export const CRITICAL_NAMESPACES = ['kube-system'];
const BROKEN = [
  'CrashLoopBackOff',
  'ImagePullBackOff',
  'ErrImagePull',
  'CreateContainerConfigError',
  'CreateContainerError',
];

export const podsCheck = podsCheckWith(troublesOf);
export const podsBeforeCheck = podsCheckWith(earlySigns);

function podsCheckWith(problemsOf: (pod: Pod, now: number) => Finding[]): Check {
  return {
    id: 'pods',
    describe: 'no pod crashes or stays Pending, and the critical namespaces are Ready',
    how: 'Kubernetes: phase, conditions and waiting containers of every Pod',
    excusable: true,
    run: async (ctx) => {
      const all = await ctx.view.pods();
      const pods = all.filter((pod) => isChecked(ctx, pod.spec?.nodeName) && !awaitsNewerApi(pod, all));
      const now = ctx.clock.now();
      const isFailing = (pod: Pod): boolean => isEssential(pod) && problemsOf(pod, now).length > 0;
      const nodes = pods.some(isFailing) ? await ctx.view.nodes() : [];
      const problems = pods.flatMap((pod) =>
        problemsOf(pod, now).map((problem): Finding => ({
          ...problem,
          object: keyOf(pod),
          ...faultOf(pod),
          ...excusesOf(pod),
          ...(isEssential(pod) && runsOnServingNode(pod, nodes) && { essential: true }),
          pod: referenceTo(pod),
        })),
      );
      return verdict(problems, 'all pods running', podsText(pods, ctx.only === undefined ? withoutReadyPod(all) : []));
    },
  };
}

/** A new pod may only be waiting for its volume, so it fails no check yet. But it does not run either. */
function podsText(pods: Pod[], unready: string[]): string {
  const waiting = pods
    .filter((pod) => isLiving(pod) && !isProbe(pod) && whyUnscheduled(pod) !== undefined)
    .map(namespacedName);
  const all = counted(pods.length, 'pod');
  const notes = [
    ...(waiting.length > 0 ? [`no node has been found yet for ${named(waiting)}`] : []),
    ...(unready.length > 0 ? [unreadyText(unready)] : []),
  ];
  return notes.length === 0 ? all : `${all}, but ${notes.join(', and ')}`;
}

/**
 * Pods that run on every node (CNI, CSI, static pods) show problems of their node. Any other pod may crash for reasons
 * that have nothing to do with the node.
 */
function faultOf({ metadata, spec }: Pod): Pick<Finding, 'node'> {
  const perNode = metadata.ownerReferences?.some(({ kind }) => kind === 'DaemonSet' || kind === 'Node');
  return perNode && spec?.nodeName !== undefined ? { node: spec.nodeName } : {};
}

function excusesOf(pod: Pod): Pick<Finding, 'acceptedAs' | 'occasional'> {
  const workload = workloadOf(pod);
  if (workload.startsWith('CronJob ')) return { occasional: true };
  // A static pod is a part of the control plane.
  return workload.startsWith('Node ') ? {} : { acceptedAs: subjectOf(workload) };
}

/**
 * Before a node is drained, every pod counts that may fail the check later: one that is Pending for only a moment so far,
 * and one that is not Ready.
 */
export function earlySigns(pod: Pod, now: number): Finding[] {
  const problems = troublesOf(pod, now, 0);
  if (problems.length > 0 || !isLiving(pod) || isProbe(pod)) return problems;
  return holds(pod, 'Ready') ? [] : trouble(pod, 'not Ready', 'is not Ready');
}

/** A recreated pod has another name, but the same owner. A DaemonSet has one pod per node. */
export function keyOf(pod: Pod): string {
  const workload = workloadOf(pod);
  // A workload that was broken before may get another ReplicaSet meanwhile.
  if (/^(Deployment|Rollout) /.test(workload)) return workload;
  const { metadata, spec } = pod;
  const owner = podController(pod) ?? metadata.ownerReferences?.[0];
  const where = owner?.kind === 'DaemonSet' ? ` on ${spec?.nodeName ?? 'no node'}` : '';
  return `${metadata.namespace ?? ''} ${owner?.kind ?? 'Pod'}/${owner?.name ?? metadata.name}${where}`;
}

/** The problems of one pod, as text. */
export function podProblems(pod: Pod, now: number): string[] {
  return troublesOf(pod, now).map(({ message, found = message }) => found);
}

function trouble(pod: Pod, state: string, inWords: string): Finding[] {
  return [symptom(`${namespacedName(pod)}: ${state}`, `The pod ${namespacedName(pod)} ${inWords}.`)];
}

function troublesOf(pod: Pod, now: number, pendingFor = STARTS_WITHIN): Finding[] {
  const phase = pod.status?.phase;
  // The network check reports problems of the probe's pod.
  if (isProbe(pod) || !isLiving(pod)) return [];
  const broken = containersOf(pod)
    .map(({ state }) => state?.waiting?.reason ?? '')
    .find((reason) => BROKEN.includes(reason));
  if (broken !== undefined) return trouble(pod, broken, `does not start (${broken})`);
  if (keepsCrashing(pod, now)) return trouble(pod, 'keeps crashing', 'keeps crashing');
  const age = now - Date.parse(pod.metadata.creationTimestamp ?? new Date(now).toISOString());
  const pending = `Pending for ${Math.round(age / 60_000)} min`;
  if (phase === 'Pending' && age >= pendingFor) return trouble(pod, pending, `has been ${pending}`);
  const critical = CRITICAL_NAMESPACES.includes(pod.metadata.namespace ?? '');
  const managed = pod.metadata.ownerReferences !== undefined;
  if (critical && managed && !holds(pod, 'Ready')) return trouble(pod, 'not Ready', 'is not Ready');
  return [];
}
