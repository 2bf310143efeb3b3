import { namespacedName, type ObjectWithConditions, type Pod } from '../../clients/kubernetesObjects.js';
import type { NodesAndPods } from '../../workloads/objects.js';
import { crashes, daemonsOf, idOf, OSD, whyStatusIsOutdated, purgeCommand } from './daemons.js';
import { cephAdvice, endsByItself, isAcceptable, type ReportedCode } from '../../storage/cephCodes.js';
import {
  blockingCodes,
  nodeExplainingCodes,
  FIND_OUT_WHY,
  cephHealth,
  isExternal,
  leftToRecover,
  mayBeAccepted,
  reportedCodes,
  unexplainedHealth,
  withMessage,
} from './health.js';
import { skipped, verdict, type Check, type CheckRound, symptom } from '../../cluster/check.js';
import type { Finding } from '../../runtime/findings/finding.js';
import { proxOps } from '../../runtime/findings/remedy.js';
import { person } from '../../runtime/findings/ways.js';
import { ended, sentence } from '../../runtime/words.js';
import type { HealthPart } from '../../storage/definition.js';

export const cephCheck: Check = {
  id: 'ceph',
  describe: 'Ceph is HEALTH_OK, or has only harmless warnings',
  how: 'Kubernetes: CephClusters',
  run: async (ctx) => {
    const problems = await cephProblems(ctx);
    return problems ? verdict(problems, 'HEALTH_OK', 'Ceph') : skipped('no Ceph');
  },
};

export async function cephPart(round: CheckRound): Promise<HealthPart | undefined> {
  const problems = await cephProblems(round);
  return problems && { name: 'Ceph', problems };
}

/** @returns undefined without Ceph. */
async function cephProblems({ session, settings, view }: CheckRound): Promise<Finding[] | undefined> {
  const clusters = await session.kubernetes.list<ObjectWithConditions>('/apis/ceph.rook.io/v1/cephclusters');
  if (!clusters || clusters.length === 0) return undefined;
  const [pods, nodes] = await Promise.all([view.pods(), view.nodes()]);
  return clusters.flatMap((ceph) => problemOf(ceph, { pods, nodes }, settings.acceptedCephWarnings ?? []) ?? []);
}

function problemOf(
  ceph: ObjectWithConditions,
  cluster: NodesAndPods,
  accepted: readonly string[],
): Finding | undefined {
  const reporting = (text: string, advice: string, more?: Partial<Finding>): Finding =>
    symptom(`Ceph ${namespacedName(ceph)}: ${text}`, {
      message: `The Ceph cluster ${namespacedName(ceph)} reports ${ended(text)}`,
      next: person(advice),
      left: leftToRecover(ceph),
      ...more,
    });
  const health = cephHealth(ceph);
  const old = whyStatusIsOutdated(ceph, cluster.pods);
  if (old !== undefined)
    return reporting(old, "Wait a minute for the next status; Rook's operator must run.", { recovering: true });
  if (health === 'HEALTH_OK') return undefined;
  const unexplained = unexplainedHealth(ceph);
  if (unexplained !== undefined && (!isExternal(ceph) || health === 'HEALTH_ERR'))
    return reporting(unexplained, sentence(FIND_OUT_WHY));
  const codes = blockingCodes(ceph, accepted);
  if (codes.length === 0) return undefined;
  const crashed = lostDisks(ceph, cluster.pods);
  const curedBy = nodeExplainingCodes(ceph, codes, cluster);
  const advice = crashed ? 'Repair the OSD that crashes (ceph health detail).' : cephAdvice(codes);
  const remedy =
    curedBy === undefined
      ? [advice, ...waysAround(ceph, codes, accepted)].join(' ')
      : `Repair ${curedBy} first. To see how: ${proxOps('status')}`;
  return reporting([health, ...codes.map(withMessage)].join(', ') + crashed, remedy, {
    // A lasting warning among them may be muted in Ceph, and then no longer counts when Ceph has recovered.
    ...(codes.some(endsByItself) && codes.every((one) => endsByItself(one) || !one.isError) && { recovering: true }),
    ...(curedBy !== undefined && { brokenNode: curedBy }),
  });
}

/** How to continue without a repair. A code that only comes with missing copies is not proposed. */
function waysAround(ceph: ObjectWithConditions, codes: readonly ReportedCode[], accepted: readonly string[]): string[] {
  const proposed = codes.filter((one) => isAcceptable(one) && (!endsByItself(one) || codes.every(isAcceptable)));
  if (!proposed.every(mayBeAccepted)) {
    // Rook shows that an error is muted only when all errors are.
    const errors = reportedCodes(ceph).filter((one) => one.isError && isAcceptable(one));
    return [`If your volumes are not affected: ${errors.map(({ code }) => `ceph health mute ${code}`).join('; ')}`];
  }
  if (proposed.length === 0) return [];
  const list = [...new Set([...accepted, ...proposed.map(({ code }) => code)])].join(', ');
  const verb = accepted.length === 0 ? 'add to' : 'set in';
  return [`To accept a warning, ${verb} prox-ops:rollout in the stack file: acceptedCephWarnings: [${list}]`];
}

/** An OSD whose disk is gone crashes for ever. */
function lostDisks(ceph: ObjectWithConditions, pods: readonly Pod[]): string {
  const osds = daemonsOf(OSD, ceph, pods).filter(crashes);
  if (osds.length === 0) return '';
  return ` (OSD ${osds.map(idOf).join(', ')} crashes. Only if its disk was deleted: ${purgeCommand(ceph, osds)})`;
}
