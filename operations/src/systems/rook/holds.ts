import type { Kubernetes } from '../../clients/kubernetes.js';
import { type Budget, namespacedName, type Pod } from '../../clients/kubernetesObjects.js';
import { isServing } from '../../clients/podLife.js';
import { listed } from '../../runtime/errors.js';
import { covers } from '../../scheduler/scene.js';
import type { DrainHold } from '../../storage/backend.js';
import { curesOf, endsByItself, lacksCopies, type ReportedCode } from '../../storage/cephCodes.js';
import { type CephCluster, daemonsOf, OSD } from './daemons.js';
import { FIND_OUT_WHY, leftToRecover, reportedCodes, unexplainedHealth, withMessage } from './health.js';
import { readMovement } from './movement.js';

/** Why Rook allows no eviction of OSDs, except in the failure domain that was drained last. */
export interface RookHold extends DrainHold {
  cause: 'OSDs down' | 'needs repair' | 'recovering' | 'moving';
  budgets: Budget[];
}

/** What holds the second OSD of a node: at rest, Rook's budget allows one eviction. */
export const UNTIL_ROOK_NOTICES: DrainHold = {
  reason: 'Rook lets one OSD stop first, and the others when it has noticed the drain',
  left: {},
  isCopying: false,
  fix: "check that Rook's operator and all OSDs on other nodes are running",
};

/** Rook creates these budgets when an OSD stops, and deletes them when all placement groups are clean. */
export async function readHold(
  kubernetes: Kubernetes,
  ceph: CephCluster,
  allBudgets: Budget[],
  pods: readonly Pod[],
): Promise<RookHold | undefined> {
  const budgets = allBudgets.filter(
    ({ metadata, spec }) =>
      metadata.namespace === ceph.metadata.namespace &&
      metadata.name.startsWith(`${OSD}-`) &&
      spec?.maxUnavailable === 0,
  );
  const [first] = budgets;
  if (!first) return undefined;
  const reported = reportedCause(ceph, pods);
  if (reported) return { ...reported, budgets };
  const { text, left } = await readMovement(kubernetes, ceph, first, pods);
  const reason = `Rook waits while Ceph moves data between its OSDs (${text})`;
  const fix = 'see in ceph status why some placement groups are not active+clean';
  return { cause: 'moving', budgets, reason, left, isCopying: true, fix };
}

/** Whether the hold is for this OSD. Its failure domain may be its node, or a zone. */
export function isOsdHeld(osd: Pod, node: string | undefined, { budgets }: RookHold): boolean {
  return budgets.some((budget) => budget.metadata.name === `${OSD}-host-${node}` || covers(budget, osd));
}

function reportedCause(ceph: CephCluster, pods: readonly Pod[]): Omit<RookHold, 'budgets'> | undefined {
  const left = leftToRecover(ceph);
  const down = daemonsOf(OSD, ceph, pods).filter((pod) => !isServing(pod));
  if (down.length > 0) {
    const reason = `Rook is draining another host, or waits for its OSDs (${listed(down.map(namespacedName))} not Ready)`;
    return { cause: 'OSDs down', reason, left, isCopying: false, fix: 'start these OSDs again' };
  }
  const codes = reportedCodes(ceph).filter((one) => lacksCopies(one) || stopsMovement(one));
  const lasting = codes.filter((one) => !endsByItself(one));
  if (lasting.length > 0) {
    const reason = `Rook waits for a recovery that Ceph cannot finish (${listed(lasting.map(withMessage))})`;
    return { cause: 'needs repair', reason, left, isCopying: false, fix: curesOf(lasting) };
  }
  const found = codes.length > 0 ? listed(codes.map(withMessage)) : unexplainedHealth(ceph);
  if (found === undefined) return undefined;
  const reason = `Rook waits until Ceph has recovered (${found})`;
  return { cause: 'recovering', reason, left, isCopying: codes.length > 0, fix: curesOf(codes) || FIND_OUT_WHY };
}

function stopsMovement({ code, message }: ReportedCode): boolean {
  return code === 'OSDMAP_FLAGS' && /nobackfill|norecover|norebalance/.test(message);
}
