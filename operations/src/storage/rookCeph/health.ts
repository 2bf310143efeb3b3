import { fullName, type ObjectWithConditions } from '../../clients/kubernetesObjects.js';
import { isServing } from '../../clients/podLife.js';
import type { RemainingWork } from '../../runtime/waiting.js';
import type { NodesAndPods } from '../../workloads/objects.js';
import { type CephCluster, cephOn } from './daemons.js';

/** Copies are damaged or cannot be found: the one on this node may be the last good one. */
export const DAMAGED = ['OBJECT_UNFOUND', 'PG_DAMAGED', 'OSD_SCRUB_ERRORS'];
/** Copies are missing. */
export const INCOMPLETE = [
  ...DAMAGED,
  'PG_DEGRADED',
  'PG_AVAILABILITY',
  'PG_RECOVERY_FULL',
  'PG_BACKFILL_FULL',
  'OSD_DOWN',
];

/** What Ceph reports while OSDs are down, and until it has copied their data. Rook sets a flag on their host. */
const OF_OSDS = /^(OSD_([A-Z]+_)?DOWN|OSD_FLAGS|PG_DEGRADED|PG_AVAILABILITY|OBJECT_MISPLACED|SLOW_OPS)$/;

/** Reminders and past events. Clusters have them for months with all copies complete. */
const HARMLESS =
  /^(AUTH_INSECURE_\w+|BLUESTORE_(SLOW_OP_ALERT|LEGACY_STATFS|NO_PER_\w+_OMAP|(FREE_)?FRAGMENTATION)|BLUEFS_SPILLOVER|RECENT_(MGR_MODULE_)?CRASH|PG_NOT_(DEEP_)?SCRUBBED|(POOL_)?TOO_(FEW|MANY)_PGS|MANY_OBJECTS_PER_PG|POOL_(APP_NOT_ENABLED|PG_NUM_NOT_POWER_OF_TWO)|LARGE_OMAP_OBJECTS|TELEMETRY_CHANGED|MON_MSGR2_NOT_ENABLED)$/;

export function isHarmless(code: string): boolean {
  return HARMLESS.test(code);
}

export function isRecovery(code: string): boolean {
  return OF_OSDS.test(code) || ['MON_DOWN', 'OSDMAP_FLAGS'].includes(code);
}

/** No setting accepts missing copies or monitors. */
export function isAcceptable(code: string): boolean {
  return !INCOMPLETE.includes(code) && !/^(OSD|MON)_\w*DOWN$/.test(code);
}

/** It runs outside the cluster, for example on the Proxmox hosts. No node holds its data. */
export function isExternal({ spec }: CephCluster): boolean {
  return spec?.external?.enable === true;
}

/** Pods that move could not use their volumes again. */
export function isUnavailable(ceph: ObjectWithConditions): boolean {
  return ceph.status?.ceph?.health === 'HEALTH_ERR' || reportedCodes(ceph).includes('PG_AVAILABILITY');
}

export function reportedCodes({ status }: ObjectWithConditions): string[] {
  return Object.keys(status?.ceph?.details ?? {});
}

/**
 * The first number in each message about a recovery: objects, placement groups or daemons. While a daemon is down, Ceph
 * cannot become complete, and the objects change only with what the cluster writes and deletes.
 */
export function leftToRecover(ceph: ObjectWithConditions): RemainingWork {
  const codes = reportedCodes(ceph).filter(isRecovery);
  const down = codes.filter((code) => code.endsWith('_DOWN'));
  const numberIn = (code: string): number => Number(/\d+/.exec(ceph.status?.ceph?.details?.[code]?.message ?? '') ?? 1);
  return Object.fromEntries(
    (down.length > 0 ? down : codes).map((code) => [`${fullName(ceph)} ${code}`, numberIn(code)]),
  );
}

/** Those of the codes that Ceph reports, with their messages. */
export function codesOf({ status }: ObjectWithConditions, counted: readonly string[]): string[] {
  return Object.entries(status?.ceph?.details ?? {})
    .filter(([code]) => counted.includes(code))
    .map(([code, { message }]) => `${code} ${message ?? ''}`.trim());
}

/** The one node whose stopped daemons explain all of these warnings. */
export function causeOf(
  ceph: ObjectWithConditions,
  codes: readonly string[],
  cluster: NodesAndPods,
): string | undefined {
  // Ceph also counts daemons that have no pod, or whose pod is Ready.
  const reported = (code: string): number =>
    Number(/^\d+/.exec(ceph.status?.ceph?.details?.[code]?.message ?? '')?.[0] ?? 1);
  const explains = (node: string): boolean => {
    const site = cephOn(node, ceph, cluster);
    const daemons = [site.osds, site.monitors];
    const [osds = 0, monitors = 0] = daemons.map(({ here }) => here.filter((pod) => !isServing(pod)).length);
    const isExplained = (code: string): boolean =>
      code === 'MON_DOWN' ? monitors >= reported(code) : OF_OSDS.test(code) && osds >= reported('OSD_DOWN');
    return daemons.every(({ elsewhere }) => elsewhere.every(isServing)) && codes.every(isExplained);
  };
  return codes.length === 0 ? undefined : cluster.nodes.map(({ metadata }) => metadata.name).find(explains);
}
