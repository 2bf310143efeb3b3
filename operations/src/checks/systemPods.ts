import type { Node, Pod } from '../clients/kubernetesObjects.js';
import { awaitsNewerApi } from '../cluster/staticPods.js';
import { referenceTo } from '../cluster/timeoutReasons.js';
import type { Settings } from '../runtime/contract/contract.js';
import type { FindingWith } from '../runtime/findings/finding.js';
import { isAcceptedMissing, nodeSubject } from '../workloads/accepted.js';
import { workloadOf } from '../workloads/objects.js';
import { notReadyFor } from '../workloads/podState.js';
import { isEssential, runsOnServingNode, subjectOfSystemPod } from '../node/essentialPods.js';
import { CRITICAL_NAMESPACES, earlySigns } from './pods.js';

/** Milliseconds. On a slow machine, a scheduler that has lost its lease is back within this time. */
const RESTARTS_WITHIN = 120_000;

interface BrokenPod {
  node: string;
  /** It is more than a restart. */
  isLasting: boolean;
  problem: FindingWith<'acceptedAs'>;
}

/** The pods that the whole cluster depends on. Those of a Job come and go. */
export function isSystemPod(pod: Pod): boolean {
  const isCritical = CRITICAL_NAMESPACES.includes(pod.metadata.namespace ?? '');
  return isEssential(pod) || (isCritical && !/^(CronJob|Job|pod) /.test(workloadOf(pod)));
}

/** The pods of the pod network and the control plane that do not work, although their node does. */
function brokenPods({ pods, nodes }: { pods: Pod[]; nodes: Node[] }, now: number): BrokenPod[] {
  return pods
    .filter((pod) => isEssential(pod) && runsOnServingNode(pod, nodes) && !awaitsNewerApi(pod, pods))
    .flatMap((pod) =>
      earlySigns(pod, now).map((problem) => {
        const node = pod.spec?.nodeName ?? '';
        const message = problem.message.replace(/^The pod \S+/, `$& on ${node}`);
        return {
          node,
          isLasting: notReadyFor(pod, now) >= RESTARTS_WITHIN,
          problem: { ...problem, message, acceptedAs: subjectOfSystemPod(pod), pod: referenceTo(pod) },
        };
      }),
    );
}

/** The same, unless `rollout.acceptMissing` names them or their node. */
export function brokenEssentialPods(
  cluster: { pods: Pod[]; nodes: Node[] },
  now: number,
  settings: Settings,
): BrokenPod[] {
  const isExcused = ({ node, problem }: BrokenPod): boolean =>
    settings.goneNodes?.includes(node) === true ||
    [problem.acceptedAs, nodeSubject(node)].some((subject) => isAcceptedMissing(subject, settings));
  return brokenPods(cluster, now).filter((one) => !isExcused(one));
}
