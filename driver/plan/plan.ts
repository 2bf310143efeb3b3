import type { KubernetesPart } from '@prox-ops/operations/cluster/kubernetesParts';
import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import type { NodeTarget, ReleaseTarget } from '@prox-ops/operations/runtime/contract';
import type { RunContext } from '@prox-ops/operations/runtime/runContext';
import type { SettingsMethod } from '@prox-ops/operations/methods/settings/settingsChange';
import type { SettingChange } from '@prox-ops/operations/methods/settings/differences';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import type { Stack } from '@pulumi/pulumi/automation';
import semver from 'semver';
import { counted, named } from '@prox-ops/operations/runtime/words';
import type { NoDisk } from '../../config/images';
import { describeMachine, describesSecureBoot, readDescription, replacementOrder } from '../../config/plan';
import { valueAt } from '../../config/reading/values';
import { isControlPlane, talosOf, ChangeSet, isTouched, metalIn, type Change } from '../engine/changes';
import { FindingCollector, type PolicyMessage } from '../engine/policyFindings';
import { preview } from '../engine/engine';
import { Blocked, type CommandError } from '../run/exit';
import { groupedBy } from '../run/format';
import { isKnown } from './planDigest';
import { refuseRenamedNodes } from './renamedNodes';
import { propertyOf, vmChangeOf } from './vmChange';
import { STEP_TYPES } from '../run/phases';
import { isUsersResource } from '../run/urn';
import { DATA_DISK_TYPE, NODE_READY_TYPE, HEALTH_GATE_TYPE, IDENTITY_TYPE, readState, VM_TYPE } from '../engine/state';
import { stackConfig } from '../stack/stackFile';

/** What changes on a node apart from its release, if it keeps its VM. */
export interface PlannedSettings {
  method: SettingsMethod;
  /** Settings of its machine configuration, see `riskyChanges`. */
  configuration: SettingChange[];
  /** Properties of its VM. */
  vm: string[];
  /** One of its disks gets larger. */
  grows: boolean;
  why: string[];
}

/** A planned change of one node. */
export interface PlannedNode {
  name: string;
  role: 'controlplane' | 'worker';
  /** It has no VM, and `vmId` is 0. `withStrategy` turns its replacement into changes in place. */
  metal?: true;
  vmId: number;
  /** Name of the current VM in the state. */
  vmName?: string;
  /** Proxmox host of the current VM when the node last joined. */
  vmHost?: string;
  /** Address of the node when it last joined. */
  vmAddress?: string;
  /** The next VM gets the same data disk, with everything on it. */
  keepsDataDisk?: true;
  /** Talos releases. `from` is undefined for a new node. */
  from: string | undefined;
  to: string;
  /**
   * - replace: delete the VM and create a new one.
   * - upgrade: install another Talos in place. The VM stays.
   * - kubernetes: update only Kubernetes in place. The machine does not reboot.
   * - apply, drain, reboot, restart: give it new settings, see `SettingsMethod`.
   * - roll back: replace the node by one of its previous release.
   * - finish: continue an interrupted replacement.
   * - add, remove: the node joins or leaves the cluster for good.
   */
  action: 'replace' | 'upgrade' | 'roll back' | 'finish' | 'add' | 'remove' | 'kubernetes' | SettingsMethod;
  /** The Kubernetes version changes. `alone`: Talos does not, and nothing else needs a new VM. */
  kubernetes?: { from: string; to: string; alone: boolean };
  /** The part of Kubernetes to update in place. A control plane is in the plan twice, once for each part. */
  part?: KubernetesPart;
  /** Changes that need a replacement. Empty: the node can keep its VM. */
  needsReplacement: string[];
  /** Why it cannot get a new VM. */
  noDisk?: NoDisk;
  /** Its Talos release and schematic stay. */
  sameImage?: true;
  /** A new VM would be the clone of another template. */
  newTemplate?: true;
  /** What changes apart from its release. Known only if it may keep its VM. */
  settings?: PlannedSettings;
  /** A later entry of the plan gives it a part of its new release. */
  keepsRelease?: true;
  /** Seconds that it is watched once it is healthy. */
  watch?: number;
  /** Describes the differences from the stack file. */
  why: string[];
  /**
   * Every resource of the node. Always target all of them: otherwise the engine recreates the others with old inputs.
   */
  urns: string[];
  /** URN of its VM, which the user wants to replace even if nothing differs. */
  forced?: string;
  /** The preview knew every property of the new VM, so the policies have checked all of them. */
  known: boolean;
}

