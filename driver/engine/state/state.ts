import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import { FIRST_CNI } from '@prox-ops/operations/addOns/firstRelease';
import { type IdentityInputs, UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import type { NodeTarget, ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import { GUARD, lifecycleType, STEP, typeToken } from '@prox-ops/operations/runtime/contract/table';
import type { Deployment } from '@pulumi/pulumi/automation';
import { plain, type StateEntry, withKnownDependencies } from './deployment';
import { type ReadableStack } from './directRead';
import { nodeOfResource, siblingUrn, splitUrn } from '../../run/urn';
import { ExitCode } from '../../run/exit';
import { migrateState } from '@prox-ops/operations/migrations/state';
import { unreadableState } from './unreadableState';
import { backendPorts } from '../access/ports';
import { metalIn } from '../pulumi/changes';
import { isUsersEntry, withUsersEntries } from './usersEntries';
import { recordedCustody } from '@prox-ops/operations/dataDisk/custody';
import type { CustodyKind } from '@prox-ops/operations/runtime/contract/diskTerms';

export const VM_TYPE = 'proxmoxve:index/vmLegacy:VmLegacy';
export const CONFIGURATION_TYPE = 'talos:machine/configurationApply:ConfigurationApply';
/** The last step before the VM is deleted, and the first after it is created. */
export const NODE_READY_TYPE = lifecycleType(STEP.NodeReady);
/** The first step of a replacement, and the last one. */
export const HEALTH_GATE_TYPE = lifecycleType(STEP.HealthGate);
export const IDENTITY_TYPE = 'pulumi-nodejs:dynamic/prox-ops:NodeIdentity';
export const DATA_DISK_TYPE = 'pulumi-nodejs:dynamic/prox-ops:DataDisk';
export const DATA_DISK_SIZE_TYPE = 'pulumi-nodejs:dynamic/prox-ops:DataDiskSize';
export const GUARD_TYPE = typeToken(GUARD.resource);
export const SCHEMATIC_TYPE = 'talos:imageFactory/schematic:Schematic';
export const IMAGE_TYPE = 'proxmoxve:download/file:File';
export const RELEASE_TYPE = 'kubernetes:helm.sh/v3:Release';
export const BOOTSTRAP_TYPE = 'talos:machine/bootstrap:Bootstrap';

/** A resource in the state. Never print it: the Automation API exports secrets in plain text. */
export interface StateResource {
  urn: string;
  type: string;
  /** The provider's id. */
  id?: string;
  parent?: string;
  /** The old resource was deleted, and the new one is not created yet. */
  pendingReplacement?: boolean;
  /** Errors of its create or last update. The engine keeps such a resource, and updates it in place the next time. */
  initErrors?: string[];
  /** When the engine created it, also as a replacement. Absent in entries that prox-ops has written. */
  created?: string;
  inputs: Record<string, unknown>;
}

export interface PendingOperation {
  type: string;
  resource: { urn: string; type: string; parent?: string; inputs?: Record<string, unknown> };
}

type RawResource = Omit<StateResource, 'inputs'> & { inputs?: object; outputs?: object };

interface RawDeployment {
  resources?: RawResource[];
  pending_operations?: PendingOperation[];
}

/** The cluster's part of the stack's state. Only `wholeStack` and `withoutPending` have the resources of the user. */
export class StackState {
  private readonly exported: { version: number; deployment: RawDeployment };
  /** A plan asks for each node many times. Without this index, its time would grow with the square of the cluster's size. */
  private byNode: Map<string, RawResource[]> | undefined;
  private ofCluster: RawResource[] | undefined;

  /** @throws NewerFormat */
  constructor(written: { version: number; deployment: RawDeployment }) {
    this.exported = migrateState(written).state;
  }

  resources(): StateResource[] {
    return this.entries().map(withInputs);
  }

  /** Every resource of a node, with its component. */
  ofNode(node: string): StateResource[] {
    this.byNode ??= Map.groupBy(this.entries(), ({ urn, parent }) => nodeOfResource(urn, parent) ?? '');
    return (this.byNode.get(node) ?? []).map(withInputs);
  }

  private entries(): RawResource[] {
    return (this.ofCluster ??= this.wholeStack().filter((entry) => !isUsersEntry(entry)));
  }

  /** With the resources of the user. Their types may be those of the cluster's resources. */
  wholeStack(): StateEntry[] {
    return (this.exported.deployment.resources ?? []) as StateEntry[];
  }

  /** Addresses of the control planes in the cluster. */
  controlPlanes(): string[] {
    const nodes = this.resources().filter(({ type }) => type === IDENTITY_TYPE);
    const targets = nodes.map(({ inputs }) => inputs.node as { role?: string; address?: string } | undefined);
    return targets.flatMap((node) => (node?.role === 'controlplane' && node.address ? [node.address] : []));
  }

  /** The nodes that have got a machine configuration, as they last joined. */
  builtNodes(): NodeTarget[] {
    const targets = (type: string): NodeTarget[] =>
      this.resources().flatMap((one) => (one.type === type ? ((one.inputs.node as NodeTarget | undefined) ?? []) : []));
    const isConfigured = ({ name }: NodeTarget): boolean =>
      this.ofNode(name).some(({ type }) => type === CONFIGURATION_TYPE);
    // The identity has a new address before the machine does.
    const all = [...targets(IDENTITY_TYPE).filter(isConfigured), ...targets(NODE_READY_TYPE)];
    return [...new Map(all.map((node) => [node.name, node])).values()];
  }

  /** Addresses of the control planes that may be in etcd, by name. */
  members(): Record<string, string> {
    const controlPlanes = this.builtNodes().filter(({ role }) => role === 'controlplane');
    return Object.fromEntries(controlPlanes.map(({ name, address }) => [name, address]));
  }

  /** Nodes that have joined the cluster and were not deleted. */
  joinedNodes(): NodeTarget[] {
    return this.existing(NODE_READY_TYPE).map(({ inputs }) => inputs.node as NodeTarget);
  }

  /** The nodes whose VM was migrated, as they last joined: `host` has the VM, and `home` was in the stack file. */
  migratedNodes(): NodeTarget[] {
    const ready = this.resources().filter(({ type }) => type === NODE_READY_TYPE);
    const nodes = ready.map(({ inputs }) => inputs.node as NodeTarget | undefined);
    // After a failed join, the node has a new VM on the host of the stack file.
    const isThere = ({ name, host }: NodeTarget): boolean =>
      this.ofNode(name).some((one) => one.type === VM_TYPE && !one.pendingReplacement && hostOf(one) === host);
    return nodes.filter((node): node is NodeTarget => node?.home !== undefined && isThere(node));
  }

  /** The releases on which a node was in service before a run gave it another one, the latest last. */
  formerReleases(node: string): ReleaseTarget[] {
    const identity = this.ofNode(node).find(({ type }) => type === IDENTITY_TYPE) as RawResource | undefined;
    return (identity?.outputs as Partial<IdentityInputs> | undefined)?.formerReleases ?? [];
  }

  /** The release with which a node last joined. */
  releaseOf(node: string): ReleaseTarget | undefined {
    return this.ofNode(node).find(({ type }) => type === HEALTH_GATE_TYPE)?.inputs.release as ReleaseTarget | undefined;
  }

  /** Nodes with a resource that was deleted and not yet recreated. */
  halfReplacedNodes(): string[] {
    const deleted = this.resources().filter((resource) => resource.pendingReplacement === true);
    const names = deleted.map((resource) => nodeOfResource(resource.urn, resource.parent));
    return [...new Set(names.filter((name) => name !== undefined))];
  }

  /** Whether a run has begun to add or replace the node, and has not finished. */
  isUnfinished(node: string): boolean {
    const own = this.ofNode(node);
    return own.some(({ pendingReplacement }) => pendingReplacement) || (own.length > 0 && !this.releaseOf(node));
  }

  /** False after a replacement has deleted the node's VM. A machine without a VM always counts as there. */
  hasVm(node: string): boolean {
    return this.ofNode(node).some(
      ({ type, inputs, pendingReplacement }) => (type === VM_TYPE && pendingReplacement !== true) || metalIn(inputs),
    );
  }

  /**
   * Who has the node's data disk, as far as the state knows.
   * @param record the node as one of its resources has it. Default: as it last joined.
   */
  custodyOf(node: string, record?: NodeTarget): CustodyKind {
    const inputsOf = (wanted: string) => this.ofNode(node).find(({ type }) => type === wanted)?.inputs;
    const joined = inputsOf(NODE_READY_TYPE)?.node as NodeTarget | undefined;
    const stored = recordedCustody(record ?? joined ?? {});
    if (stored !== 'none' || !attachesDataDisk(inputsOf(VM_TYPE), joined)) return stored;
    return Object.keys(this.dataVolumes(node)).length > 0 ? 'promised' : 'ownedByVm';
  }

  /** The volumes of the node's data disks, by slot. */
  dataVolumes(node: string): Record<number, string> {
    const disks = this.ofNode(node).filter(({ type }) => type === DATA_DISK_TYPE) as RawResource[];
    const known = disks.map(({ outputs = {} }) => plain(outputs) as { order?: { slot?: number }; volume?: string });
    return Object.fromEntries(known.flatMap(({ order, volume }) => (volume ? [[order?.slot ?? 1, volume]] : [])));
  }

  /** Outputs of the program. Never print them. */
  outputs(): Record<string, unknown> {
    const stack = this.entries().find(({ type }) => type === 'pulumi:pulumi:Stack');
    const outputs = plain(stack?.outputs ?? {}) as Record<string, unknown>;
    // The engine stores a placeholder for what a targeted update does not know, like the kubeconfig before a restore.
    return Object.fromEntries(Object.entries(outputs).filter(([, value]) => value !== UNKNOWN));
  }

  /** Whether the cluster's credentials are among the outputs. An update that fails leaves outputs without a value. */
  hasCredentials(): boolean {
    const outputs = this.outputs();
    return CREDENTIALS.every((name) => typeof outputs[name] === 'string');
  }

  pendingOperations(): PendingOperation[] {
    return (this.exported.deployment.pending_operations ?? []).filter(({ resource }) => !isUsersEntry(resource));
  }

  /** Whether etcd was bootstrapped. Before that, the nodes are not a cluster. */
  isBootstrapped(): boolean {
    return this.resources().some(({ type }) => type === BOOTSTRAP_TYPE);
  }

  /** Whether a node has ever joined. Until then, the first build is not over, and etcd may never have started. */
  isBuilt(): boolean {
    return this.isBootstrapped() && this.entries().some(({ type }) => type === NODE_READY_TYPE);
  }

  /** False for a resource that was deleted and not yet recreated. */
  exists(urn: string): boolean {
    return this.entries().some((resource) => resource.urn === urn && resource.pendingReplacement !== true);
  }

  /** VMs whose create or last update failed. */
  failedVms(): StateResource[] {
    return this.existing(VM_TYPE).filter(({ initErrors = [] }) => initErrors.length > 0);
  }

  /**
   * VMs of nodes without `NodeReady`, which is deleted just before the VM. So the VM may have been deleted without
   * the state knowing.
   */
  unguardedVms(): StateResource[] {
    const guarded = new Set(this.existing(NODE_READY_TYPE).map(({ urn, parent }) => nodeOfResource(urn, parent)));
    return this.existing(VM_TYPE).filter(({ urn, parent }) => {
      const node = nodeOfResource(urn, parent);
      return node !== undefined && !guarded.has(node);
    });
  }

  /** VMs that belong to no node. */
  templates(): StateResource[] {
    return this.existing(VM_TYPE).filter(({ urn, parent }) => nodeOfResource(urn, parent) === undefined);
  }

  /** The resources of this type that were not deleted. */
  private existing(type: string): StateResource[] {
    return this.resources().filter((resource) => resource.type === type && this.exists(resource.urn));
  }

  /** Records that a resource was deleted, and with a VM its guard. The next update creates it again. */
  markDeleted(urn: string): void {
    for (const resource of this.entries())
      if (resource.urn === urn || resource.urn === guardOf(urn)) resource.pendingReplacement = true;
  }

  /** Reverts `markDeleted` for all resources of a node. Its identity may describe the next VM, and gets the old one back. */
  markReturned(node: NodeTarget): void {
    for (const entry of this.entries().filter(({ urn, parent }) => nodeOfResource(urn, parent) === node.name)) {
      delete entry.pendingReplacement;
      if (entry.type === IDENTITY_TYPE)
        Object.assign(entry, { inputs: { ...entry.inputs, node }, outputs: { ...entry.outputs, node } });
    }
  }

  /** Proxmox hosts of its VMs, templates and images. */
  hosts(): string[] {
    return [...new Set(this.resources().flatMap((resource) => hostOf(resource) ?? []))];
  }

  /**
   * Removes what was on these hosts, except VMs that still exist. If no other host is left, another Proxmox has answered, and
   * nothing is removed. @returns the removed resources.
   */
  forgetHosts(hosts: readonly string[], vmIds: readonly number[]): StateResource[] {
    if (this.hosts().every((host) => hosts.includes(host))) return [];
    const gone = this.resources().filter((resource) => {
      const host = hostOf(resource);
      return host !== undefined && hosts.includes(host) && !vmIds.includes(Number(resource.inputs.vmId));
    });
    this.forget(gone);
    return gone;
  }

  /** Removes a Cilium or a chart of `bootstrap` whose installation failed: the engine would repeat it with its old values. */
  forgetFailedCni(): boolean {
    const failed = this.resources().filter(
      ({ urn, type, inputs, initErrors = [] }) =>
        type === RELEASE_TYPE &&
        (inputs.name === FIRST_CNI.name || urn.includes('$prox-ops:addons:Bootstrap$')) &&
        initErrors.length > 0,
    );
    this.forget(failed);
    return failed.length > 0;
  }

  private forget(gone: StateResource[]): void {
    if (gone.length === 0) return;
    const left = this.entries().filter(({ urn }) => !gone.some((one) => one.urn === urn));
    this.replaceEntries(left as StateEntry[]);
  }

  /** Gives the cluster these resources. It forgets dependencies on any other. */
  replaceEntries(resources: StateEntry[]): void {
    this.exported.deployment.resources = withUsersEntries(withKnownDependencies(resources), this.wholeStack());
    this.byNode = this.ofCluster = undefined;
  }

  /** Records that the VM is a clone of that template. After an in-place upgrade it is the same as one. */
  markCloneOf(urn: string, template: number): void {
    const resource = this.entries().find((candidate) => candidate.urn === urn);
    for (const properties of [resource?.inputs, resource?.outputs] as { clone?: { vmId?: number } }[])
      if (properties?.clone) properties.clone.vmId = template;
  }

  /** The state without pending operations. */
  withoutPending(): { version: number; deployment: RawDeployment } {
    const deployment = { ...this.exported.deployment };
    delete deployment.pending_operations;
    return { ...this.exported, deployment };
  }
}

/** The URN of the resource that guards this VM. */
export function guardOf(urn: string): string {
  return siblingUrn(urn, GUARD_TYPE, splitUrn(urn).name + GUARD.suffix);
}

/** Keeps the VMs that Proxmox has migrated on their hosts. */
export function migrationsIn(state: Pick<StackState, 'migratedNodes'>): Pick<RunContext, 'nodes'> {
  const hosts = state
    .migratedNodes()
    .map(({ name, host, home = host }) => [name, { found: { migrated: { host, home } } }] as const);
  return hosts.length > 0 ? { nodes: Object.fromEntries(hosts) } : {};
}

function withInputs(resource: RawResource): StateResource {
  return { ...resource, inputs: (resource.inputs ?? {}) as Record<string, unknown> };
}

function hostOf({ type, inputs }: StateResource): string | undefined {
  return type.startsWith('proxmoxve:') && typeof inputs.nodeName === 'string' ? inputs.nodeName : undefined;
}

/** A read may start the CLI, so reads at the same time share one. */
const reading = new WeakMap<ReadableStack, Promise<Deployment>>();

function exported(stack: ReadableStack): Promise<Deployment> {
  const known = reading.get(stack);
  if (known) return known;
  const read = backendPorts(stack)
    .stateWithoutCli(stack)
    .then((found) => found ?? stack.exportStack())
    .finally(() => reading.delete(stack));
  reading.set(stack, read);
  return read;
}

const revisions = new WeakMap<ReadableStack, number>();

/** Changes whenever this process may have changed the state, or has waited for another one that may have. */
export function stateRevision(stack: ReadableStack): number {
  return revisions.get(stack) ?? 0;
}

/** Awaits what may change the state. No read that has begun before its end is used afterwards, also if it fails. */
export function outdatingReads<T>(stack: ReadableStack, change: Promise<T>): Promise<T> {
  return change.finally(() => {
    revisions.set(stack, stateRevision(stack) + 1);
    reading.delete(stack);
  });
}

/** Outputs of the program that hold credentials. */
export const CREDENTIALS = ['kubeconfig', 'talosconfig'];

/** The program's outputs when the state was last read, if the cluster's credentials were among them. */
export const lastOutputs = new WeakMap<ReadableStack, Record<string, unknown>>();

/** Only to read: callers may share it. @param exitCode of the CommandError when the state cannot be read. */
export async function readState(stack: ReadableStack, exitCode: ExitCode = ExitCode.error): Promise<StackState> {
  try {
    const state = new StackState(await exported(stack));
    if (state.hasCredentials()) lastOutputs.set(stack, state.outputs());
    return state;
  } catch (error) {
    throw unreadableState(stack.name, error, exitCode);
  }
}

/** @param vm the inputs of the node's VM. */
export function attachesDataDisk(vm: Record<string, unknown> | undefined, node: Partial<NodeTarget> = {}): boolean {
  const keys = (node.dataSlots ?? [1]).map((slot) => keyOf({ slot }));
  const disks = (vm?.['disks'] ?? []) as { interface?: string }[];
  return disks.some((disk) => keys.includes(disk.interface ?? ''));
}
