import { fullName, type ObjectWithConditions, type Node, type Pod } from '../clients/kubernetesObjects.js';
import type { NodesAndPods } from '../workloads/objects.js';
import { crashes, daemonsOf, idOf, OSD, outdated, purgeCommand } from '../storage/rookCeph/daemons.js';
import {
  causeOf,
  codesOf,
  isAcceptable,
  isExternal,
  isHarmless,
  isRecovery,
  isUnavailable,
  leftToRecover,
  reportedCodes,
} from '../storage/rookCeph/health.js';
import { skipped, verdict, type Check, type CheckContext, type Symptom } from '../cluster/check.js';
import { proxOps } from '../runtime/remedy.js';
import { ended } from '../runtime/words.js';

export const cephCheck: Check = {
  id: 'ceph',
  describe: 'Ceph is HEALTH_OK, or has only harmless warnings',
  how: 'Kubernetes: CephClusters',
  run: async (ctx) => {
    const problems = await cephProblems(ctx);
    return problems ? verdict(problems, 'HEALTH_OK', 'Ceph') : skipped('no Ceph');
  },
};

/** @returns undefined without Ceph. */
export async function cephProblems({ session, settings }: CheckContext): Promise<Symptom[] | undefined> {
  const { kubernetes } = session;
  const clusters = await kubernetes.list<ObjectWithConditions>('/apis/ceph.rook.io/v1/cephclusters');
  if (!clusters || clusters.length === 0) return undefined;
  const [pods = [], nodes = []] = await Promise.all([
    kubernetes.list<Pod>('/api/v1/pods'),
    kubernetes.list<Node>('/api/v1/nodes'),
  ]);
  return clusters.flatMap((ceph) => {
    const found = problemOf(ceph, { pods, nodes }, settings.acceptedCephWarnings ?? []);
    if (!found) return [];
    const text = `Ceph ${fullName(ceph)}: ${found.text}`;
    const message = `The Ceph cluster ${fullName(ceph)} reports ${ended(found.text)}`;
    return [{ ...found, key: text, text, message, left: leftToRecover(ceph) }];
  });
}

function problemOf(
  ceph: ObjectWithConditions,
  cluster: NodesAndPods,
  accepted: readonly string[],
): Omit<Symptom, 'key'> | undefined {
  const health = ceph.status?.ceph?.health ?? 'no health reported';
  if (isExternal(ceph) && !isUnavailable(ceph)) return undefined;
  const old = outdated(ceph, cluster.pods);
  if (old !== undefined)
    return { text: old, recovering: true, remedy: "Wait a minute for the next status; Rook's operator must run." };
  const all = reportedCodes(ceph);
  const warns = health === 'HEALTH_WARN' && all.length > 0;
  const codes = warns
    ? all.filter((code) => !isHarmless(code) && !(isAcceptable(code) && accepted.includes(code)))
    : all;
  if (health === 'HEALTH_OK' || (warns && codes.length === 0)) return undefined;
  const curedBy = warns ? causeOf(ceph, codes, cluster) : undefined;
  return {
    text: [health, ...codesOf(ceph, codes)].join(', ') + lostDisks(ceph, cluster.pods),
    remedy: remedyOf(warns ? codes : [], curedBy),
    // Rook also lists the warnings that are muted in Ceph, so others may be among them.
    ...(codes.some(isRecovery) && (warns || codes.every(isRecovery)) && { recovering: true }),
    ...(curedBy !== undefined && { curedBy }),
  };
}

function remedyOf(warnings: readonly string[], node: string | undefined): string {
  if (node !== undefined) return `Repair ${node}, or replace it first: ${proxOps(`roll --replace ${node}`)}`;
  const repair = 'Wait until Ceph has recovered, or repair it (ceph health detail)';
  const acceptable = warnings.filter(
    (code) => isAcceptable(code) && (!isRecovery(code) || warnings.every(isAcceptable)),
  );
  if (acceptable.length === 0) return `${repair}.`;
  return `${repair}; to accept a warning, add to prox-ops:rollout in the stack file: acceptedCephWarnings: [${acceptable.join(', ')}]`;
}

/** An OSD whose disk is gone crashes for ever. */
function lostDisks(ceph: ObjectWithConditions, pods: readonly Pod[]): string {
  const osds = daemonsOf(OSD, ceph, pods).filter(crashes);
  if (osds.length === 0) return '';
  return ` (OSD ${osds.map(idOf).join(', ')} crashes. Only if its disk was deleted: ${purgeCommand(ceph, osds)})`;
}
