import type { NodeInProgress, RolloutLease } from '../lease/leaseRecord.js';
import { LIFECYCLE } from '../runtime/contract/table.js';
import { type LinstorView, placementTogether } from '../storage/linstor/placement.js';

// What the package exported in format 1, with the names that it had there.
export type { NodeInProgress as OpenNode, RolloutLease as TurnRecord } from '../lease/leaseRecord.js';
export { judgePod, sortPods, type PodSettings, type PodVerdict } from '../workloads/podFilters.js';
export type { Recovery } from '../etcd/recoverEtcd.js';
export { verifySnapshot } from '../etcd/snapshot.js';
export type { ImageFile } from '../vm/staleImage.js';
export { assertComplete as assertWhole, shortcomings } from '../vm/vmGuard.js';
export { endRestoredRollout as settleRestored } from '../etcd/afterSnapshotRestore.js';
export type { CheckResult } from '../cluster/check.js';
export { fluxObjects } from '../checks/flux.js';
export { readView, type LinstorView } from '../storage/linstor/placement.js';
export { faults, nodeFaults, unsettled } from '../storage/linstor/rules.js';
export type { KubeObject } from '../clients/kubernetesObjects.js';
export { httpTransport } from '../clients/linstor/client.js';
export { forwardTransport } from '../clients/linstor/forward.js';
export { LEASE_NAME, PERMISSIONS, type KubernetesPermission as Permission } from '../clients/permissions.js';
export { driverRoles, type DriverRole, type RoleRule } from '../clients/roles.js';
export type { SecretFile } from '../clients/secretFile.js';
export type { Extension } from '../clients/talosOutput.js';
export type { LifecycleInputs as BracketInputs, LifecycleStep as Bracket } from '../runtime/contract/contract.js';
export type { IdentityInputs, LifecycleDiff as BracketDiff } from '../lifecycle/diff.js';
export {
  resumeKustomizations as resume,
  SUSPENDED_BY,
  suspendKustomizations as suspend,
  type SuspendedKustomizations as Suspended,
} from '../addOns/fluxSuspension.js';
export type { InPlacePhase } from '../runtime/contract/table.js';
export { KUBERNETES_PARTS } from '../cluster/kubernetesParts.js';
export { findProblems as assess } from './preflight.js';
export type { NodeChange as TurnRequest } from './preflight.js';
export {
  allowDrivers as turnsTaken,
  AWAITS_REPLACEMENT as AWAITS_TURN,
  forbidDrivers as awaitTurn,
  reportRolloutStatus as tell,
  type RolloutCondition as Telling,
} from '../lease/rolloutStatus.js';
export type { StepSettings as RunSettings } from '../runtime/contract/runContext.js';
export { PreconditionFailed as Stop } from '../runtime/errors.js';
export type { SnapshotSource as ControlPlane } from '../etcd/saveSnapshot.js';
export { withStepSettings as settledByRun } from '../step/step.js';
export { releaseOrphanLease as endOrphanTurn, type JoinResult } from '../lifecycle/steps.js';
export type { ExpectedNic } from '../verify/expected.js';

export const BRACKETS = LIFECYCLE.map(({ step }) => step);

export const DEFAULT_LINSTOR = {
  namespace: 'piraeus-datastore',
  selector: 'app.kubernetes.io/component=linstor-controller',
} as const;

export function openNodes({ inProgress }: Pick<RolloutLease, 'inProgress'>): NodeInProgress[] {
  return inProgress;
}

export const placementProblems = (
  view: LinstorView,
  node: string,
  pools: string[],
  apart?: readonly string[],
): string[] => placementTogether(view, [node], pools, apart).map((one) => one.join(': '));
