import { UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import semver from 'semver';
import { named } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { PolicyName } from '../../config/shapes/policies';
import { checkException, type Exception } from '../../config/values/exceptions';
import { isControlPlaneVm, metalIn, talosReleaseOfVm, type ResourceChange } from '../engine/pulumi/changes';
import { IDENTITY_TYPE, NODE_READY_TYPE, VM_TYPE } from '../engine/state/state';
import { SECRETS_TYPE } from '../engine/state/stateEntries';

/** The pending changes of a preview. */
export interface PendingChanges {
  changes: ResourceChange[];
  /** Nodes that an interrupted run left half replaced. */
  open: string[];
  /** A rollout applies the changes one node at a time, instead of one update for all. */
  oneByOne: boolean;
}

export interface ChangePolicyConfig {
  enforcementLevel?: string;
  exceptions?: Exception[];
}

interface Violation {
  message: string;
  change?: ResourceChange;
  /** The preview does not know the value yet, so this may be a violation or not. */
  unknown?: boolean;
}

/** A policy for changes. A policy pack cannot check them, because the engine passes it only the new state. */
export interface ChangePolicy {
  name: PolicyName;
  description: string;
  check: (upcoming: PendingChanges, config: ChangePolicyConfig) => Violation[];
}

/** In a URN. The user's program may have buckets for other things. */
const STATE_BUCKET = /prox-ops:backend:StateBackend\$aws:s3\/bucket(V2)?:/;

/** The identity of a node without a VM is created and deleted when its VM would be. */
const nodeVm = ({ type, node, before, after }: ResourceChange) =>
  type === IDENTITY_TYPE ? metalIn(after ?? before) !== undefined : type === VM_TYPE && node !== undefined;
const isDeleted = ({ ops }: ResourceChange) =>
  ops.some((op) => op === 'delete' || op === 'delete-replaced' || op === 'replace');
const isReplaced = ({ ops }: ResourceChange) => ops.some((op) => /replace/.test(op));
const isRemoved = (change: ResourceChange) => isDeleted(change) && !isReplaced(change);
const isNew = ({ ops, before }: ResourceChange) => ops.includes('create') && before === undefined;

const isUnknown = (value: unknown) => typeof value === 'string' && value.includes(UNKNOWN);

export const CHANGE_POLICIES: ChangePolicy[] = [
  {
    name: 'one-node-at-a-time',
    description:
      'Nodes that are replaced in one update are down at the same time. Then volumes can lose all replicas, and etcd its quorum.',
    check: ({ changes, oneByOne }) => {
      const replaced = changes.filter((change) => nodeVm(change) && isDeleted(change));
      if (oneByOne || replaced.length < 2) return [];
      const names = replaced.map(({ node = '' }) => node).sort();
      const message =
        `${named(names)} would be down at the same time, because one update replaces or deletes all ` +
        `${replaced.length}. Replace them one by one: ${proxOps('roll')}`;
      return [{ message }];
    },
  },
  {
    name: 'no-control-plane-while-one-pends',
    description: 'etcd can lose its quorum if a control plane is deleted before another one has joined.',
    check: ({ changes, open, oneByOne }) => {
      const controlPlanes = changes.filter(
        (change) => nodeVm(change) && isControlPlaneVm(change.after ?? change.before, change.role),
      );
      const halfReplaced = controlPlanes.find(({ node }) => open.includes(node ?? ''));
      const joining = controlPlanes.find((change) => isNew(change) && !open.includes(change.node ?? ''));
      const pending = halfReplaced ?? joining;
      // A rollout finishes or restores an open node before it starts with another one.
      if (oneByOne || !pending) return [];
      const [state, remedy] = halfReplaced
        ? ['is half replaced', `Finish it first: ${proxOps(`roll --nodes ${pending.node}`)}`]
        : ['has not joined yet', `Change them one by one: ${proxOps('roll')}`];
      return controlPlanes
        .filter((change) => isDeleted(change) && !open.includes(change.node ?? ''))
        .map((change) => ({
          change,
          message:
            `${change.node}: etcd could lose its quorum if this control plane is deleted now, because ` +
            `${pending.node} ${state}. ${remedy}`,
        }));
    },
  },
  {
    name: 'cluster-identity-kept',
    description: 'Without its Talos secrets and its state, a cluster can no longer be managed.',
    check: ({ changes }) =>
      changes
        .filter((change) => change.type === SECRETS_TYPE || STATE_BUCKET.test(change.urn))
        .filter((change) => isDeleted(change) || (change.after && change.retained !== true))
        .map((change) => {
          const what = change.type === SECRETS_TYPE ? 'the Talos secrets' : 'the state bucket';
          const message = isDeleted(change)
            ? `${change.name}: The cluster could no longer be managed, because ${what} would be ` +
              `${isReplaced(change) ? 'replaced' : 'deleted'}. Revert the change that causes this.`
            : `${change.name}: A later update could delete ${what}, because retainOnDelete is not set. ` +
              'Set it in the program, where the resource is created.';
          return { change, message };
        }),
  },
  {
    name: 'vm-id-not-reused',
    description: 'The VM, disks and backups of the previous node with this id may still exist.',
    check: ({ changes }) => {
      const vms = changes.filter(({ type }) => type === VM_TYPE);
      const owners = new Map(vms.filter(({ before }) => before?.vmId !== undefined).map((vm) => [vm.before?.vmId, vm]));
      return vms.flatMap((vm): Violation[] => {
        const name = vm.node ?? vm.name;
        if (isUnknown(vm.after?.vmId))
          return [{ change: vm, unknown: true, message: `${name}: the VM id is not known yet` }];
        const owner = owners.get(vm.after?.vmId);
        if (!owner || owner.urn === vm.urn) return [];
        // A template has no data, and a run deletes the old one before it creates the new one.
        if (owner.before?.['template'] === true && vm.after?.['template'] === true && isDeleted(owner)) return [];
        const message =
          `${name}: This node could get the disks and backups of ${owner.node ?? owner.name}, because the VM ` +
          `id ${String(vm.after?.vmId)} belongs to that node. Set nodes.${name}.vmId to an unused id.`;
        return [{ change: vm, message }];
      });
    },
  },
  {
    name: 'no-downgrade',
    description: 'An older release may not be able to read data of a newer one, above all that of etcd.',
    check: ({ changes }, { exceptions }) =>
      changes.flatMap((change) =>
        versions(change, changes).flatMap(([what, from, to]): Violation[] => {
          const node = change.node ?? change.name;
          if (isUnknown(to))
            return [{ change, unknown: true, message: `${node}: the ${what} release is not known yet` }];
          if (!semver.valid(from) || !semver.valid(to) || !semver.lt(to ?? '', from ?? '')) return [];
          const verdict = checkException(exceptions, node);
          if (verdict.excused) return [];
          const message =
            `${node}: ${what} would be downgraded from ${from} to ${to}, and ${verdict.hint}. ` +
            'Change prox-ops:releases, or add an exception to no-downgrade.exceptions in the policy configuration.';
          return [{ change, message }];
        }),
      ),
  },
  {
    name: 'control-planes-by-one',
    description: 'etcd can lose its quorum if several members are added or removed at the same time.',
    check: ({ changes }) => {
      const vms = changes.filter(nodeVm);
      const before = vms.filter((change) => isControlPlaneVm(change.before, change.role)).length;
      const after = vms.filter((change) => !isRemoved(change) && isControlPlaneVm(change.after, change.role)).length;
      // A first build and a teardown have no quorum to protect.
      if (before === 0 || after === 0 || Math.abs(after - before) <= 1) return [];
      const message =
        `etcd could lose its quorum, because one update takes the control planes from ${before} to ${after}. ` +
        'Add or remove them one by one in prox-ops:nodes.';
      return [{ message }];
    },
  },
];

type Versions = [what: string, from: string | undefined, to: string | undefined];
type Inputs = Record<string, unknown> | undefined;

function versions({ type, node, before, after }: ResourceChange, changes: ResourceChange[]): Versions[] {
  if (!before || !after) return [];
  if (type === NODE_READY_TYPE) {
    const talos: Versions[] = metalIn(after) ? [['Talos', releaseOf(before, 'talos'), releaseOf(after, 'talos')]] : [];
    return [...talos, ['Kubernetes', releaseOf(before, 'kubernetes'), releaseOf(after, 'kubernetes')]];
  }
  if (type !== VM_TYPE || node === undefined) return [];
  // With a new schematic, the description is still unknown. NodeReady has the release anyway.
  const gate = changes.find((other) => other.type === NODE_READY_TYPE && other.node === node);
  const to = isUnknown(after.description) ? (releaseOf(gate?.after, 'talos') ?? UNKNOWN) : talosReleaseOfVm(after);
  return [['Talos', talosReleaseOfVm(before), to]];
}

function releaseOf(inputs: Inputs, key: 'talos' | 'kubernetes'): string | undefined {
  const release = inputs?.release as string | Partial<Record<typeof key, string>> | undefined;
  return typeof release === 'string' ? release : release?.[key];
}
