import type { KubernetesPart } from '@prox-ops/operations/cluster/kubernetesParts';
import { needing, type Difference } from './differences';

/** The methods for new settings, from the gentlest on. See `SettingsMethod`. */
export const OF_SETTINGS = ['apply', 'drain', 'reboot', 'restart'] as const;

/** A change of one node. The planner gets one for each node, with the action that Pulumi would take, and all differences. */
export interface NodeChange {
  name: string;
  role: 'controlplane' | 'worker';
  /** It has no VM, so every change of it is in place. */
  metal?: true;
  /** Talos releases. `from` is undefined for a new node. */
  from: string | undefined;
  to: string;
  /**
   * - replace: delete the VM and create a new one. roll back: the same, with its previous release.
   * - finish: continue an interrupted replacement.
   * - upgrade: install another Talos in place. kubernetes: update only Kubernetes, without a reboot.
   * - add, remove: the node joins or leaves the cluster for good.
   */
  action:
    'replace' | 'roll back' | 'finish' | 'upgrade' | 'kubernetes' | 'add' | 'remove' | (typeof OF_SETTINGS)[number];
  differences: Difference[];
  /** Why a node that could both keep its VM and be replaced gets the one or the other. */
  choice?: string | undefined;
  /** The part of Kubernetes to update in place. A control plane has one change for each part. */
  part?: KubernetesPart;
  /** A later change gives it a part of its new release. */
  keepsRelease?: true;
  /** Seconds that it is watched once it is healthy. */
  watch?: number;
}

/** The gentlest method that changes all of these settings. */
export function settingsAction(differences: Difference[]): (typeof OF_SETTINGS)[number] {
  return OF_SETTINGS.findLast((method) => needing(differences, method).length > 0) ?? 'apply';
}

/** Whether it changes settings, and no release. */
export function changesSettings({ action }: Pick<NodeChange, 'action'>): boolean {
  return OF_SETTINGS.some((method) => method === action);
}

/** Whether the node keeps its VM and its disks. */
export function keepsVm(node: Pick<NodeChange, 'action'>): boolean {
  return changesSettings(node) || node.action === 'upgrade' || node.action === 'kubernetes';
}

/** Whether the change evicts the node's pods. */
export function isDrained({ action }: Pick<NodeChange, 'action'>): boolean {
  return action !== 'kubernetes' && action !== 'apply';
}
