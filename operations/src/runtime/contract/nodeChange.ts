import type { NextVm, StepChange, Role } from './contract.js';
import type { Harm } from './permission.js';
import type { PlannedDisk } from './diskTerms.js';

/** The methods for new settings, from the gentlest on. See `SettingsMethod`. */
export const OF_SETTINGS = ['apply', 'drain', 'reboot', 'restart'] as const;
export type SettingsAction = (typeof OF_SETTINGS)[number];

/** Kubernetes is upgraded in two parts, as `talosctl upgrade-k8s` does it: all API servers first, then the kubelets. */
export type KubernetesPart = 'control plane' | 'kubelet';

/** All that can happen to a node, with what only that method has. The planner chooses it. */
export type Method =
  /** New settings, or another Talos in place. With `keepsRelease`, a later change gives the node a part of its new release. */
  | { action: SettingsAction | 'upgrade'; keepsRelease?: true }
  /** Only Kubernetes is updated, without a reboot. The planner gives a control plane one change for each part. */
  | { action: 'kubernetes'; part?: KubernetesPart }
  /**
   * The VM is deleted, and a new one is created. `roll back` gives it the previous release, and `finish` continues an
   * interrupted replacement. `nextVmId`: only if the new VM gets another id.
   */
  | { action: 'replace' | 'roll back' | 'finish'; nextVmId?: number }
  /** The node joins for the first time. With `losesVm`, the VM that an earlier run has begun for it is replaced. */
  | { action: 'add'; losesVm?: true }
  /** The node leaves the cluster for good. */
  | { action: 'remove' };

export type NodeAction = Method['action'];

/** The node that a method changes, as it is before. */
export interface ChangedNode {
  name: string;
  role: Role;
  /** It has no VM, so every change of it is in place. */
  metal?: true;
  /** Of its present VM, or of its first one. 0 for a node without a VM. */
  vmId: number;
  vm: PresentVm;
  /** The Talos release that it runs. Undefined for a new node. */
  from: string | undefined;
  /** Ask `plannedFate` what happens to it. Absent: it has none. */
  dataDisk?: PlannedDisk;
}

/** What is known about the VM that a node has. Empty for a new node. */
export interface PresentVm {
  /** An adopted VM keeps its name until it is replaced, so this may not be the name of the node. */
  name?: string;
  /** A VM on another host is not deleted. */
  host?: string;
  /** Of its system disk. */
  storage?: string;
  /** Of the node when it last joined, or that of its half-built VM. */
  address?: string;
  /** A new VM would be the clone of another template. */
  hasOldTemplate?: true;
  /**
   * - gone: it no longer exists, and no run has deleted it.
   * - system disk: only that is lost. The rest of the VM is deleted like any other VM.
   * - deleted: an interrupted run has deleted it.
   */
  loss?: 'gone' | 'system disk' | 'deleted';
}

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

/** Whether the node joins the cluster for the first time, or leaves it for good. */
export function changesMembers(change: WithAction): boolean {
  return ['begins', 'ends'].includes(effectsOf(change).service);
}

/** Whether a machine that is kept boots again. */
export function bootsAgain(change: WithAction): boolean {
  return ['reboot', 'power cycle'].includes(effectsOf(change).boot);
}

/** The node is new, and no earlier run has begun a VM for it. A new physical node counts, too. */
export function isUnbuilt({ action, vm }: WithAction & Pick<ChangedNode, 'vm'>): boolean {
  return action === 'add' && vm.name === undefined;
}

/** Its VM no longer exists, or has lost its system disk, and no run has deleted it. */
export function isVmGone({ vm: { loss } }: Pick<ChangedNode, 'vm'>): boolean {
  return loss === 'gone' || loss === 'system disk';
}

/** The id that the VM of the node has after the change. */
export function nextVmIdOf(change: Method & Pick<ChangedNode, 'vmId'>): number {
  return ('nextVmId' in change ? change.nextVmId : undefined) ?? change.vmId;
}

export function partOf(method: Method): KubernetesPart | undefined {
  return method.action === 'kubernetes' ? method.part : undefined;
}

/** Whether a later change gives the node a part of its new release. */
export function keepsRelease(method: Method): boolean {
  return 'keepsRelease' in method && method.keepsRelease === true;
}

/** Whether the node is new, and the VM that an earlier run has begun for it is replaced. */
export function losesBegunVm(method: Method): boolean {
  return method.action === 'add' && method.losesVm === true;
}