export interface RollPlan {
  /** Control planes first, in a stable order. */
  nodes: PlannedNode[];
  /** Templates, images and other shared resources that must exist before the first replacement. */
  prepare: Change[];
  /** Changes that replace no node, and clean-up. One update applies them when no node is left to replace. */
  inPlace: Change[];
  /** Changes that no method can make. */
  refused?: Finding[];
  /** Half-made VMs of a killed run. The rollout removes them first. */
  removed?: string[];
  /** Nodes whose change of settings was interrupted. The rollout takes that back first. */
  takenBack?: string[];
  /** Updates of kube-proxy, flannel and CoreDNS. Known only when no node is left to change. */
  components?: string[];
  /** Every resource of the preview, for the change policies. */
  changes?: Change[];
}

/**
 * Plans a rollout from a preview: a node needs a replacement when the engine would replace it. No other record exists,
 * so an interrupted rollout continues with the nodes that are left. Changes nothing.
 * @param forced URNs of VMs to replace even if nothing differs.
 */
export async function planRoll(
  stack: Stack,
  run: RunContext = {},
  policyPacks: string[] = [],
  forced: string[] = [],
): Promise<RollPlan> {
  refuseRenamedNodes(await stackConfig(stack), await readState(stack));
  const changes = new ChangeSet();
  const policies = new FindingCollector();
  try {
    await preview(stack, {
      policyPacks,
      ...(forced.length > 0 && { replace: forced }),
      // Allows a preview that replaces several nodes. An update must never do that.
      run: { ...run, planOnly: true },
      onEvent: (event) => {
        changes.add(event);
        policies.add(event);
      },
    });
  } catch (error) {
    if (policies.blocks) throw policyRefusal(stack.name, policies.findings(changes));
    throw error;
  }
  return { ...planFrom(changes, forced), changes: changes.all() };
}

export function policyRefusal(stack: string, findings: PolicyMessage[]): CommandError {
  const violations = findings.filter(({ level }) => level === 'mandatory');
  // One setting can violate a policy on every node.
  const causeOf = ({ node, message }: PolicyMessage): string => message.replace(`${node}: `, '');
  const lines = [...groupedBy(violations, (one) => `${one.policy} ${causeOf(one)}`).values()].flatMap((same) => {
    const nodes = named([...new Set(same.flatMap(({ node }) => node ?? []))]);
    return same.slice(0, 1).map((one) => `  ${one.policy}: ${one.message.replace(`${one.node}: `, `${nodes}: `)}`);
  });
  const text = `Nothing was changed, because of ${counted(lines.length, 'policy violation')}:\n${lines.join('\n')}`;
  return new Blocked(`${text}\nTo see all results of the policies: npx prox-ops check --stack ${stack}`);
}

export function planFrom(changes: ChangeSet, forced: string[] = []): RollPlan {
  const nodes: PlannedNode[] = [];
  const inPlace: Change[] = [];
  for (const [name, resources] of changes.byNode()) {
    const replaced = [...resources.filter(({ type }) => STEP_TYPES.has(type)), ...asVm(resources)].filter(isRecreated);
    if (replaced.length > 0) nodes.push(withForced(plannedNode(name, resources), forced));
    else if (kubernetesChange(resources)) nodes.push({ ...plannedNode(name, resources), action: 'kubernetes' });
    else inPlace.push(...resources.filter(isTouched));
  }
  const shared = changes.touched().filter((change) => change.node === undefined && isOwnResource(change));
  // An unused template is deleted last: a rollback may need it.
  // The user's resources may depend on the new nodes.
  const isLast = (change: Change) => isOnlyDeleted(change) || isProvider(change) || isUsersResource(change.urn);
  inPlace.push(...shared.filter(isLast));
  const prepare = shared.filter((change) => !isLast(change));
  return { nodes: nodes.sort(replacementOrder), prepare, inPlace };
}

