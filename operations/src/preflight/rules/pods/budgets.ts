import { podProblems } from '../../../checks/pods.js';
import { type Budget, type Pod, namespacedName, holds } from '../../../clients/kubernetesObjects.js';
import { isLiving, isServing } from '../../../clients/podLife.js';
import type { Settings } from '../../../runtime/contract/contract.js';
import { driversKeeping, isGuardedByStorage } from '../../../storage/parts.js';
import type { KubernetesState } from '../../snapshot.js';
import { podsByVolume, workloadOf } from '../../../workloads/objects.js';
import { isPrimary } from '../../../workloads/cloudNativePg.js';
import { notReadyFor, STARTS_WITHIN, whyPodIsNotReady } from '../../../workloads/podState.js';
import { findingsAbout, type Finding, type FindingOrList } from '../../../runtime/findings/finding.js';
import { budgetsOf, coveredBy } from '../../../scheduler/scene.js';
import { counted, ended, named, sentence } from '../../../runtime/words.js';
import type { NamedSubject } from '../../../runtime/findings/subject.js';
import { person } from '../../../runtime/findings/ways.js';

const { blocker, warning } = findingsAbout('budget');

/** The pods that the drain of a node evicts, and those of them that cannot run until the node is back. */
interface Leaving {
  node: string;
  evict: Pod[];
  unplaceable: Pod[];
  /** A broken node that the plan replaces first. Its pods may be healthy by the time this one leaves. */
  repaired: string | undefined;
}

/** Evictions of a drain that PodDisruptionBudgets will not allow. */
export function budgetFindings(
  leaving: Leaving,
  state: Pick<KubernetesState, 'budgets' | 'pods' | 'volumes'>,
  { operatorBudgets = [] }: Settings,
  now: number,
): Finding[] {
  const { budgets, pods } = state;
  // The eviction API asks no budget for a pod that has not started.
  const running = leaving.evict.filter((pod) => isLiving(pod) && pod.status?.phase !== 'Pending');
  const several = running.flatMap((pod) => twoBudgets(pod, leaving.node, budgets));
  const involved = new Set(running.flatMap((pod) => budgetsOf(pod, budgets)));
  const single = budgets
    .filter((budget) => involved.has(budget))
    .flatMap((budget) => {
      const covered = coveredBy(budget, running).filter((pod) => !isGuardedByStorage(pod) && isGuarded(pod, budget));
      const [first] = covered;
      if (!first || operatorBudgets.includes(namespacedName(budget))) return [];
      if (isDeleted(budget, leaving, state)) return [];
      const isOfPrimary = coveredBy(budget, pods).filter(isLiving).every(isPrimary);
      return isOfPrimary && !budget.status?.disruptionsAllowed
        ? switchover(budget, first, leaving, pods, now)
        : oneBudget(budget, covered, leaving, pods, now);
    });
  return [...several, ...single];
}

/** Whether its storage system deletes the budget during the drain, because no pod with one of its volumes runs afterwards. */
function isDeleted(
  budget: Budget,
  { unplaceable }: Leaving,
  { pods, volumes }: Pick<KubernetesState, 'pods' | 'volumes'>,
): boolean {
  const drivers = driversKeeping(budget);
  if (!drivers) return false;
  const claims = volumes.flatMap(({ spec }) =>
    drivers.test(spec?.csi?.driver ?? '') ? `${spec?.claimRef?.namespace}/${spec?.claimRef?.name}` : [],
  );
  const runs = (pod: Pod): boolean => isLiving(pod) && pod.spec?.nodeName !== undefined && !unplaceable.includes(pod);
  return !podsByVolume(pods, claims).some(runs);
}

/** CloudNativePG lets its primary go when all other instances are Ready on other nodes. */
function switchover(budget: Budget, primary: Pod, leaving: Leaving, pods: Pod[], now: number): FindingOrList {
  const others = pods.filter((pod) => pod !== primary && workloadOf(pod) === workloadOf(primary));
  const bound = others.filter((pod) => leaving.unplaceable.includes(pod));
  const wrong = [
    ...(others.length === 0 ? ['it is the only instance'] : []),
    ...bound.map((pod) => `${namespacedName(pod)} can run only on this node`),
    ...brokenPods(others, leaving, now),
  ];
  if (wrong.length === 0) return [];
  return blocker('switchover-impossible', {
    node: leaving.node,
    ...aboutBudget(budget),
    message: `The drain of ${leaving.node} would never end, because CloudNativePG cannot switch over from its primary ${namespacedName(primary)}: ${ended(wrong.join('; '))}`,
    next: person(
      `${others.length === 0 ? 'Add an instance' : 'Fix these instances'}; or accept the downtime: set enablePDB: false in ${workloadOf(primary)}`,
    ),
  });
}

