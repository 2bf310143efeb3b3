import { hasLeader } from '../cluster/etcdView.js';
import type { WayOut } from '../runtime/findings/finding.js';
import { valueOf } from '../runtime/read.js';
import { type Evidence, isSome, restoreOrRebuild } from '../runtime/findings/destructive.js';
import { person } from '../runtime/findings/ways.js';
import { named } from '../runtime/words.js';
import { type Diagnosed, firstCause, type RowDetails } from './cause.js';
import type { ClusterKind, CauseKind } from '../runtime/findings/causeKinds.js';
import { type DiagnosisFacts, guestOf, type NodeFacts } from './facts.js';
import { evidenceOf } from './evidence.js';
import { IF_NOT } from './unknownCause.js';

/* No node can be replaced without etcd. So while it has no quorum, the first step is one that needs no Kubernetes API. */

/** The node has lost its system disk, and with it its copy of etcd. */
const WITHOUT_DISK: CauseKind[] = ['vm missing', 'host lost', 'no configuration'];

/** Whether its way out is refused while the Kubernetes API is down. */
export function needsApi({ cause, next }: Diagnosed): boolean {
  return WITHOUT_DISK.includes(cause.kind) || ['roll', 'rollback'].includes(next.command?.[1] ?? '');
}

function controlPlanes({ nodes }: DiagnosisFacts): NodeFacts[] {
  return nodes.filter(({ member }) => member.role === 'controlplane');
}

function leavesNoMajority(names: unknown[], facts: DiagnosisFacts): boolean {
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
  const next = (steps.find((step) => step.next.command) ?? steps[0])?.next ?? lastResort(facts, causes);
  const message = `etcd has lost its quorum, and no node can be replaced until it is back. ${restoredText(facts)}`;
  return { code: 'etcd-member-unhealthy', object: 'etcd', message: message.trim(), next };
}

export function describeLostEtcd(facts: DiagnosisFacts, causes: readonly Diagnosed[]): RowDetails {
  const lost = lostMembers(causes);
  const message = `etcd cannot start again, because its data on ${named(lost)} is gone.`;
  return { code: 'etcd-lost', object: 'etcd', message, next: lastResort(facts, causes) };
}

function lastResort(facts: DiagnosisFacts, causes: readonly Diagnosed[]): WayOut {
  const evidence = controlPlanes(facts).flatMap((node) =>
    causes.flatMap(({ cause }) => (cause.node === node.member.name && evidenceOf(cause.kind, node)) || []).slice(0, 1),
  );
  return fromBackups(facts, evidence) ?? person(`Bring ${named(downMembers(causes))} back.\n${IF_NOT}`);
}

/** Undefined unless the evidence is against the data of so many members that etcd cannot get its quorum again. */
export function fromBackups(facts: DiagnosisFacts, evidence: Evidence[]): WayOut | undefined {
  const members = controlPlanes(facts);
  const lost = evidence
    .filter(({ node }) => members.some(({ member }) => member.name === node))
    .sort((one, other) => one.node.localeCompare(other.node));
  if (!isSome(lost) || !leavesNoMajority(lost, facts)) return undefined;
  const survivor = members.find(({ etcd }) => valueOf(etcd))?.member.name;
  return restoreOrRebuild(lost, { survivor, saved: facts.etcdSnapshot });
}