/** Names of those nodes whose update replaces their VM. */
export function replacedVms(nodes: PlannedNode[]): string[] {
  return nodes.filter(({ action }) => action === 'replace' || action === 'roll back').map(({ name }) => name);
}

function withForced(node: PlannedNode, forced: string[]): PlannedNode {
  const urn = node.urns.find((candidate) => forced.includes(candidate));
  if (urn === undefined || node.action !== 'replace') return node;
  return { ...node, forced: urn, why: ['requested with --replace'] };
}

/**
 * The change that the VM of a node without one would have, so that the same rules plan both. It is replaced for a new release or
 * schematic. Empty for a node with a VM.
 */
function asVm(resources: Change[]): Change[] {
  const identity = resources.find(({ type }) => type === IDENTITY_TYPE);
  if (!identity || !metalIn(identity.after ?? identity.before)) return [];
  const gate = resources.find(({ type }) => type === NODE_READY_TYPE);
  const [before, after] = [gate?.before, gate?.after].map((inputs) => {
    const release = inputs?.release as ReleaseTarget | undefined;
    return release && { vmId: 0, description: describeMachine(release, release.schematic, undefined) };
  });
  const { urn, type, name, role } = identity;
  const ops: Change['ops'] = before && after && before.description !== after.description ? ['replace'] : identity.ops;
  return [{ urn, type, name, role, ops, ...(before && { before }), after: after ?? { vmId: 0 } }];
}

function vmOf(resources: Change[]): Change | undefined {
  return resources.find(({ type }) => type === VM_TYPE) ?? asVm(resources)[0];
}

/** An update of a lifecycle step only stores new inputs. */
function isRecreated(change: Change): boolean {
  return change.ops.some((op) => op !== 'same' && op !== 'update' && op !== 'read' && op !== 'refresh');
}

export function isOnlyDeleted(change: Change): boolean {
  return change.ops.every((op) => op === 'delete');
}

/**
 * Leaves out default providers. The one of dynamic resources has the whole configuration as an input, so it differs
 * after every edit of the stack file.
 */
function isOwnResource(change: Change): boolean {
  return change.type !== 'pulumi:pulumi:Stack' && !(isProvider(change) && change.name.startsWith('default'));
}

/**
 * Never target a provider: the engine would also delete its dependents that are no longer in the program, such as a
 * node that was removed from the stack file. The engine updates a provider anyway when a target uses it.
 */
function isProvider(change: Change): boolean {
  return change.type.startsWith('pulumi:providers:');
}

export function plannedNode(name: string, resources: Change[]): PlannedNode {
  const vm = vmOf(resources);
  const inputs = vm?.after ?? vm?.before ?? {};
  const to = talosOf(vm?.after) ?? talosOfNode(resources, 'after') ?? '';
  const from = talosOf(vm?.before) ?? (vm?.before && talosOfNode(resources, 'before'));
  const kubernetes = kubernetesChange(resources);
  const action = neverJoined(resources) ? 'add' : isMissing(vm) ? 'finish' : actionFor(vm);
  return {
    name,
    role: isControlPlane(inputs, vm?.role) ? 'controlplane' : 'worker',
    ...(vm?.type === IDENTITY_TYPE && { metal: true }),
    vmId: Number(inputs.vmId),
    ...(typeof vm?.before?.name === 'string' && { vmName: vm.before.name }),
    ...joinedOn(resources),
    ...(keepsDataDisk(resources) && { keepsDataDisk: true }),
    from,
    to,
    action,
    needsReplacement: needsReplacement(vm, resources),
    ...(hasSameImage(vm) && { sameImage: true }),
    ...(vm && changedProperties(vm).includes('clone') && { newTemplate: true }),
    why: WHY[action] ?? reasons(vm, from, to),
    ...(kubernetes && { kubernetes }),
    urns: resources.map((change) => change.urn),
    known: isKnown(resources),
  };
}

/** Of nodes whose VMs have nothing to compare. */
const WHY: Partial<Record<PlannedNode['action'], string[]>> = {
  add: ['has not joined yet'],
  remove: ['not in the stack file'],
};

