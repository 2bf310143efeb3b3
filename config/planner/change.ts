import {
  OF_SETTINGS,
  type SettingsAction,
  type Method,
  type ChangedNode,
} from '@prox-ops/operations/runtime/contract/nodeChange';
import { named } from '@prox-ops/operations/runtime/words';
import { differencesNeeding, type Difference } from './differences';

/** A change of one node. The planner gets one for each node, with the action that Pulumi would take, and all differences. */
export type PlannerChange = ChangedNode &
  Method & {
    /** The Talos release that it gets. */
    to: string;
    differences: Difference[];
    againstNewVm: ReasonsToKeepVm;
    /** Why a node that could both keep its VM and be replaced gets the one or the other. */
    choice?: string | undefined;
    /** Seconds that it is watched once it is healthy. */
    watch?: number;
  };

export interface ReasonsToKeepVm {
  /** What would be lost with its VM, although no one has accepted that: `usb0`, `the Proxmox snapshot before-upgrade`. */
  wouldLose?: string[];
  /** Its peers in KubeSpan may send the traffic for a new VM to the old one. */
  hasKubeSpan?: true;
  /** An interrupted run has begun to install another Talos on its machine. */
  hasBegunInPlace?: true;
}

/** How a new VM would be worse than the one that the node has. It follows "a new VM". Undefined if it would not be. */
export function drawbackOfNewVm({ wouldLose = [], hasKubeSpan }: ReasonsToKeepVm): string | undefined {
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
