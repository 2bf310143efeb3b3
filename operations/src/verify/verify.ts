import type { Check, CheckContext } from '../cluster/check.js';
import { etcdCheck } from '../cluster/etcdCheck.js';
import { kubernetesNodesCheck } from '../cluster/nodes.js';
import { CHECKS, type HealthReport, runChecks } from '../checks/runner.js';
import { userVolumesCheck } from '../checks/userVolumes.js';
import { certificatesCheck } from './certificates.js';
import { clocksCheck, imagesCheck, versionsCheck } from './versions.js';
import { diskBackupsCheck } from './diskBackups.js';
import { etcdSnapshotsCheck } from './etcdSnapshots.js';
import type { ExpectedCluster } from './expected.js';
import { ingressCheck } from './ingress.js';
import { type MachineReader, Machines } from './machines.js';
import { manifestsCheck } from './manifests.js';
import { membersCheck } from './members.js';
import { linksCheck, multusCheck, vlansCheck, type VmReader } from './network.js';
import { claimsCheck, replicasCheck, volsyncCheck, volumeSnapshotsCheck } from './volumes.js';

export interface VerifyReaders {
  talos: MachineReader;
  proxmox: VmReader;
}

/** Time limit of one check in seconds. It includes timeouts of machines that do not answer, four at a time. */
const TIMEOUT = 180;

/** All checks for a rebuilt cluster, including the health checks that only read. */
export function verifyChecks(expected: ExpectedCluster, readers: VerifyReaders): Check[] {
  const machines = new Machines(readers.talos, expected.nodes);
  const health = (id: string): Check[] => CHECKS.filter((check) => check.id === id);
  return [
    versionsCheck(expected, machines),
    imagesCheck(expected, machines),
    manifestsCheck,
    membersCheck(expected, readers.talos),
    kubernetesNodesCheck,
    etcdCheck,
    linksCheck(expected, machines),
    vlansCheck(expected, readers.proxmox),
    multusCheck(expected, machines),
    userVolumesCheck,
    ...health('storage'),
    ...health('longhorn'),
    replicasCheck,
    claimsCheck,
    volsyncCheck,
    volumeSnapshotsCheck,
    etcdSnapshotsCheck(expected),
    diskBackupsCheck(expected),
    ...health('flux'),
    ...health('pods'),
    ...health('gpu'),
    ...health('dns'),
    ingressCheck,
    certificatesCheck(expected),
    clocksCheck(expected, machines),
  ];
}

/** Runs all checks once. Changes nothing and never throws. */
export async function verifyCluster(
  ctx: CheckContext,
  expected: ExpectedCluster,
  readers: VerifyReaders,
  more: Check[] = [],
): Promise<HealthReport> {
  const settings = { ...ctx.settings, healthCheckTimeout: TIMEOUT };
  return runChecks({ ...ctx, settings }, [...verifyChecks(expected, readers), ...more]);
}