function joinedOn(resources: Change[]): Pick<PlannedNode, 'vmHost' | 'vmAddress'> {
  const ready = resources.find(({ type }) => type === NODE_READY_TYPE);
  const { host, address } = (ready?.before?.node ?? {}) as Partial<NodeTarget>;
  return { ...(host !== undefined && { vmHost: host }), ...(address !== undefined && { vmAddress: address }) };
}

/**
 * Not for a node that moves to another host: its data is moved away first. The disk of a VM that owns it is kept from its
 * first replacement on.
 */
function keepsDataDisk(resources: Change[]): boolean {
  const ready = resources.find(({ type }) => type === NODE_READY_TYPE);
  const [before, after] = [ready?.before?.node, ready?.after?.node] as Partial<NodeTarget>[];
  if (after === undefined || after.host !== (before?.host ?? after.host)) return false;
  const vm = resources.find(({ type }) => type === VM_TYPE);
  const disks = vm?.before?.disks as { interface?: string }[] | undefined;
  // Only its next VM gets a data disk.
  const slots = (after.dataSlots ?? [1]).map((slot) => `scsi${slot}`);
  if (disks && !disks.some((one) => slots.includes(one.interface ?? ''))) return false;
  const disk = resources.find((change) => change.type === DATA_DISK_TYPE && change.after)?.after?.order as
    { description?: string } | undefined;
  const moves = (disk?.description ?? '') !== '' && actionFor(vm) === 'replace';
  return after.keepsDataDisk === true || (vm?.before !== undefined && moves);
}

/** Parts of a VM's description after the Talos release. */
const DESCRIPTION_PARTS = [
  ['schematic', 'schematic'],
  ['kubernetes', 'Kubernetes'],
  ['boot', 'boot configuration'],
] as const;

function changedDescription(before: Record<string, unknown>, after: Record<string, unknown>): string[] {
  const [old, now] = [readDescription(before.description), readDescription(after.description)];
  // Only a node with such patches has a boot configuration, so the first one is a change, too.
  const comparable = DESCRIPTION_PARTS.filter(([part]) => old[part === 'boot' ? 'talos' : part] !== undefined);
  const isOwn = isOwnInstaller(old.schematic) || isOwnInstaller(now.schematic);
  const changed = comparable.filter(([part]) => old[part] !== now[part]);
  const parts = changed.map(([part, what]) => `another ${part === 'schematic' && isOwn ? 'installer' : what}`);
  return [...parts, ...changedSecureBoot(before, after)];
}

/** Only a new VM enrols the keys, or is without them. */
function changedSecureBoot(before?: Record<string, unknown>, after?: Record<string, unknown>): string[] {
  if (talosOf(before) === undefined || talosOf(after) === undefined) return [];
  const [was, will] = [before, after].map((inputs) => describesSecureBoot(inputs?.description));
  return was === will ? [] : ['Secure Boot changed'];
}

/** Properties of the VM that differ, without the description. */
function changedProperties({ before = {}, after = {}, paths = [] }: Change): string[] {
  const keys = new Set(['clone', 'nodeName', 'vmId', ...paths.map(propertyOf)]);
  keys.delete('description');
  // Of a clone, only the template counts, not whether it is linked.
  const valueOf = (inputs: object, key: string): string =>
    JSON.stringify(valueAt(inputs, key === 'clone' ? [key, 'vmId'] : [key]));
  return [...keys].filter((key) => valueOf(before, key) !== valueOf(after, key));
}

/** Its VM was deleted by hand, and `pulumi refresh` removed it from the state. */
function isMissing(vm: Change | undefined): boolean {
  return vm?.ops.every((op) => op === 'create') === true;
}

function actionFor(vm: Change | undefined): PlannedNode['action'] {
  if (!vm) return 'remove';
  if (vm.ops.some((op) => op === 'replace' || op === 'create-replacement' || op === 'delete-replaced'))
    return 'replace';
  if (vm.ops.includes('create')) return 'add';
  if (vm.ops.includes('delete')) return 'remove';
  return 'finish';
}

/**
 * Whether the node never finished its first join. Its last lifecycle step is then not in the state and would be
 * created. After an interrupted replacement, it is in the state and would be recreated.
 */
function neverJoined(resources: Change[]): boolean {
  const turn = resources.find(({ type }) => type === HEALTH_GATE_TYPE);
  return turn !== undefined && turn.ops.every((op) => op === 'create');
}

