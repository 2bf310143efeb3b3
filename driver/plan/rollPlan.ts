import { isDeepStrictEqual } from 'node:util';
import type { NodeTarget, ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import { mergedContext, type NodeInRun, type RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import type { Stack } from '@pulumi/pulumi/automation';
import { counted } from '@prox-ops/operations/runtime/words';
import { describeMachine, replacementOrder } from '../../config/plan';
import type { PlannerChange } from '../../config/planner/change';
import {
  differencesOfKind,
  releaseDifferences,
  type DescribedVm,
  type Difference,
} from '../../config/planner/differences';
import { valueAt } from '../../config/reading/values';
import {
  isControlPlaneVm,
  talosReleaseOfVm,
  ChangeSet,
  isProvider,
  isTouched,
  isUsersChange,
  metalIn,
  type ResourceChange,
} from '../engine/pulumi/changes';
import { FindingCollector, type PolicyMessage } from '../engine/policyPacks/policyFindings';
import { preview } from '../engine/pulumi/engine';
import { withoutPromisedVolumes } from '../engine/repairs/ownedDisks';
import { Blocked, type CommandError } from '../run/exit';
import { byCause } from '../run/findingGroups';
import { isVmFullyKnown } from './planDigest';
import { refuseRenamedNodes } from './renamedNodes';
import { propertyDifferences, systemDiskGrowth } from './vmChange';
import { STEP_TYPES } from '../run/phases';
import {
  DATA_DISK_SIZE_TYPE,
  GUARD_TYPE,
  guardOf,
  NODE_READY_TYPE,
  HEALTH_GATE_TYPE,
  IDENTITY_TYPE,
  VM_TYPE,
} from '../engine/state/state';
import { againstApplied } from '../engine/vms/manualChanges';
import { vmAddress } from '../engine/vms/doomed';
import type { Deletion } from '../engine/vms/doomed';
import { plannedDisk } from './plannedDisk';
import { withUnrecordedMigrations } from '../engine/repairs/movedVms';
import type { StackView } from '../engine/view';
import { losesBegunVm, type Method, type PresentVm } from '@prox-ops/operations/runtime/contract/nodeChange';

/** A change of one node, with what its method must know about the node's resources. */
export type PlannedNode = PlannerChange & NodeInPreview;

interface NodeInPreview {
  /** One of the node's changes gives it another Kubernetes. */
  kubernetes?: { from: string; to: string };
  /** The release that it runs, if the run gives it another one. That is its way back. */
  ran?: ReleaseTarget;
  /** What its machine has, and the state lacks. */
  unrecorded: {
    /** It got `ran` outside of prox-ops. */
    release?: true;
    /** Properties of its VM. They are recorded before the first update. */
    vm?: Record<string, unknown>;
  };
  /**
   * Every resource of the node. Always target all of them: otherwise the engine recreates the others with old inputs.
   */
  urns: string[];
  /** URN of its VM, which the engine must replace even if nothing differs. */
  forced?: string;
  /** The preview knew every property of the new VM, so the policies have checked all of them. */
  known: boolean;
}

/** A setting that the rollout changes. It has no secret. */
export interface MachineDifference {
  node: string;
  /** For a new node: the existing one that `live` is from. */
  peer?: string;
  of: 'configuration' | 'image' | 'vm';
  setting: string;
  /** Absent: the machine does not have the setting. */
  live?: string | undefined;
  next?: string | undefined;
}

/** What Pulumi would do. */
export interface Preview {
  /** Control planes first, in a stable order. */
  readonly nodes: PlannedNode[];
  /** Templates, images and other shared resources that must exist before the first replacement. */
  readonly prepare: ResourceChange[];
  /** Changes that replace no node, and clean-up. One update applies them when no node is left to replace. */
  readonly remaining: ResourceChange[];
  /** Every resource of the preview, for the change policies. */
  readonly changes: ResourceChange[];
}

/** What a command will do. Its `nodes` are the changes of this run, each with its method, in their order. */
export interface Plan extends Preview {
  /** All nodes that differ, also those that this run leaves out. */
  readonly pending: PlannedNode[];
  /** The nodes that the owner has named with --nodes. */
  readonly chosen: string[];
  /** Nodes whose VM no longer exists, also those that this run leaves out. */
  readonly goneNodes: string[];
  /** Nodes that this run does not repair, and that could not take their part of the last update. */
  readonly downNodes: string[];
  /** See `heldNodes`. */
  readonly held: string[];
  /** Changes that no method can make. */
  readonly refused: Finding[];
  /** Changes that were made outside of prox-ops, and that the run does not undo. */
  readonly manualChanges: Finding[];
  /** The old and new values, which the preflight adds. */
  readonly differences: MachineDifference[];
  /** VMs whose creation a killed run has left unfinished. The rollout removes them first. */
  readonly removed: string[];
  /** Nodes whose change of settings was interrupted. The rollout reverts that first. */
  readonly takenBack: string[];
  /** Updates of kube-proxy, flannel and CoreDNS that are due although no node is left to change. */
  readonly components: string[];
  /** What the deletion check says about the VMs that the run may delete. */
  readonly deletions: Deletion[];
}

/** It does nothing. Every plan starts from it. */
export const EMPTY_PLAN: Plan = {
  nodes: [],
  prepare: [],
  remaining: [],
  changes: [],
  pending: [],
  chosen: [],
  goneNodes: [],
  downNodes: [],
  held: [],
  refused: [],
  manualChanges: [],
  differences: [],
  removed: [],
  takenBack: [],
  components: [],
  deletions: [],
};

/** The nodes that differ from the stack file, and that the plan leaves out. */
export function nodesLeftOut({ nodes, pending, downNodes }: Plan): string[] {
  const others = pending.map(({ name }) => name).filter((name) => !nodes.some((node) => node.name === name));
  return [...new Set([...others, ...downNodes])];
}

/**
 * The part of `remaining` that this run applies. If it leaves out a node, the last update is for a later run. Only a child
 * cannot wait: the update of its parent deletes it (see `targetedUpdate`).
 */
export function remainingInRun(plan: Plan): ResourceChange[] {
  const { nodes, prepare, remaining } = plan;
  if (nodesLeftOut(plan).length === 0) return remaining;
  const targets = new Set([...nodes.flatMap(({ urns }) => urns), ...prepare.map(({ urn }) => urn)]);
  const isDeletedWithParent = (change: ResourceChange): boolean =>
    isOnlyDeleted(change) &&
    (targets.has(change.parent ?? '') ||
      remaining.some((one) => one.urn === change.parent && isDeletedWithParent(one)));
  return remaining.filter(isDeletedWithParent);
}

/**
 * What the engine would do, from a preview. `readPlan` chooses the methods. No other record exists,
 * so an interrupted rollout continues with the nodes that are left. Changes nothing.
 * @param replace names of nodes to replace even if nothing differs.
 */
export async function planRoll(
  view: StackView<Stack>,
  run: RunContext = {},
  policyPacks: string[] = [],
  replace: string[] = [],
): Promise<Preview> {
  const { stack } = view;
  const [state, config] = [await view.state(), await view.config()];
  refuseRenamedNodes(config, state);
  const forced = replace.flatMap((name) => state.ofNode(name).find(({ type }) => type === VM_TYPE)?.urn ?? []);
  const changes = new ChangeSet();
  const policies = new FindingCollector();
  try {
    await preview(stack, {
      policyPacks,
      ...(forced.length > 0 && { replace: forced }),
      // Allows a preview that replaces several nodes. An update must never do that.
      run: mergedContext(
        await withoutPromisedVolumes(stack, state),
        await withUnrecordedMigrations(stack, state),
        run,
        { preview: { planOnly: true } },
      ),
      onEvent: (event) => {
        changes.add(event);
        policies.add(event);
      },
    });
  } catch (error) {
    if (policies.blocks) throw policyRefusal(stack.name, policies.findings(changes));
    throw error;
  }
  changes.correct((change) => againstApplied(config, state, change));
  return planFrom(changes, forced);
}

export function policyRefusal(stack: string, findings: PolicyMessage[]): CommandError {
  const violations = findings.filter(({ level }) => level === 'mandatory');
  const next = person(`To see all results of the policies: npx prox-ops check --stack ${stack}`);
  const { blocker } = findingsAbout('policy');
  const blockers = violations.map(({ policy, node, message }) =>
    blocker('policy-violation', { ...(node !== undefined && { node }), object: policy, message, next }),
  );
  const lines = byCause(blockers.map((one) => ({ ...one, message: `${one.object}: ${one.message}` })));
  const heading = `The command is blocked by ${counted(lines.length, 'policy violation')}:`;
  return new Blocked([heading, ...lines.map(({ message }) => `  ${message}`), next.text].join('\n'), blockers);
}

export function planFrom(changes: ChangeSet, forced: string[] = []): Preview {
  const nodes: PlannedNode[] = [];
  const remaining: ResourceChange[] = [];
  for (const [name, resources] of changes.byNode()) {
    const replaced = [...resources.filter(({ type }) => STEP_TYPES.has(type)), ...asVm(resources)].filter(isRecreated);
    const node = plannedNode(name, resources);
    if (replaced.length > 0) nodes.push(withForced(node, forced));
    else if (node.kubernetes) nodes.push({ ...node, action: 'kubernetes' });
    else remaining.push(...resources.filter(isTouched));
  }
  const shared = changes.touched().filter((change) => change.node === undefined && isOwnResource(change));
  // An unused template is deleted last: a rollback may need it.
  // The user's resources may depend on the new nodes.
  // Never target a provider: the engine would also delete its dependents that are no longer in the program, such as a
  // node that was removed from the stack file. The engine updates a provider anyway when a target uses it.
  const isLast = (change: ResourceChange) =>
    (isOnlyDeleted(change) && !isInTheWay(change, shared)) ||
    isProvider(change) ||
    isUsersChange(change) ||
    isGuardAlone(change, shared);
  remaining.push(...shared.filter(isLast));
  const prepare = shared.filter((change) => !isLast(change));
  return { nodes: nodes.sort(replacementOrder), prepare, remaining, changes: changes.all() };
}

/** An unused template, or its guard, while a new template needs its id. That happens when a host gets another name. */
function isInTheWay({ urn }: ResourceChange, changes: ResourceChange[]): boolean {
  const templates = changes.filter(({ type }) => type === VM_TYPE);
  const old = templates.find((one) => [one.urn, guardOf(one.urn)].includes(urn));
  return old !== undefined && templates.some((one) => !isOnlyDeleted(one) && one.after?.vmId === old.before?.vmId);
}

/** A guard only records. It must not wait if its template is created or replaced. */
function isGuardAlone({ type, urn }: ResourceChange, changes: ResourceChange[]): boolean {
  return type === GUARD_TYPE && !changes.some((other) => guardOf(other.urn) === urn);
}

/** Lets the state remember which release the node leaves. A release that is rolled back is no way back. */
export function ranBefore({ action, ran }: PlannedNode): Pick<NodeInRun, 'ranBefore'> {
  return ran && action !== 'roll back' ? { ranBefore: ran } : {};
}

function withForced(node: PlannedNode, forced: string[]): PlannedNode {
  const urn = node.urns.find((candidate) => forced.includes(candidate));
  if (urn === undefined || node.action !== 'replace') return node;
  return { ...node, forced: urn, differences: [{ kind: 'requested' }] };
}

/**
 * The change that the VM of a node without one would have, so that the same rules plan both. It is replaced for a new release or
 * schematic. Empty for a node with a VM.
 */
function asVm(resources: ResourceChange[]): ResourceChange[] {
  const identity = resources.find(({ type }) => type === IDENTITY_TYPE);
  if (!identity || !metalIn(identity.after ?? identity.before)) return [];
  const gate = resources.find(({ type }) => type === NODE_READY_TYPE);
  const [before, after] = [gate?.before, gate?.after].map((inputs) => {
    const release = inputs?.release as ReleaseTarget | undefined;
    return release && { vmId: 0, description: describeMachine(release, release.schematic, undefined) };
  });
  const { urn, type, name, role } = identity;
  const ops: ResourceChange['ops'] =
    before && after && before.description !== after.description ? ['replace'] : identity.ops;
  return [{ urn, type, name, role, ops, ...(before && { before }), after: after ?? { vmId: 0 } }];
}

function vmOf(resources: ResourceChange[]): ResourceChange | undefined {
  return resources.find(({ type }) => type === VM_TYPE) ?? asVm(resources)[0];
}

/** An update of a lifecycle step only stores new inputs. */
function isRecreated(change: ResourceChange): boolean {
  return change.ops.some((op) => op !== 'same' && op !== 'update' && op !== 'read' && op !== 'refresh');
}

export function isOnlyDeleted(change: ResourceChange): boolean {
  return change.ops.every((op) => op === 'delete');
}

/**
 * Leaves out default providers. The one of dynamic resources has the whole configuration as an input, so it differs
 * after every edit of the stack file.
 */
function isOwnResource(change: ResourceChange): boolean {
  return change.type !== 'pulumi:pulumi:Stack' && !(isProvider(change) && change.name.startsWith('default'));
}

export function plannedNode(name: string, resources: ResourceChange[]): PlannedNode {
  const vm = vmOf(resources);
  const inputs = vm?.after ?? vm?.before ?? {};
  const to = talosReleaseOfVm(vm?.after) ?? releaseInPreview(resources, 'after')?.talos ?? '';
  const from = talosReleaseOfVm(vm?.before) ?? (vm?.before && releaseInPreview(resources, 'before')?.talos);
  const differences = vm ? differencesOf(vm, resources) : [];
  const [kubernetes] = differencesOfKind(differences, 'kubernetes');
  const [ran, next] = [releaseInPreview(resources, 'before'), releaseInPreview(resources, 'after')];
  const method = methodInPreview(vm, resources);
  return {
    name,
    role: isControlPlaneVm(inputs, vm?.role) ? 'controlplane' : 'worker',
    ...(vm?.type === IDENTITY_TYPE && { metal: true }),
    ...method,
    vmId: Number('nextVmId' in method ? vm?.before?.vmId : inputs.vmId),
    vm: presentVm(method, vm?.before, resources, differences),
    ...plannedDisk(resources, actionFor(vm) === 'replace'),
    from,
    to,
    differences,
    againstNewVm: {},
    unrecorded: {},
    ...(kubernetes && { kubernetes: { from: kubernetes.from, to: kubernetes.to } }),
    ...(ran && next && !isDeepStrictEqual(ran, next) && { ran }),
    urns: resources.map((change) => change.urn),
    known: isVmFullyKnown(resources),
  };
}

/** What the engine would do. The planner may still choose a gentler method. */
function methodInPreview(vm: ResourceChange | undefined, resources: ResourceChange[]): Method {
  const action = actionFor(vm);
  if (neverJoined(resources))
    return { action: 'add', ...(vm?.type === VM_TYPE && action === 'replace' && { losesVm: true }) };
  if (isMissing(vm)) return { action: 'finish' };
  const [id, nextId = id] = [vm?.before?.vmId, vm?.after?.vmId];
  return action === 'replace' && (id ?? nextId) !== nextId ? { action, nextVmId: Number(nextId) } : { action };
}

/** @param inputs of the VM in the state. */
function presentVm(
  method: Method,
  inputs: ResourceChange['before'],
  resources: ResourceChange[],
  differences: Difference[],
): PresentVm {
  const joined = resources.find(({ type }) => type === NODE_READY_TYPE)?.before?.node as NodeTarget | undefined;
  const address = joined?.address ?? (losesBegunVm(method) ? vmAddress(inputs ?? {}) : undefined);
  const storage = valueAt(inputs, ['disks', 0, 'datastoreId']);
  return {
    ...(typeof inputs?.name === 'string' && { name: inputs.name }),
    ...(joined?.host !== undefined && { host: joined.host }),
    ...(typeof storage === 'string' && { storage }),
    ...(address !== undefined && { address }),
    ...(differencesOfKind(differences, 'vm').some(({ path }) => path === 'clone') && { hasOldTemplate: true }),
  };
}

/** Its VM was deleted manually, and `pulumi refresh` removed it from the state. */
function isMissing(vm: ResourceChange | undefined): boolean {
  return vm?.ops.every((op) => op === 'create') === true;
}

function actionFor(vm: ResourceChange | undefined): PlannedNode['action'] {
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
function neverJoined(resources: ResourceChange[]): boolean {
  const turn = resources.find(({ type }) => type === HEALTH_GATE_TYPE);
  return turn !== undefined && turn.ops.every((op) => op === 'create');
}

/** For a preview that does not know the VM's description yet, because its schematic is new. */
export function releaseInPreview(resources: ResourceChange[], when: 'before' | 'after'): ReleaseTarget | undefined {
  return resources.find(({ type }) => type === NODE_READY_TYPE)?.[when]?.release as ReleaseTarget | undefined;
}

function differencesOf(vm: ResourceChange, resources: ResourceChange[]): Difference[] {
  // The description of a VM that stays says nothing about its next image.
  const isReplaced = actionFor(vm) === 'replace';
  const described = (when: 'before' | 'after'): DescribedVm => {
    const { talos, kubernetes, schematic } = releaseInPreview(resources, when) ?? {};
    return { kubernetes, ...(isReplaced && { talos, schematic, description: vm[when]?.description }) };
  };
  const found = releaseDifferences(described('before'), described('after'));
  if (vm.type === IDENTITY_TYPE || !vm.before || !vm.after) return found;
  found.push(...propertyDifferences(vm));
  const gate = resources.find(({ type }) => type === NODE_READY_TYPE);
  const [address, next = address] = [gate?.before, gate?.after].map((inputs) => valueAt(inputs, ['node', 'address']));
  if (isReplaced && address !== next) found.push({ kind: 'address' });
  if (systemDiskGrowth(vm) > 0 || resources.some(isGrownDataDisk)) found.push({ kind: 'larger disk' });
  return resources.some(isHalfReplaced) ? [...found, { kind: 'begun' }] : found;
}

function isGrownDataDisk({ type, before, after }: ResourceChange): boolean {
  return type === DATA_DISK_SIZE_TYPE && Number(after?.size) > Number(before?.size);
}

/** An earlier run has deleted the old one. */
function isHalfReplaced({ type, ops }: ResourceChange): boolean {
  return (
    STEP_TYPES.has(type) &&
    ops.some((op) => op === 'create' || op === 'create-replacement') &&
    !ops.includes('delete-replaced')
  );
}
