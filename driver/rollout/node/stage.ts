import type { NodeInProgress, RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import type { NodeTarget, ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import { LIFECYCLE, lifecycleType, type LifecycleStep } from '@prox-ops/operations/runtime/contract/table';
import {
  CONFIGURATION_TYPE,
  DATA_DISK_TYPE,
  HEALTH_GATE_TYPE,
  IDENTITY_TYPE,
  NODE_READY_TYPE,
  type StackState,
  type StateResource,
  VM_TYPE,
} from '../../engine/state/state';

/**
 * How far a node has come. These stages have no unfinished replacement:
 * - inService: the state has all of its steps, and the lease does not name it.
 * - leased: only the lease shows its change. The driver changes it in place, or has drained it for a batch.
 * - incomplete: it has a machine, but not all of its steps. Its first join or its removal is not finished.
 * - absent: it has no machine, and is no member of the cluster.
 *
 * A replacement passes through these, in this order:
 * - leaving: some leave steps have run. It still has the VM with which it last passed the health checks.
 * - pastLastCheck: all leave steps have run, so its VM may be deleted at any moment.
 * - vmGone: its VM is deleted, and the next one is not created yet.
 * - unjoined: it has a new VM, which has not become Ready yet.
 * - joining: that VM has become Ready, but has not passed the health checks.
 *
 * And one stage needs a replacement that no run has begun:
 * - vmForgotten: its VM was deleted manually, and `pulumi refresh` has removed only that VM from the state.
 */
export type Stage = (typeof WITHOUT_REPLACEMENT)[number] | ReplacementStage;
type ReplacementStage = 'leaving' | 'pastLastCheck' | 'vmGone' | 'unjoined' | 'joining' | 'vmForgotten';
const WITHOUT_REPLACEMENT = ['inService', 'leased', 'incomplete', 'absent'] as const;

/** The stage of a node, with the records that it was derived from. It is out of date after an update of the node. */
export interface NodeStage {
  name: string;
  stage: Stage;
  state: StackState;
  /** Its entry in the lease. */
  leased: NodeInProgress | undefined;
  /** The entry of its VM, which stays in the state after a replacement has deleted the VM. */
  vm: StateResource | undefined;
  /** The entry of its machine configuration. A replacement deletes it right before the VM. */
  configuration: StateResource | undefined;
  /** The node as the last update has described it. That may be its next VM. */
  identity: NodeTarget | undefined;
  /** The node and its release when it last became Ready. */
  joined: { node: NodeTarget; release: ReleaseTarget | undefined } | undefined;
  /** The node as it last passed the health checks, if it still has that VM and its disks. It can return without an update. */
  unchanged: NodeTarget | undefined;
  /** The steps that an update has deleted, and none has recreated. The engine does not run their leave again. */
  leftSteps: LifecycleStep[];
}

/** Pure. @param lease without it, a node that only the lease names counts as `inService`. */
export function nodeStage(state: StackState, lease: RolloutLease | undefined, name: string): NodeStage {
  const resources = state.ofNode(name);
  const entry = (wanted: string): StateResource | undefined => resources.find(({ type }) => type === wanted);
  const deleted = resources.filter(({ pendingReplacement }) => pendingReplacement).map(({ type }) => type);
  const leased = lease?.inProgress.find(({ node }) => node === name);
  const [vm, ready, gate] = [entry(VM_TYPE), entry(NODE_READY_TYPE), entry(HEALTH_GATE_TYPE)];
  // A new VM and an old one that is about to be deleted differ only in their age: a step that is older than the VM ran for another.
  const isOfThisVm = (step: StateResource | undefined): boolean =>
    step !== undefined && createdAt(vm) <= createdAt(step);

  const findStage = (): Stage => {
    if (!state.hasVm(name)) {
      if (!vm && ready && !ready.pendingReplacement) return 'vmForgotten';
      return deleted.length > 0 ? 'vmGone' : 'absent';
    }
    if (deleted.length === 0) {
      if (!gate) return 'incomplete';
      return leased ? 'leased' : 'inService';
    }
    if (!ready || ready.pendingReplacement) return isOfThisVm(ready) ? 'pastLastCheck' : 'unjoined';
    return isOfThisVm(gate) ? 'leaving' : 'joining';
  };

  const stage = findStage();
  const node = ready?.inputs.node as NodeTarget | undefined;
  const isUnchanged =
    state.hasVm(name) && stage !== 'unjoined' && isOfThisVm(gate) && !deleted.includes(DATA_DISK_TYPE);
  return {
    name,
    stage,
    state,
    leased,
    vm,
    configuration: entry(CONFIGURATION_TYPE),
    identity: entry(IDENTITY_TYPE)?.inputs.node as NodeTarget | undefined,
    joined: node && { node, release: ready?.inputs.release as ReleaseTarget | undefined },
    unchanged: isUnchanged ? node : undefined,
    leftSteps: LIFECYCLE.map(({ step }) => step).filter((step) => deleted.includes(lifecycleType(step))),
  };
}

/** Whether the state shows that the node's replacement is not finished. */
export function isBeingReplaced({ stage }: NodeStage): boolean {
  return !WITHOUT_REPLACEMENT.some((one) => one === stage);
}

/** An entry that prox-ops has written has no date. It counts as older than those of the engine. */
function createdAt(resource: StateResource | undefined): number {
  return Date.parse(resource?.created ?? '') || 0;
}
