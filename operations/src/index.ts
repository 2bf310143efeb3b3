// The states of existing clusters call these by name, with the arguments that they have now. Never rename or remove one.
export { dataDiskProvider, dataDiskSizeProvider } from './lifecycle/dataDiskProviders.js';
export { identityProvider, lifecycleProvider } from './lifecycle/providers.js';
export { diffStep as diffBracket, diffIdentity } from './lifecycle/diff.js';
export { refuseInterrupted } from './lifecycle/interrupted.js';
export { join, removeNode } from './lifecycle/steps.js';
export { leave } from './migrations/storedProviders.js';

// Programs import these. The list is frozen: prox-ops itself imports each module by its path.
export {
  type Clock,
  type ClusterAccess,
  type LifecycleInputs,
  type LifecycleStep,
  type LinstorAccess,
  type NodeTarget,
  type ReleaseTarget,
  type Role,
  type Settings,
  type StepContext,
} from './runtime/contract/contract.js';
export { StepError } from './runtime/errors.js';
export * from './migrations/exports.js';
export { LIFECYCLE, lifecycleType, typeToken } from './runtime/contract/table.js';
export { DEFAULT_SETTINGS, stepSettings } from './runtime/contract/settings.js';
export type { InPlaceOptions } from './lifecycle/nodeSteps.js';
export type { KubernetesPart } from './cluster/kubernetesParts.js';
export type { KubernetesChange } from './methods/inPlace/kubernetesInPlace.js';
export { runningRelease } from './node/runningRelease.js';
export { saveSnapshot, type SavedSnapshot } from './etcd/saveSnapshot.js';
export { listed, PreconditionFailed } from './runtime/errors.js';
export { releaseOrphanLease, forgetOrphan } from './lifecycle/steps.js';
export { ORPHAN_STEP } from './lease/leaseDecision.js';
export type { RecordOfGoneMachine as Remembered } from './lifecycle/forgetOrphan.js';
export { announceReplacement } from './step/planRefusal.js';
export { UNKNOWN } from './lifecycle/diff.js';
export { connect, firstAnswer, linstorTransport, type Session } from './clients/session.js';
export { LOST_STATE } from './runtime/findings/runbooks.js';
export { realClock } from './runtime/time/clock.js';
export { lookAtProcess, realProcesses, userName, type RunningProcess } from './runtime/processes/processes.js';
export { until, WaitTimeout, type PollResult as Look } from './runtime/time/waiting.js';
export { type Check, type CheckContext } from './cluster/check.js';
export { ownChecks } from './checks/own/ownChecks.js';
export { awaitHealthy, CHECKS, runChecks, type CheckReport, type HealthReport } from './checks/runner.js';
export type { HeldCertificate } from './verify/expected.js';
export { probeOnRequest } from './checks/networkProbes.js';
export { followFlux, type FluxObject } from './checks/flux.js';
export { storageReport, type NewDisks, type StorageReport } from './checks/storageReport.js';
export { isDiskful, lastCopies, sameName } from './storage/linstor/rules.js';
export { fromLease, readLeaseRecord, type RolloutLease } from './lease/leaseRecord.js';
export { TEARDOWN, teardownLeftBehind } from './runtime/contract/teardown.js';
export { runContext, runEnvironment, type RunContext } from './runtime/contract/runContext.js';
export { repeatLeave } from './lifecycle/interrupted.js';
export { KubernetesClient, KubernetesError, KubernetesUnreachable, type Kubernetes } from './clients/kubernetes.js';
export { LinstorClient, LinstorError, LinstorUnreachable, type Linstor } from './clients/linstor/client.js';
export { ProxmoxClient, ProxmoxError, type Proxmox, type ProxmoxVm } from './clients/proxmox/client.js';
export type { Memberships, VmMemberships } from './clients/proxmox/memberships.js';
export { optionParts, sizeInGib, tagsIn, uuidIn } from './clients/proxmox/options.js';
export { trustProxmoxCertificate } from './clients/proxmox/request.js';
export { ProxmoxWriter } from './clients/proxmox/writer.js';
export { TalosCli, TalosError, type Talos } from './clients/talos.js';
export { secretFile } from './clients/secretFile.js';
export { holds, type Node as KubernetesNode } from './clients/kubernetesObjects.js';
export type { LinstorNode, LinstorResource } from './clients/linstor/types.js';
export type { EtcdMember, EtcdStatus, MachineStatus, TalosVolume } from './clients/talosOutput.js';
export { assertQuorumWithout, hostsOf, readEtcd, type EtcdView } from './cluster/etcdView.js';
export { keepSnapshot } from './etcd/snapshot.js';
export { snapshotForNextVm } from './etcd/onlyControlPlane.js';
export { EtcdVersions, isOlderEtcd } from './cluster/etcdVersions.js';
export { creationProblems } from './preflight/rules/proxmox/creatable.js';
export { recoverEtcd } from './etcd/recoverEtcd.js';
export { missingOfSnapshot, endRestoredRollout, type Leftovers } from './etcd/afterSnapshotRestore.js';
export { readSnapshot, type SnapshotContents } from './etcd/contents.js';
export { dataDiskPaths } from './storage/dataDisk.js';
export { holderId, holderTags, nodeOfHolder, type DataDiskOrder } from './dataDisk/holder.js';
export { withDataDisk } from './dataDisk/custody.js';
export { assertImageExists, removeStaleImage } from './vm/staleImage.js';
export { AWAITS_CNI } from './lifecycle/waitUntilReady.js';
export { awaitApi, readinessOf } from './cluster/apiReady.js';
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
  type GuardedVm,
  type ProxmoxAccess,
} from './vm/vmGuard.js';
export { clusterState, type ClusterState, type NodeState } from './node/status.js';
export { readCluster } from './preflight/findProblems.js';
export * from './migrations/preflight.js';
export type { Batch } from './preflight/batches/batches.js';
export { TOPICS, type PublishedFinding as Finding } from './runtime/findings/finding.js';
export { isHeld } from './preflight/rules/cluster/lease.js';
export type { PreparedTemplate } from './preflight/request.js';
export type { ClusterSnapshot as Snapshot } from './preflight/snapshot.js';
export type { ReplicasToMove as Replicas } from './storage/backend.js';
export type { NodeStorage } from './preflight/rules/storage/nodeStorage.js';
export { machines, type ProxmoxRow, type ResourceRow } from './clients/proxmox/guests.js';
export { idProblem, type IdRules } from './clients/proxmox/ids.js';
export { canStore, type ProxmoxSite } from './clients/proxmox/inventory.js';
export { exportFlux } from './addOns/fluxExport.js';
export { resumeKustomizations, suspendKustomizations, type KustomizationName } from './addOns/fluxSuspension.js';
export { allowDrivers, reportRolloutStatus } from './lease/rolloutStatus.js';
export { keepDriversOff } from './drain/otherRunners.js';
export { installedExtensions, type Extensions, type Schematics } from './preflight/rules/versions/installed.js';
export { runningImages } from './node/runningImages.js';
