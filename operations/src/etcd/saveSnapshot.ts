import { existsSync } from 'node:fs';
import { mkdir, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { writeSnapshot, sha256Of } from './snapshot.js';
import { memberOf, readEtcd, unhealthyMembers, type EtcdView } from '../cluster/etcdView.js';
import { connect, type Session } from '../clients/session.js';
import type { EtcdMember } from '../clients/talosOutput.js';
import type { ClusterAccess, NodeTarget } from '../runtime/contract/contract.js';
import { realClock } from '../runtime/time/clock.js';
import { ended } from '../runtime/words.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';

const refusal = refusalsAbout('etcd');

export interface SavedSnapshot {
  path: string;
  bytes: number;
  /** Of the whole file, in hex. */
  sha256: string;
  /** The control plane it was taken from. */
  from: string;
  /** Identical on every control plane, before and after the snapshot. */
  members: EtcdMember[];
}

export type SnapshotSource = Pick<NodeTarget, 'name' | 'address' | 'etcdAddresses'>;

/**
 * Saves an etcd snapshot. Changes nothing in the cluster. The file has mode 0600 and is kept only if its checksum
 * matches.
 * @throws Refusal unless the etcd members are exactly the control planes, all healthy.
 */
export async function saveSnapshot(
  access: ClusterAccess,
  controlPlanes: SnapshotSource[],
  path: string,
  open: (access: ClusterAccess) => Promise<Pick<Session, 'talos'>> = (of) => connect(of, realClock),
): Promise<SavedSnapshot> {
  if (existsSync(path))
    throw refusal('etcd-snapshot-failed', {
      object: 'etcd snapshot',
      message: `The file ${path} exists already, and is not overwritten.`,
    });
  const { talos } = await open(access);
  const addresses = controlPlanes.map(({ address }) => address);
  const before = await readEtcd(talos, addresses);
  assertMembers(before, controlPlanes);
  const source = controlPlanes.find((candidate) => !isLeader(before, candidate)) ?? controlPlanes[0];
  if (!source)
    throw refusal('etcd-snapshot-failed', {
      object: 'etcd snapshot',
      message: 'The stack has no control plane to take a snapshot from.',
    });
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  await writeSnapshot(talos, source.address, path);
  const after = await readEtcd(talos, addresses);
  assertMembers(after, controlPlanes);
  const { size } = await stat(path);
  return { path, bytes: size, sha256: await sha256Of(path), from: source.name, members: after.members };
}

/** A snapshot is taken from another member, to keep load off the leader. */
function isLeader(view: EtcdView, node: SnapshotSource): boolean {
  const member = memberOf(view, node);
  return member !== undefined && view.live.get(member.id)?.status.leader === member.id;
}

/** @throws Refusal unless the members are exactly the control planes, each a healthy voter. */
function assertMembers(view: EtcdView, controlPlanes: SnapshotSource[]): void {
  const missing = controlPlanes
    .filter((node) => memberOf(view, node) === undefined)
    .map(({ name }) => `${name} has no member`);
  const known = controlPlanes.map((node) => memberOf(view, node)?.id);
  const strange = view.members
    .filter(({ id }) => !known.includes(id))
    .map(({ id, hostname }) => `the member ${hostname} (${id}) is not a control plane of the stack`);
  const wrong = [...missing, ...strange, ...unhealthyMembers(view)];
  if (wrong.length > 0)
    throw refusal('etcd-member-unhealthy', {
      object: 'etcd',
      message: `etcd is not healthy: ${ended([...wrong, ...view.troubles].join('; '))}`,
    });
}
