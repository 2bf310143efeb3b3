// The states of existing clusters call these by name, with the arguments that they have now. Never rename or remove one.
export { dataDiskProvider, dataDiskSizeProvider } from './dataDisk/providers.js';
export { identityProvider, lifecycleProvider } from './providers.js';
export { diffStep as diffBracket, diffIdentity } from './diff.js';
export { refuseInterrupted } from './interrupted.js';
export { join, removeNode } from './steps.js';
export { leave } from './migrations/storedProviders.js';

export * from './contract.js';
export * from './migrations/exports.js';
export { LIFECYCLE, lifecycleType, typeToken } from './lifecycle.js';
export { DEFAULT_SETTINGS, stepSettings } from './settings.js';
export {
  abortInPlace,
  changeInPlace,
  drainMember,
  type InPlaceChange,
  type InPlaceOptions,
  type InPlaceResult,
} from './inPlace.js';
export { changeKubernetes, type KubernetesChange, type KubernetesPart } from './kubernetesInPlace.js';
export { runningRelease } from './runningRelease.js';
export { saveSnapshot, type SavedSnapshot } from './saveSnapshot.js';
export { listed, PreconditionFailed } from './runtime/errors.js';
export { releaseOrphanLease, forgetOrphan } from './steps.js';
export { ORPHAN_STEP } from './actions/leaseDecision.js';
export type { Remembered } from './actions/forgetOrphan.js';
export { announceReplacement } from './planRefusal.js';
export { UNKNOWN } from './diff.js';
export { connect, firstAnswer, linstorTransport, type Session } from './clients/session.js';
export { LOST_STATE } from './runbooks.js';
export { realClock } from './runtime/clock.js';
export { lookAtProcess, realProcesses, userName, type RunningProcess } from './runtime/processes.js';
export { until, WaitTimeout, type Look } from './runtime/waiting.js';
export { type Check, type CheckContext } from './checks/check.js';
export { ownChecks } from './checks/own/ownChecks.js';
export { awaitHealthy, CHECKS, runChecks, type CheckReport, type HealthReport } from './checks/runner.js';
export { verifyChecks, verifyCluster, type VerifyReaders } from './verify/verify.js';
export type { ExpectedCluster, ExpectedNode, HeldCertificate } from './verify/expected.js';
export { probeOnRequest } from './actions/networkProbes.js';
export { followFlux, type FluxObject } from './checks/flux.js';
export { storageReport, type NewDisks, type StorageReport } from './checks/storageReport.js';
export { isDiskful, lastCopies, sameName } from './checks/linstorRules.js';
export { fromLease, readLeaseRecord, type RolloutLease } from './actions/leaseRecord.js';
export { TEARDOWN, teardownLeftBehind } from './teardown.js';
export { runContext, runEnvironment, type RunContext } from './runContext.js';
export { repeatLeave } from './interrupted.js';
export { KubernetesClient, KubernetesError, KubernetesUnreachable, type Kubernetes } from './clients/kubernetes.js';
export { LinstorClient, LinstorError, LinstorUnreachable, type Linstor } from './clients/linstor.js';
export { ProxmoxClient, ProxmoxError, type Proxmox, type ProxmoxVm } from './clients/proxmox.js';
export type { Memberships, VmMemberships } from './clients/proxmoxMemberships.js';
export { optionParts, sizeInGib, tagsIn, uuidIn } from './clients/proxmoxOptions.js';
export { trustProxmoxCertificate } from './clients/proxmoxRequest.js';
export { ProxmoxWriter } from './clients/proxmoxWriter.js';
export { TalosCli, TalosError, type Talos } from './clients/talos.js';
export { secretFile } from './clients/secretFile.js';
export { holds, type Node as KubernetesNode } from './clients/kubernetesObjects.js';
export type { LinstorNode, LinstorResource } from './clients/linstorTypes.js';
export type { EtcdMember, EtcdStatus, MachineStatus, TalosVolume } from './clients/talosOutput.js';
export { assertQuorumWithout, hostsOf, readEtcd, type EtcdView } from './checks/etcdView.js';
export {
  ForeignVmError,
  isBegun,
  isUnconfigured,
  removeHalfMadeVm,
  vmExists,
  type HalfMadeVm,
} from './actions/halfMadeVm.js';
export { provedInUse, type HalfMadeSuspect } from './actions/halfMadeProof.js';
export { keepSnapshot } from './actions/snapshot.js';
export { snapshotForNextVm } from './actions/onlyControlPlane.js';
export { EtcdVersions, isOlderEtcd } from './etcdVersions.js';
export { creationProblems } from './preflight/creatable.js';
export { recoverEtcd } from './actions/recoverEtcd.js';
export { missingOfSnapshot, endRestoredRollout, type Leftovers } from './afterSnapshotRestore.js';
export { readSnapshot, type SnapshotContents } from './snapshots/contents.js';
export { dataDiskPaths } from './storage/dataDisk.js';
export { holderId, holderTags, nodeOfHolder, withDataDisk, type DataDiskOrder } from './dataDisk/holder.js';
export { assertImageExists, removeStaleImage } from './actions/staleImage.js';
export { AWAITS_CNI } from './actions/waitUntilReady.js';
export { awaitApi, readinessOf } from './actions/apiReady.js';
export {
  alreadyInstalled,
  FIRST_CNI,
  helmRecords,
  prepareFirstRelease,
  type FirstRelease,
} from './actions/firstRelease.js';
export { clusterContents, FIRST_GITOPS, prepareFirstGitOps, type GitOpsTool } from './actions/firstGitOps.js';
export {
  assertDisksAreFree,
  assertIdIsFree,
  assertComplete,
  assertNoOtherDisks,
  assertHostHasParts,
  previewIdIsOurs,
  type GuardedVm,
  type ProxmoxAccess,
} from './actions/vmGuard.js';
export { clusterState, type ClusterState, type NodeState } from './status.js';
export { findProblems, readCluster, type Preflight } from './preflight/findProblems.js';
export { admissionFindings } from './preflight/admission.js';
export { vmDeviceFindings } from './preflight/vmDevices.js';
export { dataDiskFindings } from './preflight/dataDisks.js';
export { formBatches, nextBatch, type Batch } from './preflight/batches.js';
export { TOPICS, type Finding } from './preflight/finding.js';
export { isHeld } from './preflight/lease.js';
export type { PreflightRequest, PreparedTemplate, NodeChange } from './preflight/request.js';
export type { Snapshot } from './preflight/snapshot.js';
export type { Replicas } from './preflight/storage.js';
export type { NodeStorage } from './preflight/nodeStorage.js';
export { machines, type ProxmoxRow, type ResourceRow } from './clients/proxmoxGuests.js';
export { idProblem, type IdRules } from './clients/proxmoxIds.js';
export { canStore, type ProxmoxSite } from './clients/proxmoxSite.js';
export { resumeKustomizations, suspendKustomizations, type KustomizationName } from './fluxSuspension.js';
export { allowDrivers, keepDriversOff, reportRolloutStatus } from './rolloutStatus.js';
export { installedExtensions, installedSchematics, type Extensions, type Schematics } from './preflight/installed.js';
export { runningImages } from './runningImages.js';
