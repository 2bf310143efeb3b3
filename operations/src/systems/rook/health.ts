import { namespacedName, type ObjectWithConditions } from '../../clients/kubernetesObjects.js';
import { isServing } from '../../clients/podLife.js';
import { isCephProblem } from '../../clients/proxmox/ceph.js';
import { toolErrorLine } from '../../runtime/processes/toolError.js';
import type { RemainingWork } from '../../runtime/time/waiting.js';
import type { NodesAndPods } from '../../workloads/objects.js';
import {
  endsByItself,
  isAcceptable,
  isHarmless,
  meaningOf,
  type ReportedCode,
  stopsClients,
} from '../../storage/cephCodes.js';
import { type CephCluster, cephOn } from './daemons.js';

/** Under this key, Rook reports that it could not ask Ceph. */
const NO_ANSWER = 'error';

/** It runs outside the cluster, for example on the Proxmox hosts. No node holds its data. */
export function isExternal({ spec }: CephCluster): boolean {
  return spec?.external?.enable === true;
}

export function cephHealth({ status }: ObjectWithConditions): string {
  return status?.ceph?.health ?? 'no health reported';
}

/** Rook also lists muted codes, without saying so. A code is certainly muted if the overall health is better. */
export function reportedCodes(ceph: ObjectWithConditions): ReportedCode[] {
  const health = cephHealth(ceph);
  return Object.entries(ceph.status?.ceph?.details ?? {})
    .filter(([code]) => code !== NO_ANSWER)
    .filter(isCephProblem)
    .map(([code, { message = '', severity = health }]) => {
      const isError = severity === 'HEALTH_ERR';
      return { code, message, isError, isMuted: health === 'HEALTH_OK' || (isError && health === 'HEALTH_WARN') };
    });
}

/** The health as text if no code explains it: Rook has not asked Ceph yet, or got no answer. */
export function unexplainedHealth(ceph: ObjectWithConditions): string | undefined {
  const [health, codes] = [cephHealth(ceph), reportedCodes(ceph)];
  const isExplained = health === 'HEALTH_WARN' ? codes.length > 0 : codes.some(({ isError }) => isError);
  if (health === 'HEALTH_OK' || isExplained) return undefined;
  const error = ceph.status?.ceph?.details?.[NO_ANSWER]?.message;
  return error === undefined ? health : `${health}, ${toolErrorLine(error)}`;
}

export const FIND_OUT_WHY = "look for the cause in ceph status, and in the log of Rook's operator";

/** The codes that stop a rollout. An external Ceph does so only if pods that move could not use their volumes again. */
export function blockingCodes(ceph: CephCluster, accepted: readonly string[]): ReportedCode[] {
  return reportedCodes(ceph).filter((one) => {
    if (isHarmless(one) || (one.isMuted && isAcceptable(one))) return false;
    if (mayBeAccepted(one) && accepted.includes(one.code)) return false;
    return !isExternal(ceph) || stopsClients(one);
  });
}

/** Whether `rollout.acceptedCephWarnings` counts for it. */
export function mayBeAccepted(reported: ReportedCode): boolean {
  return isAcceptable(reported) && !(reported.isError && stopsClients(reported));
}

/**
 * The first number in each message about a recovery: "2 osds down" gives 2, and a message without a number counts as 1. While
 * a daemon is down, only the daemons count. Otherwise, what applications write and delete would look like progress.
 */
export function leftToRecover(ceph: ObjectWithConditions): RemainingWork {
  const codes = reportedCodes(ceph).filter((one) => endsByItself(one) && !isHarmless(one));
  const down = codes.filter(({ code }) => /^(OSD|MON)_\w*DOWN$/.test(code));
  return Object.fromEntries(
    (down.length > 0 ? down : codes).map(({ code, message }) => [
      `${namespacedName(ceph)} ${code}`,
      Number(/\d+/.exec(message) ?? 1),
    ]),
  );
}

export function withMessage({ code, message }: ReportedCode): string {
  return `${code} ${message}`.trim();
}

/** The one node whose stopped daemons explain all of these codes. */
export function nodeExplainingCodes(
  ceph: ObjectWithConditions,
  codes: readonly ReportedCode[],
  cluster: NodesAndPods,
): string | undefined {
  const countIn = (code: string): number =>
    Number(/^\d+/.exec(ceph.status?.ceph?.details?.[code]?.message ?? '')?.[0] ?? 1);
  const explains = (node: string): boolean => {
    const site = cephOn(node, ceph, cluster);
    const daemons = [site.osds, site.monitors];
    const [osds = 0, monitors = 0] = daemons.map(({ here }) => here.filter((pod) => !isServing(pod)).length);
    // If Ceph counts more daemons as down than this node has stopped, another one is down without a pod, or with a Ready one.
    const isExplained = ({ code }: ReportedCode): boolean =>
      code === 'MON_DOWN'
        ? monitors >= countIn(code)
        : meaningOf(code).followsOsds === true && osds >= countIn('OSD_DOWN');
    return daemons.every(({ elsewhere }) => elsewhere.every(isServing)) && codes.every(isExplained);
  };
  return codes.length === 0 ? undefined : cluster.nodes.map(({ metadata }) => metadata.name).find(explains);
}
