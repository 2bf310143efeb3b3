import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { LIFECYCLE, lifecycleType, type LifecycleStep } from '@prox-ops/operations/runtime/contract/table';
import { AWAITS_DISK } from '@prox-ops/operations/vm/diskCopy';
import type { Stack } from '@pulumi/pulumi/automation';
import { vmAddress } from '../../engine/vms/doomed';
import {
  DATA_DISK_TYPE,
  HEALTH_GATE_TYPE,
  IDENTITY_TYPE,
  NODE_READY_TYPE,
  readState,
  VM_TYPE,
} from '../../engine/state/state';
import type { StackState, StateResource } from '../../engine/state/state';

/** How far the replacement of a node has come, from one reading of the state. Read it again after an update of the node. */
export interface NodeProgress {
  name: string;
  state: StackState;
  resources: StateResource[];
  /** The entry of its VM, which stays in the state after a replacement has deleted the VM. */
  vm: StateResource | undefined;
  /** Its NodeReady, which has the node and the release of the last join. */
  ready: StateResource | undefined;
  identity: NodeTarget | undefined;
  /** An update has deleted one of its resources, and none has recreated it. */
  isHalfReplaced: boolean;
  /** The steps among those resources. The engine does not run their leave again. */
  leftSteps: LifecycleStep[];
  hasVm: boolean;
  /** It has its VM, but not the first step of its replacement or removal. That is also so before its first join. */
  isLeaving: boolean;
  /** Its VM may be gone at any moment. */
  isPastLastCheck: boolean;
  /** Its VM was created after its last join. Apart from that, it looks like a VM that is about to be deleted. */
  hasUnjoinedVm: boolean;
  /** It is past its last check, but still has the VM with which it last joined. */
  hasOldVm: boolean;
  /** The node as it last passed the health checks, if it still has that VM. No update is needed to return it to service. */
  unchanged: NodeTarget | undefined;
  /** The creation of its VM has succeeded, with its start. */
  wasStarted: boolean;
  /** Only its replacement can let that VM join: it is not where the node last joined, or still lacks its own system disk. */
  mustBeFinished: boolean;
}

export async function readProgress(stack: Stack, name: string): Promise<NodeProgress> {
  return progressIn(await readState(stack), name);
}

export function progressIn(state: StackState, name: string): NodeProgress {
  const resources = state.ofNode(name);
  const types = [VM_TYPE, NODE_READY_TYPE, HEALTH_GATE_TYPE, IDENTITY_TYPE];
  const [vm, ready, gate, identity] = types.map((wanted) => resources.find(({ type }) => type === wanted));
  const deleted = resources.filter(({ pendingReplacement }) => pendingReplacement).map(({ type }) => type);
  const hasVm = state.hasVm(name);
  const isPastLastCheck = deleted.includes(NODE_READY_TYPE);
  const createdAt = (resource?: StateResource): number => Date.parse(resource?.created ?? '') || 0;
  const hasUnjoinedVm = hasVm && isPastLastCheck && createdAt(vm) > createdAt(ready);
  const awaitsDisk = [vm?.inputs.tags].flat().includes(AWAITS_DISK);
  return {
    ...{ name, state, resources, vm, ready, hasVm, isPastLastCheck, hasUnjoinedVm },
    identity: identity?.inputs.node as NodeTarget | undefined,
    hasOldVm: hasVm && vm !== undefined && isPastLastCheck && !hasUnjoinedVm,
    unchanged:
      hasVm && gate && createdAt(vm) <= createdAt(gate) && !hasUnjoinedVm && !deleted.includes(DATA_DISK_TYPE)
        ? (ready?.inputs.node as NodeTarget | undefined)
        : undefined,
    isHalfReplaced: deleted.length > 0,
    leftSteps: LIFECYCLE.map(({ step }) => step).filter((step) => deleted.includes(lifecycleType(step))),
    isLeaving: hasVm && (gate === undefined || gate.pendingReplacement === true),
    wasStarted: hasVm && !awaitsDisk && !state.failedVms().some(({ urn }) => urn === vm?.urn),
    mustBeFinished:
      hasUnjoinedVm && (awaitsDisk || isElsewhere(vm?.inputs, ready?.inputs.node as NodeTarget | undefined)),
  };
}

function isElsewhere(vm: StateResource['inputs'] | undefined, joined: NodeTarget | undefined): boolean {
  if (!vm || !joined) return false;
  const { vmId, host, address } = joined;
  return vm.vmId !== vmId || vm.nodeName !== host || (vmAddress(vm) ?? address) !== address;
}
