import { hasLeader } from '../cluster/etcdView.js';
import type { WayOut } from '../runtime/findings/finding.js';
import { valueOf } from '../runtime/read.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { REBUILD } from '../runtime/findings/runbooks.js';
import { shellWord } from '../runtime/shellWord.js';
import { person } from '../runtime/findings/ways.js';
import { named } from '../runtime/words.js';
import { type Diagnosed, firstCause, type RowDetails } from './cause.js';
import type { ClusterKind, CauseKind } from '../runtime/findings/causeKinds.js';
import { type DiagnosisFacts, guestOf, type NodeFacts } from './facts.js';

/* No node can be replaced without etcd. So while it has no quorum, the first step is one that needs no Kubernetes API. */

/** The last line of advice for control planes that cannot be replaced. */
export const FROM_BACKUP = `If that does not help, restore the control planes from a Proxmox backup, or start etcd from a snapshot: ${REBUILD}`;

/** The node has lost its system disk, and with it its copy of etcd. */
const WITHOUT_DISK: CauseKind[] = ['vm missing', 'host lost', 'no configuration'];

/** Whether its way out is refused while the Kubernetes API is down. */
export function needsApi({ cause, next }: Diagnosed): boolean {
  return WITHOUT_DISK.includes(cause.kind) || ['roll', 'rollback'].includes(next.command?.[1] ?? '');
}

function controlPlanes({ nodes }: DiagnosisFacts): NodeFacts[] {
  return nodes.filter(({ member }) => member.role === 'controlplane');
}

export function leavesNoMajority(names: unknown[], facts: DiagnosisFacts): boolean {
  return names.length > 0 && 2 * names.length >= controlPlanes(facts).length;
}

export function isServing(facts: DiagnosisFacts): boolean {
  const statuses = controlPlanes(facts).flatMap(({ etcd }) => valueOf(etcd) ?? []);
  return 'value' in facts.kubernetes || statuses.some(hasLeader);
}

/**
 * Whether etcd has a quorum, or can get one, without the control planes that were restored. A leader crashes a member that has
 * forgotten what it had confirmed. After a lost quorum there is a new leader, which knows nothing of that.
 */
export function canSpareRestored(facts: DiagnosisFacts): boolean {
  const unusable = controlPlanes(facts).filter(
    ({ member, vm }) =>
      valueOf(vm)?.wasReset ?? valueOf(vm)?.lacksSystemDisk ?? (member.vm !== undefined && !guestOf(facts, member)),
  );
  return controlPlanes(facts).length > 1 && (isServing(facts) || !leavesNoMajority(unusable, facts));
}

function membersWith(causes: readonly Diagnosed[], isMeant: (cause: Diagnosed['cause']) => boolean): string[] {
  return [
    ...new Set(causes.flatMap(({ cause }) => (cause.stopsApi && isMeant(cause) ? (cause.node ?? []) : []))),
  ].sort();
}

const downMembers = (causes: readonly Diagnosed[]): string[] =>
  membersWith(causes, ({ isDown, layer }) => isDown && layer !== 'kubernetes');
const lostMembers = (causes: readonly Diagnosed[]): string[] =>
  membersWith(causes, ({ kind }) => WITHOUT_DISK.includes(kind));

/** The causes of the only control plane say it all, unless its disk is gone. @param causes those of the nodes. */
export function findQuorumCause(facts: DiagnosisFacts, causes: readonly Diagnosed[]): ClusterKind[] {
  if (isServing(facts)) return [];
  if (leavesNoMajority(lostMembers(causes), facts)) return ['etcd lost'];
  return controlPlanes(facts).length > 1 && leavesNoMajority(downMembers(causes), facts) ? ['etcd quorum lost'] : [];
}

/** A sentence about the control planes that have an old copy of etcd. Empty if there are none. */
export function restoredText(facts: DiagnosisFacts): string {
  const names = controlPlanes(facts)
    .filter(({ member, vm }) => valueOf(vm)?.wasReset && guestOf(facts, member)?.running === false)
    .map(({ member }) => member.name);
  return names.length === 0 ? '' : `Kubernetes may return to the time of the backup of ${named(names.sort())}.`;
}

export function describeLostQuorum(facts: DiagnosisFacts, causes: readonly Diagnosed[]): RowDetails {
  const down = downMembers(causes);
  const steps = down.flatMap((name) => firstCause(causes, name) ?? []).filter((cause) => !needsApi(cause));
  const next = (steps.find((step) => step.next.command) ?? steps[0])?.next ?? rebuilding(facts, down);
  const message = `etcd has lost its quorum, and no node can be replaced until it is back. ${restoredText(facts)}`;
  return { code: 'etcd-member-unhealthy', object: 'etcd', message: message.trim(), next };
}

export function describeLostEtcd(facts: DiagnosisFacts, causes: readonly Diagnosed[]): RowDetails {
  const lost = lostMembers(causes);
  const message = `etcd cannot start again, because its data on ${named(lost)} is gone.`;
  return { code: 'etcd-lost', object: 'etcd', message, next: rebuilding(facts, lost) };
}

/** It is no command, because a person must choose, and one of the two ways deletes VMs. */
export function rebuilding(facts: DiagnosisFacts, lost: string[]): WayOut {
  const survivor = controlPlanes(facts).find(({ etcd }) => valueOf(etcd))?.member.name;
  const rebuild = (file: string): string => proxOps(`rebuild --snapshot ${file}`);
  const { etcdSnapshot: saved } = facts;
  const fromSaved = saved
    ? `Then start etcd from the snapshot of ${new Date(saved.at).toISOString().slice(0, 10)}: ${rebuild(shellWord(saved.path))}`
    : `This machine has no etcd snapshot. Without one, your volumes are not found again. For the next step, see ${REBUILD}`;
  return person(
    [
      `If you have Proxmox backups of ${named(lost)}, restore them with the same VM ids. Then run: ${proxOps('status')}`,
      `Otherwise, rebuild the cluster. First delete what is left of it, except its data disks: ${proxOps('destroy')}`,
      survivor ? `Then start etcd from the snapshot that this saves from ${survivor}: ${rebuild('FILE')}` : fromSaved,
    ].join('\n'),
  );
}