/** Pods that will not be Ready when the node leaves, as text. */
function brokenPods(pods: Pod[], { repaired }: Leaving, now: number): string[] {
  const waitsForRepair = ({ spec }: Pod): boolean =>
    repaired !== undefined && (spec?.nodeName ?? repaired) === repaired;
  return pods
    .filter((pod) => isLiving(pod) && !isServing(pod) && !waitsForRepair(pod))
    .flatMap((pod) => (notReadyFor(pod, now) >= STARTS_WITHIN ? whyPodIsNotReady(pod) : podProblems(pod, now)));
}

/** If two budgets cover a pod, the eviction API always answers with error 500. */
function twoBudgets(pod: Pod, node: string, budgets: Budget[]): FindingOrList {
  const names = budgetsOf(pod, budgets).map(namespacedName);
  if (names.length < 2) return [];
  return blocker('budgets-overlap', {
    node,
    object: `pod ${namespacedName(pod)}`,
    subject: { kind: 'pod', name: namespacedName(pod) },
    message: `The drain of ${node} would never end, because Kubernetes evicts no pod that has several PodDisruptionBudgets. The pod ${namespacedName(pod)} has ${named(names)}.`,
    next: person('Change the selector of one of them.'),
  });
}

function oneBudget(budget: Budget, covered: Pod[], leaving: Leaving, pods: Pod[], now: number): FindingOrList {
  const { node, unplaceable } = leaving;
  const about = { node, ...aboutBudget(budget) };
  const { object } = about;
  const { disruptionsAllowed: allowed = 0, desiredHealthy = 0, expectedPods = 0 } = budget.status ?? {};
  if (allowed === 0 && expectedPods <= desiredHealthy)
    return blocker('budget-never-allows', {
      ...about,
      message: `The drain of ${node} would never end, because the ${object} never allows an eviction. It has ${ruleOf(budget)}, and covers ${counted(expectedPods, 'pod')}.`,
      next: person(wayOut(budget, covered)),
    });
  if (allowed === 0) return notNow(about, budget, covered, brokenPods(coveredBy(budget, pods), leaving, now));
  const stuck = covered.filter((pod) => unplaceable.includes(pod));
  if (covered.length <= allowed || stuck.length < allowed) return [];
  return blocker('budget-without-room', {
    ...about,
    message: `The drain of ${node} would never end, because the ${object} allows ${allowed} of ${covered.length} evictions at a time, and ${counted(stuck.length, 'new pod')} cannot start on other nodes.`,
    next: person('Make room on other nodes, or move some of these pods to another node first.'),
  });
}

const EVICT_UNHEALTHY = 'set unhealthyPodEvictionPolicy: AlwaysAllow in the budget, which still protects Ready pods';

function aboutBudget(budget: Budget): NamedSubject {
  return {
    subject: { kind: 'budget', name: namespacedName(budget) },
    object: `PodDisruptionBudget ${namespacedName(budget)}`,
  };
}

function wayOut(budget: Budget, covered: Pod[]): string {
  if (!covered.some(isServing)) return sentence(EVICT_UNHEALTHY);
  // More pods do not help against maxUnavailable 0 or 100 %.
  const grow = typeof budget.spec?.minAvailable === 'number' ? 'Add a replica, or relax' : 'Relax';
  return `${grow} the budget during the rollout. If an operator moves these pods off a cordoned node, add ${namespacedName(budget)} to rollout.operatorBudgets.`;
}

function ruleOf({ spec }: Budget): string {
  if (spec?.maxUnavailable !== undefined) return `maxUnavailable ${spec.maxUnavailable}`;
  return `minAvailable ${spec?.minAvailable ?? 1}`;
}

/**
 * A pod that is not ready, for example on a dead machine, can be evicted if enough others are healthy, and always with
 * unhealthyPodEvictionPolicy AlwaysAllow.
 */
function isGuarded(pod: Pod, { spec, status }: Budget): boolean {
  if (holds(pod, 'Ready')) return true;
  const { currentHealthy = 0, desiredHealthy = 0 } = status ?? {};
  const isEnough = desiredHealthy > 0 && currentHealthy >= desiredHealthy;
  return spec?.unhealthyPodEvictionPolicy !== 'AlwaysAllow' && !isEnough;
}

/** Waiting helps if a pod is still starting, but not if one is broken. */
function notNow(about: { node: string; object: string }, budget: Budget, covered: Pod[], broken: string[]): Finding {
  const { currentHealthy = 0, desiredHealthy = 0 } = budget.status ?? {};
  if (broken.length === 0)
    return warning('budget-waits', {
      ...about,
      message: `The drain of ${about.node} will have to wait, because the ${about.object} allows no eviction now. It has ${counted(currentHealthy, 'healthy pod')}, and must keep ${desiredHealthy}.`,
      next: person('The drain waits until a pod is ready again (rollout.drainTimeout).'),
    });
  return blocker('budget-pods-broken', {
    ...about,
    message: `The drain of ${about.node} would never end, because the ${about.object} allows no eviction while its pods are broken (${broken.join('; ')}).`,
    next: person(
      `Fix these pods first, or ${covered.some(isServing) ? 'relax the budget during the rollout' : EVICT_UNHEALTHY}.`,
    ),
  });
}
