import type { NextVm, StepChange } from './contract.js';
import type { Harm } from './permission.js';

/** The methods for new settings, from the gentlest on. See `SettingsMethod`. */
export const OF_SETTINGS = ['apply', 'drain', 'reboot', 'restart'] as const;
export type SettingsAction = (typeof OF_SETTINGS)[number];

/**
 * The method that the planner has chosen for a node.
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

/** What a method does to a node. */
export interface Effects {
  /** A VM that is kept also keeps all its disks, and its etcd member. */
  vm: 'kept' | 'replaced' | 'created' | 'deleted';
  /** While the service continues, the node keeps its pods and replicas. */
  service: 'continues' | 'interrupted' | 'begins' | 'ends';
  /** For a power cycle, Proxmox stops and starts the VM. */
  boot: 'none' | 'reboot' | 'power cycle' | 'first';
  /** The permission that it needs. */
  harm: Exclude<Harm, 'nothing'>;
  /** The permission that its rollback needs, if that is more. */
  inRollback?: Harm;
}

const EFFECTS: Record<NodeAction, Effects> = {
  apply: { vm: 'kept', service: 'continues', boot: 'none', harm: 'configure' },
  kubernetes: { vm: 'kept', service: 'continues', boot: 'none', harm: 'configure' },
  // The machine may have booted with the settings that are reverted.
  drain: { vm: 'kept', service: 'interrupted', boot: 'none', harm: 'drain', inRollback: 'stop' },
  reboot: { vm: 'kept', service: 'interrupted', boot: 'reboot', harm: 'stop' },
  upgrade: { vm: 'kept', service: 'interrupted', boot: 'reboot', harm: 'stop' },
  restart: { vm: 'kept', service: 'interrupted', boot: 'power cycle', harm: 'stop' },
  add: { vm: 'created', service: 'begins', boot: 'first', harm: 'stop' },
  finish: { vm: 'created', service: 'interrupted', boot: 'first', harm: 'stop', inRollback: 'delete' },
  replace: { vm: 'replaced', service: 'interrupted', boot: 'first', harm: 'delete' },
  'roll back': { vm: 'replaced', service: 'interrupted', boot: 'first', harm: 'delete' },
  remove: { vm: 'deleted', service: 'ends', boot: 'none', harm: 'delete' },
};

export function effectsOf({ action }: WithAction): Effects {
  return EFFECTS[action];
}

export function nextVmOf(change: StepChange): NextVm | undefined {
  return change.action === 'replace' ? change.next : undefined;
}

/** Whether it changes settings, and no release. */
export function changesSettings({ action }: Partial<WithAction>): boolean {
  return OF_SETTINGS.some((method) => method === action);
}

/** Whether the VM is deleted, and the node gets a new one. */
export function replacesVm(change: WithAction): boolean {
  return effectsOf(change).vm === 'replaced';
}

/** Whether the present VM is deleted, with or without a next one. */
export function deletesVm(change: WithAction): boolean {
  return replacesVm(change) || effectsOf(change).vm === 'deleted';
}

/** Whether a VM is created for the node. */
export function getsNewVm(change: WithAction): boolean {
  return replacesVm(change) || effectsOf(change).vm === 'created';
}

/** Nothing in the cluster blocks settings that need no drain: they may be the cure. */
export function waitsForCluster({ action }: Partial<WithAction>): boolean {
  return action !== 'apply';
}

/** Whether the change evicts the node's pods. Otherwise its machine keeps running, with all pods and replicas. */
export function isDrained(change: WithAction): boolean {
  return effectsOf(change).service !== 'continues';
}

/** Whether a node of the cluster goes out of service. */
export function leavesService(change: WithAction): boolean {
  return isDrained(change) && effectsOf(change).service !== 'begins';
}

/** The node is new, and no earlier run has begun a VM for it. A new physical node counts, too. */
export function isUnbuilt({ action, vmName }: WithAction & { vmName?: string }): boolean {
  return action === 'add' && vmName === undefined;
}
