import { sum } from 'es-toolkit/math/sum';
import { type Budget, namespacedName } from '../../clients/kubernetesObjects.js';
import { budgetsOf, coveredBy, namespaceOf, type Scene } from '../../scheduler/scene.js';
import { podController } from '../../workloads/objects.js';
import { type Drain, isRecreated } from '../rules/pods/pods.js';
import { withoutRoom } from '../../scheduler/fit.js';
import { listed } from '../../runtime/errors.js';
import { counted } from '../../runtime/words.js';

/** Rook's `app` labels of pods that hold data or belong to the quorum. */
const CEPH = ['rook-ceph-osd', 'rook-ceph-mon'];

/** Why a node must be replaced alone because of its pods. */
export function workloadAlone({ node, recreated, fits, unplaceable }: Drain): string | undefined {
  if (unplaceable.length > 0) return `${listed(unplaceable.map(namespacedName))} cannot run on another node`;
  const returning = recreated.filter((pod) => fits.get(pod)?.includes(node)).map(namespacedName);
  return returning.length > 0 ? `${listed(returning)} may return to it during the drain` : undefined;
}

/** Why nodes cannot be drained together. */
export function workloadConflict(leaving: Drain[], budgets: Budget[], scene: Scene): string | undefined {
  return (
    budgetConflict(leaving, budgets) ??
    unguardedConflict(leaving, budgets) ??
    cephConflict(leaving, scene) ??
    roomConflict(leaving, scene)
  );
}

/** A budget must allow to evict the pods of all nodes at once. Otherwise, the second drain waits for the first node. */
function budgetConflict(leaving: Drain[], budgets: Budget[]): string | undefined {
  for (const budget of budgets) {
    const counts = leaving.map(({ evict }) => coveredBy(budget, evict).length);
    const all = sum(counts);
    const allowed = budget.status?.disruptionsAllowed ?? 0;
    if (counts.filter((count) => count > 0).length > 1 && all > allowed)
      return `PodDisruptionBudget ${namespacedName(budget)} allows ${counted(allowed, 'disruption')}, but covers ${all} pods on them`;
  }
  return undefined;
}

/** Without a budget, nothing prevents the second drain from evicting a workload's last pod. */
function unguardedConflict(leaving: Drain[], budgets: Budget[]): string | undefined {
  const owners = new Map<string, string>();
  for (const { node, evict } of leaving) {
    for (const pod of evict.filter((one) => budgetsOf(one, budgets).length === 0)) {
      const owner = podController(pod);
      if (!owner) continue;
      const workload = `${owner.kind} ${namespaceOf(pod)}/${owner.name}`;
      if ((owners.get(workload) ?? node) !== node)
        return `both have pods of ${workload}, which has no PodDisruptionBudget`;
      owners.set(workload, node);
    }
  }
  return undefined;
}

/** A Ceph cluster tolerates the loss of only one host. */
export function cephConflict(leaving: Drain[], scene: Scene): string | undefined {
  const holders = leaving.filter(({ node }) =>
    scene.podsOn(node).some(({ metadata }) => CEPH.includes(metadata.labels?.['app'] ?? '')),
  );
  return holders.length > 1 ? `${holders.map(({ node }) => node).join(', ')} all run Ceph OSDs or monitors` : undefined;
}

function roomConflict(leaving: Drain[], scene: Scene): string | undefined {
  const names = leaving.map(({ node }) => node);
  const evict = leaving.flatMap((one) => one.evict);
  const left = withoutRoom(evict.filter(isRecreated), scene.without(evict, names), names);
  return left.length > 0
    ? `not enough room on other nodes for the pods of all of them: ${listed(left.map(namespacedName), 3)}`
    : undefined;
}
