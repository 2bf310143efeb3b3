import {
  type KubernetesPart,
  OF_SETTINGS,
  type NodeAction,
  type SettingsAction,
} from '@prox-ops/operations/runtime/contract/nodeChange';
import { named } from '@prox-ops/operations/runtime/words';
import { differencesNeeding, type Difference } from './differences';

/** A change of one node. The planner gets one for each node, with the action that Pulumi would take, and all differences. */
export interface PlannerChange {
  name: string;
  role: 'controlplane' | 'worker';
  /** It has no VM, so every change of it is in place. */
  metal?: true;
  /** Talos releases. `from` is undefined for a new node. */
  from: string | undefined;
  to: string;
  action: NodeAction;
  differences: Difference[];
  /** It is added, but the VM that an earlier run has begun for it is replaced. */
  losesVm?: true;
  /** Its VM no longer exists, or has lost its system disk, and no run has deleted it. */
  isVmGone?: true;
  /** With `isVmGone`: the rest of its VM exists, and is deleted like any other VM. */
  lacksSystemDisk?: true;
  /** An interrupted run has deleted its VM, and the state does not know that yet. */
  isVmDeleted?: true;
  /** What would be lost with its VM, although no one has accepted that: `usb0`, `the Proxmox snapshot before-upgrade`. */
  wouldLose?: string[];
  /** An interrupted run has begun to install another Talos on its machine. */
  hasBegunInPlace?: true;
  /** Its peers in KubeSpan may send the traffic for a new VM to the old one. */
  hasKubeSpan?: true;
  /** Why a node that could both keep its VM and be replaced gets the one or the other. */
  choice?: string | undefined;
  /** The part of Kubernetes to update in place. A control plane has one change for each part. */
  part?: KubernetesPart;
  /** A later change gives it a part of its new release. */
  keepsRelease?: true;
  /** Seconds that it is watched once it is healthy. */
  watch?: number;
}

/** How a new VM would be worse than the one that the node has. It follows "a new VM". Undefined if it would not be. */
export function drawbackOfNewVm({
  wouldLose = [],
  hasKubeSpan,
}: Pick<PlannerChange, 'wouldLose' | 'hasKubeSpan'>): string | undefined {
  const drawbacks = [
    ...(wouldLose.length > 0 ? [`would lose ${named(wouldLose)}`] : []),
    ...(hasKubeSpan ? ['may be cut off from KubeSpan for up to 30 minutes'] : []),
  ];
  return drawbacks.join(', and ') || undefined;
}

/** The gentlest method that changes all of these settings. */
export function settingsAction(differences: Difference[]): SettingsAction {
  return OF_SETTINGS.findLast((method) => differencesNeeding(differences, method).length > 0) ?? 'apply';
}