/** For a preview that does not know the VM's description yet, because its schematic is new, and for an adopted VM. */
function talosOfNode(resources: Change[], when: 'before' | 'after'): string | undefined {
  const release = resources.find(({ type }) => type === NODE_READY_TYPE)?.[when]?.release as
    { talos?: unknown } | undefined;
  return typeof release?.talos === 'string' ? release.talos : undefined;
}

/** Settings, another Talos or schematic, and a patch release of Kubernetes do not need a new VM. */
function needsReplacement(vm: Change | undefined, resources: Change[]): string[] {
  if (vm === undefined || actionFor(vm) !== 'replace') return ['its VM is missing or incomplete'];
  if (vm.type === IDENTITY_TYPE) return [];
  if (resources.some(isHalfReplaced)) return ['its replacement has begun'];
  const others = vmChangeOf(vm).replace.map((path) => `${path} changed`);
  others.push(...changedSecureBoot(vm.before, vm.after));
  const gate = resources.find(({ type }) => type === NODE_READY_TYPE);
  const [address, next] = [gate?.before, gate?.after].map((inputs) => valueAt(inputs, ['node', 'address']));
  if (next !== undefined && address !== next) others.push('another address');
  // An adopted VM gets our description with an upgrade, and no other change can come before or after that.
  const isAdopted = talosOf(vm.before) === undefined;
  if (isAdopted && readDescription(vm.after?.description).boot !== undefined) others.push('another boot configuration');
  const [from, to] = [kubernetesOf(gate?.before), kubernetesOf(gate?.after)];
  const isInPlace = from === to ? to !== undefined : !isAdopted && isPatchRelease(from, to);
  return isInPlace ? others : [...others, `Kubernetes ${from ?? 'unknown'} -> ${to ?? 'unknown'}`];
}

/** Whether two versions have the same minor release. */
export function isPatchRelease(from: string | undefined, to: string | undefined): boolean {
  const [old, next] = [semver.parse(from), semver.parse(to)];
  return old !== null && old.major === next?.major && old.minor === next.minor;
}

/** An earlier run has deleted the old one. */
function isHalfReplaced({ type, ops }: Change): boolean {
  return (
    STEP_TYPES.has(type) &&
    ops.some((op) => op === 'create' || op === 'create-replacement') &&
    !ops.includes('delete-replaced')
  );
}

/** Compares the release of `NodeReady`: the description of an adopted or early VM has no Kubernetes version. */
function kubernetesChange(resources: Change[]): PlannedNode['kubernetes'] {
  const vm = vmOf(resources);
  const gate = resources.find(({ type }) => type === NODE_READY_TYPE);
  const [from, to] = [kubernetesOf(gate?.before), kubernetesOf(gate?.after)];
  if (vm === undefined || from === undefined || to === undefined || from === to) return undefined;
  const needs = actionFor(vm) === 'replace' ? needsReplacement(vm, resources) : [];
  const others = needs.filter((what) => !what.startsWith('Kubernetes '));
  return { from, to, alone: others.length === 0 && hasSameImage(vm) };
}

function hasSameImage(vm: Change | undefined): boolean {
  return vm !== undefined && imageOf(vm.before) === imageOf(vm.after);
}

/** Talos release and schematic in the VM's description. */
function imageOf(inputs: Record<string, unknown> | undefined): string {
  const { talos, schematic } = readDescription(inputs?.description);
  return talos === undefined ? String(inputs?.description) : `${talos} ${schematic}`;
}

function kubernetesOf(inputs: Record<string, unknown> | undefined): string | undefined {
  const release = inputs?.release as { kubernetes?: unknown } | undefined;
  return typeof release?.kubernetes === 'string' ? release.kubernetes : undefined;
}

function reasons(vm: Change | undefined, from: string | undefined, to: string): string[] {
  const why: string[] = [];
  if (from !== undefined && from !== to) why.push(`Talos ${from} -> ${to}`);
  if (vm?.before && vm.after) {
    why.push(...changedDescription(vm.before, vm.after));
    for (const key of changedProperties(vm)) why.push(`${key} changed`);
  }
  return why.length > 0 ? why : ['continues an interrupted replacement'];
}
