import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import type { EngineEvent, OpType, StepEventMetadata } from '@pulumi/pulumi/automation';
import { releaseInDescription } from '../../../config/plan';
import { isFromGuest } from '../../../config/planner/vmProperties';
import { valueAt } from '../../../config/reading/values';
import { isUsersResource, nodeOfResource, splitUrn } from '../../run/urn';
import { currentUrn } from '@prox-ops/operations/migrations/state';

/** A resource in a preview. */
export interface ResourceChange {
  urn: string;
  /** That of a user's resource begins with `user:`, so it equals no type by which the cluster's resources are found. */
  type: string;
  name: string;
  /** The engine's operations for it. A replacement has several. */
  ops: OpType[];
  /** Name of its node. Undefined: it belongs to the cluster. */
  node?: string;
  /** URN of its parent in the state. */
  parent?: string;
  /** Of its node. */
  role?: string | undefined;
  /** Inputs before and after. Secrets are masked, and the preview may not know every value. */
  before?: Record<string, unknown>;
  after?: Record<string, unknown>;
  /** Paths of the properties that differ, as the provider reports them. */
  paths?: string[];
  /** Edited properties of a VM that the provider does not report, because it has read the same values before. */
  unseen?: string[];
  /** Deleting it from the state keeps the real object (`retainOnDelete`). */
  retained?: boolean;
  /** A component or a provider of the user: nothing outside the state is deleted with it. */
  isStateOnly?: true;
  /** `protect` or `retainOnDelete` changes, which the engine does not count as an update. */
  hasOtherOptions?: true;
  /** Only the stack itself has them: what the program exports. Secrets are masked. */
  outputs?: Record<'before' | 'after', Record<string, unknown>>;
}

const USERS = 'user:';

/** Whether the user's program has added the resource. */
export function isUsersChange({ type }: Pick<ResourceChange, 'type'>): boolean {
  return type.startsWith(USERS);
}

/** The cluster's or the user's. */
export function isProvider({ type }: Pick<ResourceChange, 'type'>): boolean {
  return type.replace(USERS, '').startsWith('pulumi:providers:');
}

/** Whether the inputs of a VM are those of a control plane. @param role wins, because a person can edit tags. */
export function isControlPlaneVm(inputs: ResourceChange['after'], role?: string): boolean {
  if (inputs && role !== undefined) return role === 'controlplane';
  return Array.isArray(inputs?.tags) && inputs.tags.includes('controlplane');
}

/** The Talos release in the description of a VM. */
export function talosReleaseOfVm(inputs: ResourceChange['after']): string | undefined {
  return typeof inputs?.description === 'string' ? releaseInDescription(inputs.description) : undefined;
}

/** The node in the inputs of its identity or of a lifecycle step, if it has no VM. */
export function metalIn(inputs: ResourceChange['after']): NodeTarget | undefined {
  return valueAt(inputs, ['node', 'metal']) === true ? (inputs?.node as NodeTarget) : undefined;
}

export function isTouched({ ops }: ResourceChange): boolean {
  return ops.some((op) => op !== 'same' && op !== 'read');
}

function hasOtherOptions({ old, new: next }: StepEventMetadata): boolean {
  return (['protect', 'retainOnDelete'] as const).some((key) => old && next && !old[key] !== !next[key]);
}

/** Collects the changes of a preview by resource. */
export class ChangeSet {
  private readonly changes = new Map<string, ResourceChange>();
  /** By node. */
  private readonly roles = new Map<string | undefined, string>();

  /** Ignores engine events that are not about a resource. */
  add(event: EngineEvent): void {
    const step = event.resourcePreEvent?.metadata;
    if (step) this.addStep(step);
    const done = event.resOutputsEvent?.metadata;
    const stack = done?.type === 'pulumi:pulumi:Stack' ? this.changes.get(done.urn) : undefined;
    if (stack) stack.outputs = { before: done?.old?.outputs ?? {}, after: done?.new?.outputs ?? {} };
  }

  correct(corrected: (change: ResourceChange) => ResourceChange): void {
    for (const [urn, change] of this.changes) this.changes.set(urn, corrected(change));
  }

  all(): ResourceChange[] {
    return [...this.changes.values()].map((change) =>
      this.roles.has(change.node) ? { ...change, role: this.roles.get(change.node) } : change,
    );
  }

  /** Resources that would change, in the engine's order. */
  touched(): ResourceChange[] {
    return this.all().filter(isTouched);
  }

  /** All resources of each node, changed or not. */
  byNode(): Map<string, ResourceChange[]> {
    const ofNodes = this.all().filter(({ node }) => node !== undefined);
    return Map.groupBy(ofNodes, ({ node = '' }) => node);
  }

  private addStep(step: StepEventMetadata): void {
    const urn = currentUrn(step.urn);
    const { type, name } = splitUrn(urn);
    const latest = step.new ?? step.old;
    const isUsers = isUsersResource(urn, latest?.parent);
    const change = this.changes.get(urn) ?? { urn, type: isUsers ? USERS + type : type, name, ops: [] };
    if (isUsers && (latest?.custom !== true || isProvider(change))) change.isStateOnly = true;
    if (isUsers) change.retained = latest?.retainOnDelete === true;
    change.ops.push(step.op);
    const node = nodeOfResource(urn, step.new?.parent ?? step.old?.parent);
    if (node !== undefined) change.node = node;
    if (step.old?.parent) change.parent = step.old.parent;
    if (step.old) change.before ??= step.old.inputs;
    if (step.new) {
      change.after = step.new.inputs;
      change.retained = step.new.retainOnDelete === true;
    }
    if (hasOtherOptions(step)) change.hasOtherOptions = true;
    const role = valueAt(change.before ?? change.after, ['node', 'role']);
    if (node !== undefined && typeof role === 'string') this.roles.set(node, role);
    const detailed = Object.keys(step.detailedDiff ?? {});
    const paths = (detailed.length > 0 ? detailed : (step.diffs ?? [])).filter((path) => !isFromGuest(path));
    change.paths = [...new Set([...(change.paths ?? []), ...paths])];
    this.changes.set(urn, change);
  }
}
