import { dnsCheck } from '../checks/dns.js';
import { fluxCheck } from '../systems/flux/index.js';
import { gpuCheck } from '../checks/gpu.js';
import { podsCheck } from '../checks/pods.js';
import { ofStorageSystems, storageCheck } from '../checks/storage.js';
import type { Check, CheckRound } from '../cluster/check.js';
import { etcdCheck } from '../cluster/etcdCheck.js';
import { kubernetesNodesCheck } from '../cluster/nodes.js';
import { type HealthReport, runChecks } from '../checks/runner.js';
import { userVolumesCheck } from '../checks/userVolumes.js';
import { certificatesCheck } from './certificates.js';
import { diskBackupsCheck } from './diskBackups.js';
import { etcdSnapshotsCheck } from './etcdSnapshots.js';
import type { ExpectedCluster } from './expected.js';
import { ingressCheck } from './ingress.js';
import { clocksCheck, type MachineReader, linksCheck, multusCheck } from './machines.js';
import { manifestsCheck } from './manifests.js';
import { membersCheck } from './members.js';
import { claimsCheck, volsyncCheck, volumeSnapshotsCheck } from './volumes.js';

/** The checks that compare the nodes with the stack file. The driver has that comparison. */
export type ComparedChecks = Record<'versions' | 'images' | 'vlans', Check>;

/** Timeout of one check in seconds. It includes timeouts of machines that do not answer, four at a time. */
const TIMEOUT = 180;

/** All checks for a rebuilt cluster, including the health checks that only read. */
export function clusterChecks(expected: ExpectedCluster, talos: MachineReader, compared: ComparedChecks): Check[] {
  return [
    compared.versions,
    compared.images,
    manifestsCheck,
    membersCheck(expected, talos),
    kubernetesNodesCheck,
    etcdCheck,
    linksCheck(expected, talos),
    compared.vlans,
    multusCheck(expected, talos),
    userVolumesCheck,
    storageCheck,
    ...ofStorageSystems('always'),
    ...ofStorageSystems('onlyInVerify'),
    claimsCheck,
    volsyncCheck,
    volumeSnapshotsCheck,
    etcdSnapshotsCheck(expected),
    diskBackupsCheck(expected),
    fluxCheck,
    podsCheck,
    gpuCheck,
    dnsCheck,
    ingressCheck,
    certificatesCheck(expected),
    clocksCheck(expected, talos),
  ];
}

/** Runs all checks once. Changes nothing and never throws. */
export function runVerification(ctx: CheckRound, checks: Check[]): Promise<HealthReport> {
  return runChecks({ ...ctx, settings: { ...ctx.settings, healthCheckTimeout: TIMEOUT } }, checks, {}, ctx.view);
}
