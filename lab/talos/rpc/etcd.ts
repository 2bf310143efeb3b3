import type { KeyValue } from '../../world/world.js';
import { EtcdError, NOT_FOR_LEARNERS, asRpcError, notListening } from '../etcd/errors.js';
import type { EtcdCluster, Member } from '../etcd/cluster.js';
import type { EtcdService } from '../etcd/service.js';
import { databaseSize, restoreSnapshot, takeSnapshot } from '../etcd/snapshot.js';
import type { Methods, Guest } from '../context.js';
import { failedPrecondition, notFound, unimplemented, unknown } from './status.js';

const M = '/machine.MachineService';
const CHUNK = 65_536;

/** The etcd methods of the Talos API. Only control plane nodes support them. */
export const etcdMethods: Methods = {
  unary: {
    [`${M}/Bootstrap`]: bootstrap,
    [`${M}/EtcdRecover`]: (guest, { bytes }: { bytes: Buffer }) => {
      serviceOf(guest, 'etcd recover');
      guest.boot!.disk.recovery = bytes;
      return { messages: [{}] };
    },
    [`${M}/EtcdMemberList`]: memberList,
    [`${M}/EtcdStatus`]: status,
    [`${M}/EtcdAlarmList`]: (guest) => {
      serviceOf(guest, 'etcd alarm list');
      return { messages: [{ member_alarms: [] }] };
    },
    [`${M}/EtcdRemoveMemberByID`]: remove,
    [`${M}/EtcdForfeitLeadership`]: forfeit,
    [`${M}/EtcdLeaveCluster`]: async (guest, _: object, { signal }) => {
      await serviceOf(guest, 'etcd leave').leave(signal);
      return { messages: [{}] };
    },
  },
  streaming: {
    [`${M}/EtcdSnapshot`]: async (guest, _: object, send) => {
      for (const bytes of chunks(await snapshot(guest))) await send({ bytes });
    },
  },
};

/** @throws RpcError Unimplemented on workers and in maintenance mode; Unavailable before etcd has started. */
function serviceOf({ boot }: Guest, api: string): EtcdService {
  const role = boot!.configuration?.role;
  if (!role) throw unimplemented(`machine type is not set, cannot use ${api} API`);
  if (role === 'worker') throw unimplemented(`${api} is only available on control plane nodes`);
  if (!boot!.etcd) throw notListening();
  return boot!.etcd;
}

interface BootstrapRequest {
  recover_etcd: boolean;
  recover_skip_hash_check: boolean;
}

/** Returns before etcd has started. An invalid snapshot is only visible in the state of etcd. */
function bootstrap(guest: Guest, request: BootstrapRequest): object {
  const { boot } = guest;
  const { firstStart } = boot!;
  if (firstStart.lacks === 'time') throw failedPrecondition('time is not in sync yet');
  if (firstStart.lacks === 'images') {
    firstStart.acceptBootstrap(() => void bootstrap(guest, request));
    return { messages: [{}] };
  }
  if (!boot!.up) throw failedPrecondition('bootstrap is not available yet');
  const service = serviceOf(guest, 'bootstrap');
  service.checkBootstrap();
  const { fleet, configuration, disk } = boot!;
  if (fleet.world.faults.occurs('bootstrap-lost')) return { messages: [{}] };
  let contents: KeyValue[] = [];
  if (request.recover_etcd) {
    try {
      contents = restoreSnapshot(disk.recovery ?? Buffer.alloc(0), request.recover_skip_hash_check);
    } catch (error) {
      service.failRecovery((error as Error).message);
      return { messages: [{}] };
    }
    disk.recovery = undefined;
    fleet.storage.recover();
  }
  service.bootstrap();
  fleet.kubernetes
    .bootstrap(configuration!.clusterPki, contents)
    .catch((error: unknown) => fleet.failed('kubernetes', error));
  return { messages: [{}] };
}

/** Lists the members; with `query_local`, only through this machine's member. */
function memberList(guest: Guest, { query_local: local }: { query_local: boolean }): object {
  const service = serviceOf(guest, 'member list');
  const { cluster } = service;
  if (!cluster || (local && !service.member)) throw notListening();
  if (local && service.member!.learner) throw unknown(NOT_FOR_LEARNERS);
  attempt('', () => cluster.requireLeader());
  const members = cluster.list().map(({ id, name, peerUrls, clientUrls, learner }) => ({
    id,
    hostname: name,
    peer_urls: peerUrls,
    client_urls: name === '' ? [] : clientUrls,
    is_learner: learner,
  }));
  return { messages: [{ legacy_members: members.map(({ hostname }) => hostname), members }] };
}

function status(guest: Guest): object {
  const { cluster, member } = running(serviceOf(guest, 'etcd status'));
  const size = String(databaseSize(cluster));
  const index = String(cluster.raftIndex);
  const member_status = {
    storage_version: `${cluster.version}.0`,
    protocol_version: `${member.version}.1`,
    member_id: member.id,
    db_size: size,
    db_size_in_use: size,
    leader: cluster.leader ?? '0',
    raft_index: index,
    raft_term: String(cluster.raftTerm),
    raft_applied_index: index,
    errors: cluster.leader === undefined ? ['etcdserver: no leader'] : [],
    is_learner: member.learner,
  };
  return { messages: [{ member_status }] };
}

function remove(guest: Guest, { member_id: id }: { member_id: string }): object {
  const { cluster } = serviceOf(guest, 'etcd remove member');
  if (!cluster) throw notListening();
  const action = `failed to remove member ${id}`;
  if (cluster.hasQuorum() && !cluster.member(id)) throw notFound(`${action}: etcdserver: member not found`);
  attempt(`failed to remove member: ${action}`, () => cluster.remove(id));
  return { messages: [{}] };
}

function forfeit(guest: Guest): object {
  const { cluster, member } = running(serviceOf(guest, 'etcd forfeit leadership'));
  return { messages: [{ member: attempt('failed to forfeit leadership', () => cluster.forfeit(member.id)) }] };
}

/**
 * Takes a snapshot from this machine's member, which also works without quorum. The fault snapshot-truncated ends the
 * stream early without an error.
 */
async function snapshot(guest: Guest): Promise<Buffer> {
  const { cluster } = running(serviceOf(guest, 'etcd snapshot'));
  const { world, kubernetes } = guest.boot!.fleet;
  const complete = takeSnapshot(cluster, await kubernetes.contents());
  const truncated = world.faults.occurs('snapshot-truncated');
  // Truncate in the middle of a page, so that the file ends with neither a checksum nor a complete page.
  const bytes = truncated ? complete.subarray(0, Math.floor(complete.length / 8192) * 4096 + 100) : complete;
  world.events.emit({ type: 'etcd.snapshot', node: guest.node, bytes: bytes.length, whole: !truncated });
  return bytes;
}

function running(service: EtcdService): { cluster: EtcdCluster; member: Member } {
  const { cluster, member } = service;
  if (!cluster || !member) throw notListening();
  return { cluster, member };
}

function attempt<T>(action: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw error instanceof EtcdError ? asRpcError(error, action) : error;
  }
}

function* chunks(bytes: Buffer): Generator<Buffer> {
  for (let at = 0; at < bytes.length; at += CHUNK) yield bytes.subarray(at, at + CHUNK);
}
