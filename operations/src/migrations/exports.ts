import type { NodeInProgress, RolloutLease } from '../actions/leaseRecord.js';
import { LIFECYCLE } from '../lifecycle.js';

// What the package exported in format 1, with the names that it had there.
export type { NodeInProgress as OpenNode, RolloutLease as TurnRecord } from '../actions/leaseRecord.js';
export { judgePod, sortPods, type PodSettings, type PodVerdict } from '../actions/podFilters.js';
export type { Recovery } from '../actions/recoverEtcd.js';
export { verifySnapshot } from '../actions/snapshot.js';
export type { ImageFile } from '../actions/staleImage.js';
export { assertComplete as assertWhole, shortcomings } from '../actions/vmGuard.js';
export { endRestoredRollout as settleRestored } from '../afterSnapshotRestore.js';
export type { CheckResult } from '../checks/check.js';
export { fluxObjects } from '../checks/flux.js';
export { placementProblems, readView, type LinstorView } from '../checks/linstorPlacement.js';
export { faults, nodeFaults, unsettled } from '../checks/linstorRules.js';
export type { KubeObject } from '../clients/kubernetesObjects.js';
export { httpTransport } from '../clients/linstor.js';
export { forwardTransport } from '../clients/linstorForward.js';
export { LEASE_NAME, PERMISSIONS, type Permission } from '../clients/permissions.js';
export { driverRoles, type DriverRole, type RoleRule } from '../clients/roles.js';
export type { SecretFile } from '../clients/secretFile.js';
export type { Extension } from '../clients/talosOutput.js';
export type { LifecycleInputs as BracketInputs, LifecycleStep as Bracket } from '../contract.js';
export type { IdentityInputs, LifecycleDiff as BracketDiff } from '../diff.js';
export {
  resumeKustomizations as resume,
  SUSPENDED_BY,
  suspendKustomizations as suspend,
  type SuspendedKustomizations as Suspended,
} from '../fluxSuspension.js';
export { drainMember as takeOut, type InPlaceOutcome, type InPlacePhase } from '../inPlace.js';
export { KUBERNETES_PARTS } from '../kubernetesInPlace.js';
export { findProblems as assess } from '../preflight/findProblems.js';
export type { NodeChange as TurnRequest } from '../preflight/request.js';
export {
  allowDrivers as turnsTaken,
  AWAITS_REPLACEMENT as AWAITS_TURN,
  keepDriversOff as awaitTurn,
  reportRolloutStatus as tell,
  type RolloutCondition as Telling,
} from '../rolloutStatus.js';
export type { StepSettings as RunSettings } from '../runContext.js';
export { PreconditionFailed as Stop } from '../runtime/errors.js';
export type { ControlPlane } from '../saveSnapshot.js';
export { withStepSettings as settledByRun } from '../step.js';
export { releaseOrphanLease as endOrphanTurn, type JoinResult } from '../steps.js';
export type { ExpectedNic } from '../verify/expected.js';

export const BRACKETS = LIFECYCLE.map(({ step }) => step);

export const DEFAULT_LINSTOR = {
  namespace: 'piraeus-datastore',
  selector: 'app.kubernetes.io/component=linstor-controller',
} as const;

export function openNodes({ inProgress }: Pick<RolloutLease, 'inProgress'>): NodeInProgress[] {
  return inProgress;
}
