/** The methods for new settings, from the gentlest on. See `SettingsMethod`. */
export const OF_SETTINGS = ['apply', 'drain', 'reboot', 'restart'] as const;
export type SettingsAction = (typeof OF_SETTINGS)[number];

/**
 * What the planner has chosen for a node.
 * - replace: delete the VM and create a new one. roll back: the same, with its previous release.
 * - finish: continue an interrupted replacement.
 * - upgrade: install another Talos in place. kubernetes: update only Kubernetes, without a reboot.
 * - add, remove: the node joins or leaves the cluster for good.
 */
export type NodeAction =
  'replace' | 'roll back' | 'finish' | 'upgrade' | 'kubernetes' | 'add' | 'remove' | SettingsAction;

/** Kubernetes is upgraded in two parts, as `talosctl upgrade-k8s` does it: all API servers first, then the kubelets. */
export type KubernetesPart = 'control plane' | 'kubelet';

export interface WithAction {
  action: NodeAction;
}

/** Whether it changes settings, and no release. */
export function changesSettings({ action }: Partial<WithAction>): boolean {
  return OF_SETTINGS.some((method) => method === action);
}

/** Whether the node keeps its VM and its disks. */
export function keepsVm(change: Partial<WithAction>): boolean {
  return changesSettings(change) || change.action === 'upgrade' || change.action === 'kubernetes';
}

/** Whether the VM is deleted, and the node gets a new one. */
export function replacesVm({ action }: WithAction): boolean {
  return action === 'replace' || action === 'roll back';
}

/** Whether a VM is created for the node. */
export function getsNewVm(change: WithAction): boolean {
  return !keepsVm(change) && change.action !== 'remove';
}

/** Nothing in the cluster blocks settings that need no drain: they may be the cure. */
export function waitsForCluster({ action }: Partial<WithAction>): boolean {
  return action !== 'apply';
}

/** Whether the change evicts the node's pods. Otherwise its machine keeps running, with all pods and replicas. */
export function isDrained({ action }: WithAction): boolean {
  return action !== 'kubernetes' && action !== 'apply';
}

/** Whether a node of the cluster goes out of service. */
export function leavesService(change: WithAction): boolean {
  return isDrained(change) && change.action !== 'add';
}

/** The node is new, and no earlier run has begun a VM for it. A new physical node counts, too. */
export function isUnbuilt({ action, vmName }: WithAction & { vmName?: string }): boolean {
  return action === 'add' && vmName === undefined;
}
