import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import type { TalosCli } from '@prox-ops/operations/clients/talos';
import type { Schematics } from '@prox-ops/operations/preflight/rules/versions/installed';
import type { NodeTarget, ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import { plannedOptions, type VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import type { NodePlan } from '../../../config/plan';
import type { Mapping } from '../../../config/reading/values';
import type { LiveDisk } from './liveDisks';
import type { GuestConfig } from '@prox-ops/operations/clients/proxmox/reads';
import { NODE_READY_TYPE, type StackState } from '../../engine/state/state';
import { appliedConfiguration } from '../machines/compare';
import { appliedVm, inputsOf, isVmUnsure } from '../../engine/vms/appliedVm';
import { propertyWith } from '@prox-ops/operations/vmOptions/optionTable';
import { type VmDifference, vmDifferences } from '@prox-ops/operations/vmOptions/vmDifferences';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import type { IdentityMismatch } from '@prox-ops/operations/deletion/identity';

/** What the last update has given a node. The configuration is a secret. */
export interface RecordedNode {
  node: NodeTarget;
  release: ReleaseTarget;
  taints: unknown;
  vm: Mapping | undefined;
  /** A refresh has overwritten `vm`, and the state of an earlier release has no copy. */
  isVmUnsure?: boolean;
  configuration: string | undefined;
  /** Its data disks, by slot. */
  volumes?: Record<number, string>;
}

/** What Kubernetes, Talos and Proxmox report about a node. What they did not report is undefined. */
export interface ObservedNode {
  isReady?: boolean | undefined;
  talos?: string | undefined;
  kubelet?: string | undefined;
  image?: Schematics[string];
  configuration?: string | undefined;
  /** The configuration for its next boot, if one was written since its last boot. */
  stored?: string | undefined;
  /** null: Proxmox does not list the VM. */
  row?: ProxmoxRow | null | undefined;
  /** With those that wait for the next start of the VM. */
  options?: VmOptions | undefined;
  /** The options with which the VM runs. */
  running?: VmOptions | undefined;
  /** The host of a VM that cannot be read is no longer in the Proxmox cluster. */
  isHostRemoved?: boolean;
  /** Its options as Proxmox has them. */
  config?: GuestConfig | undefined;
  /** What was changed about a VM that is still the node's. */
  mismatches?: IdentityMismatch['is'][];
  /** See `ownerHash`. */
  owner?: string | undefined;
  /** The option smbios1 of a VM that is the node's in all but its UUID. */
  otherUuid?: string;
  /** Describes another guest that has its id. */
  stranger?: string;
  /** What the owner can do if that guest is the node's VM after all. */
  ifOurs?: string;
  /** See `readClones`. */
  clones?: ProxmoxRow[];
  /** Only if its data disks have holders, like `snapshots`. */
  disks?: LiveDisk[];
  snapshots?: string[];
  /** Where its unused disks can go. Only if it has one. */
  spare?: { vmId: number; exists: boolean; freeKey: string; tags?: string[] };
  /** Why Proxmox did not report the VM. */
  vmTrouble?: string;
}

/** The three descriptions of a node that has joined the cluster. */
export interface Sides {
  wanted: NodePlan;
  recorded: RecordedNode;
  live: ObservedNode;
  /** A run has it out of service, so it may be anywhere between the other two. */
  isOut: boolean;
}

export interface Readers {
  talos: Pick<TalosCli, 'extensions' | 'machineConfigurations'>;
  proxmox: Pick<ProxmoxClient, 'vm' | 'runningConfig' | 'writer'>;
  /** A machine that does not answer blocks a plan, so a plan asks twice. */
  retries?: boolean;
  site?: ProxmoxSite | undefined;
  /** The name of the cluster. */
  cluster: string;
  /** See `ownerHash`. */
  owner?: string | undefined;
  /** Undefined if Proxmox does not answer. */
  rows: ProxmoxRow[] | undefined;
  /** The VM ids of all nodes. */
  ownIds: number[];
}

/** Undefined for a node that has never joined. */
export function recordedOf(state: Pick<StackState, 'ofNode' | 'dataVolumes'>, name: string): RecordedNode | undefined {
  const joined = inputsOf(state, name, NODE_READY_TYPE);
  if (!joined) return undefined;
  const { node, release, taints } = joined as Pick<RecordedNode, 'node' | 'release' | 'taints'>;
  const vm = appliedVm(state, name);
  return {
    node,
    release,
    taints,
    vm,
    isVmUnsure: isVmUnsure(state, name),
    configuration: appliedConfiguration(state, name),
    volumes: state.dataVolumes(name),
  };
}

/** The id of the schematic that the machine runs, `none` for an image without one. Undefined if it did not answer. */
export function liveSchematic({ image }: ObservedNode): string | undefined {
  if (!image) return undefined;
  return 'id' in image ? image.id : image.hasNone && 'none';
}

/** The options that a VM has as wanted, but only from its next start on. @param wanted arguments of the provider. */
export function awaitingRestart({ options, running = options }: ObservedNode, wanted: object): VmDifference[] {
  if (!options || !running) return [];
  const undecided = vmDifferences(options, plannedOptions(wanted)).map(({ setting }) => setting);
  return vmDifferences(running, options).filter(
    ({ setting, option }) => !undecided.includes(setting) && propertyWith(option) !== undefined,
  );
}
