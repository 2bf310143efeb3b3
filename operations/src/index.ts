// The states of existing clusters call these by name, with the arguments that they have now. Never rename or remove one.
export { dataDiskProvider, dataDiskSizeProvider } from './dataDisk/providers.js';
export { identityProvider, lifecycleProvider } from './lifecycle/providers.js';
export { diffStep as diffBracket, diffIdentity } from './lifecycle/diff.js';
export { refuseInterrupted } from './lifecycle/interrupted.js';
export { join, removeNode } from './lifecycle/steps.js';
export { leave } from './migrations/storedProviders.js';

export * from './lifecycle/contract.js';
export * from './migrations/exports.js';
export { LIFECYCLE, lifecycleType, typeToken } from './lifecycle/table.js';
export { DEFAULT_SETTINGS, stepSettings } from './lifecycle/settings.js';
export * from './migrations/inPlace.js';
export type { InPlaceOptions } from './inPlace/nodeSteps.js';
export type { KubernetesPart } from './inPlace/kubernetesParts.js';
export type { KubernetesChange } from './inPlace/kubernetesInPlace.js';
export { runningRelease } from './node/runningRelease.js';
export { saveSnapshot, type SavedSnapshot } from './etcd/saveSnapshot.js';
export { listed, PreconditionFailed } from './runtime/errors.js';
export { releaseOrphanLease, forgetOrphan } from './lifecycle/steps.js';
export { ORPHAN_STEP } from './lease/leaseDecision.js';
export type { Remembered } from './lease/forgetOrphan.js';
export { announceReplacement } from './lifecycle/planRefusal.js';
export { UNKNOWN } from './lifecycle/diff.js';
export { connect, firstAnswer, linstorTransport, type Session } from './clients/session.js';
export { LOST_STATE } from './runtime/runbooks.js';
export { realClock } from './runtime/clock.js';
export { lookAtProcess, realProcesses, userName, type RunningProcess } from './runtime/processes.js';
export { until, WaitTimeout, type Look } from './runtime/waiting.js';
export { type Check, type CheckContext } from './checks/check.js';
export { ownChecks } from './checks/own/ownChecks.js';
export { awaitHealthy, CHECKS, runChecks, type CheckReport, type HealthReport } from './checks/runner.js';
export { verifyChecks, verifyCluster, type VerifyReaders } from './verify/verify.js';
export type { ExpectedCluster, ExpectedNode, HeldCertificate } from './verify/expected.js';
export { probeOnRequest } from './checks/networkProbes.js';
export { followFlux, type FluxObject } from './checks/flux.js';
export { storageReport, type NewDisks, type StorageReport } from './checks/storageReport.js';
export { isDiskful, lastCopies, sameName } from './storage/linstor/rules.js';
export { fromLease, readLeaseRecord, type RolloutLease } from './lease/leaseRecord.js';
export { TEARDOWN, teardownLeftBehind } from './lifecycle/teardown.js';
export { runContext, runEnvironment, type RunContext } from './lifecycle/runContext.js';
export { repeatLeave } from './lifecycle/interrupted.js';
export { KubernetesClient, KubernetesError, KubernetesUnreachable, type Kubernetes } from './clients/kubernetes.js';
export { LinstorClient, LinstorError, LinstorUnreachable, type Linstor } from './storage/linstor/client.js';
export { ProxmoxClient, ProxmoxError, type Proxmox, type ProxmoxVm } from './clients/proxmox.js';
export type { Memberships, VmMemberships } from './clients/proxmoxMemberships.js';
export { optionParts, sizeInGib, tagsIn, uuidIn } from './clients/proxmoxOptions.js';
export { trustProxmoxCertificate } from './clients/proxmoxRequest.js';
export { ProxmoxWriter } from './clients/proxmoxWriter.js';
export { TalosCli, TalosError, type Talos } from './clients/talos.js';
export { secretFile } from './clients/secretFile.js';
export { holds, type Node as KubernetesNode } from './clients/kubernetesObjects.js';
export type { LinstorNode, LinstorResource } from './storage/linstor/types.js';
export type { EtcdMember, EtcdStatus, MachineStatus, TalosVolume } from './clients/talosOutput.js';
export { assertQuorumWithout, hostsOf, readEtcd, type EtcdView } from './checks/etcdView.js';
export {
  ForeignVmError,
  isBegun,
  isUnconfigured,
  removeHalfMadeVm,
  vmExists,
  type HalfMadeVm,
} from './vm/halfMadeVm.js';
export { provedInUse, type HalfMadeSuspect } from './vm/halfMadeProof.js';
export { keepSnapshot } from './etcd/snapshot.js';
export { snapshotForNextVm } from './etcd/onlyControlPlane.js';
export { EtcdVersions, isOlderEtcd } from './etcd/etcdVersions.js';
export { creationProblems } from './preflight/creatable.js';
export { recoverEtcd } from './etcd/recoverEtcd.js';
export { missingOfSnapshot, endRestoredRollout, type Leftovers } from './lease/afterSnapshotRestore.js';
export { readSnapshot, type SnapshotContents } from './etcd/contents.js';
export { dataDiskPaths } from './storage/dataDisk.js';
export { holderId, holderTags, nodeOfHolder, withDataDisk, type DataDiskOrder } from './dataDisk/holder.js';
export { assertImageExists, removeStaleImage } from './vm/staleImage.js';
export { AWAITS_CNI } from './node/waitUntilReady.js';
export { awaitApi, readinessOf } from './apiServer/apiReady.js';
export {
  alreadyInstalled,
  FIRST_CNI,
  helmRecords,
  prepareFirstRelease,
  type FirstRelease,
} from './addOns/firstRelease.js';
export { clusterContents, FIRST_GITOPS, prepareFirstGitOps, type GitOpsTool } from './addOns/firstGitOps.js';
export {
  assertDisksAreFree,
  assertIdIsFree,
  assertComplete,
  assertNoOtherDisks,
  assertHostHasParts,
  previewIdIsOurs,
  waitUntilChangeable,
  type GuardedVm,
  type ProxmoxAccess,
} from './vm/vmGuard.js';
export { clusterState, type ClusterState, type NodeState } from './node/status.js';
export { findProblems, readCluster, type Preflight } from './preflight/findProblems.js';
export { admissionFindings } from './preflight/admission.js';
export { dataDiskFindings } from './preflight/dataDisks.js';
export { formBatches, nextBatch, type Batch } from './preflight/batches.js';
export { TOPICS, type Finding } from './preflight/finding.js';
export { isHeld } from './preflight/lease.js';
export type { PreflightRequest, PreparedTemplate, NodeChange } from './preflight/request.js';
export type { Snapshot } from './preflight/snapshot.js';
export type { Replicas } from './storage/backend.js';
export type { NodeStorage } from './preflight/nodeStorage.js';
export { machines, type ProxmoxRow, type ResourceRow } from './clients/proxmoxGuests.js';
export { idProblem, type IdRules } from './clients/proxmoxIds.js';
export { canStore, type ProxmoxSite } from './clients/proxmoxSite.js';
export { exportFlux } from './addOns/fluxExport.js';
export { resumeKustomizations, suspendKustomizations, type KustomizationName } from './addOns/fluxSuspension.js';
export { allowDrivers, reportRolloutStatus } from './lease/rolloutStatus.js';
export { keepDriversOff } from './drain/otherRunners.js';
export { installedExtensions, installedSchematics, type Extensions, type Schematics } from './preflight/installed.js';
export { runningImages } from './node/runningImages.js';
