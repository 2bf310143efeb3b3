import { randomBytes } from 'node:crypto';
import type { EventLog, WorldEvent } from '../../world/events.js';
import type { Clock } from '../../world/clock.js';
import {
  BAD_TRANSFEREE,
  EtcdError,
  MEMBER_NOT_FOUND,
  NOT_ENOUGH_STARTED,
  NO_LEADER,
  PEER_URL_EXISTS,
  TOO_MANY_LEARNERS,
  TRANSFER_TIMEOUT,
  UNHEALTHY,
} from './errors.js';

export interface Member {
  /** 64-bit number as a decimal string. `hex` converts it to the form that etcd prints. */
  readonly id: string;
  /** Empty until the member has started for the first time. */
  name: string;
  /** Name of its machine. */
  readonly node: string;
  readonly peerUrls: string[];
  readonly clientUrls: string[];
  learner: boolean;
  /** Whether the member is running. */
  live: boolean;
  /** Minor version of the etcd that it last ran. */
  version: string;
}

export interface Peer {
  name: string;
  address: string;
  /** Instead of `address`. */
  advertised?: string[];
  /** Minor version of its etcd; 3.6 by default. */
  version?: string;
}

type Change = Extract<WorldEvent, { type: 'etcd.member' }>['change'];

/**
 * Members and leader of an etcd cluster. Rejects membership changes for the same reasons as etcd: strict
 * reconfiguration checks, only one learner at a time, no quorum.
 */
export class EtcdCluster {
  /** Stored in the members' data directories. Every bootstrap creates a new id. */
  readonly id = randomBytes(8).toString('hex');
  /** The cluster version. It rises to that of the oldest member, and never falls. */
  version = '';
  private readonly members = new Map<string, Member>();
  private readonly listeners = new Set<() => void>();
  private leaderId: string | undefined;
  private quorum = false;
  private term = 1;
  private readonly createdAt: number;
  private proposals = 8;

  constructor(
    private readonly events: EventLog,
    private readonly clock: Clock,
  ) {
    this.createdAt = clock.now();
  }

  /** Adds the first member, as a voter and leader. */
  bootstrap(peer: Peer): Member {
    const member = this.createMember(peer, false);
    member.name = peer.name;
    member.live = true;
    this.memberChanged('added', member);
    return member;
  }

  /**
   * Adds a member as Talos does when the data directory is empty: removes an old member with the same name, then adds
   * the new one as a learner. The name stays empty until the member starts.
   * @throws EtcdError when etcd rejects it.
   */
  join(peer: Peer): Member {
    this.requireLeader();
    const own = this.list().find(({ name }) => name === peer.name);
    if (own) this.remove(own.id);
    const used = this.list().flatMap(({ peerUrls }) => peerUrls);
    if (urlsOf(peer, 2380).some((url) => used.includes(url))) throw new EtcdError(PEER_URL_EXISTS);
    if (this.list().some(({ learner }) => learner)) throw new EtcdError(TOO_MANY_LEARNERS);
    if (this.voters().some(({ live }) => !live)) throw new EtcdError(UNHEALTHY);
    const member = this.createMember(peer, true);
    this.memberChanged('added', member);
    return member;
  }

  /** Starts a member. @returns undefined when it was removed from the cluster. @throws EtcdError if it is too old. */
  start(id: string, name: string, version?: string): Member | undefined {
    const member = this.members.get(id);
    if (!member || member.live) return member;
    if ((version ?? member.version) < this.version) throw new EtcdError('incompatible with current running cluster');
    member.version = version ?? member.version;
    member.name = name;
    member.live = true;
    this.memberChanged('started', member);
    return member;
  }

  stop(id: string): void {
    const member = this.members.get(id);
    if (!member?.live) return;
    member.live = false;
    this.memberChanged('stopped', member);
  }

  /** @throws EtcdError without quorum, or when the member does not exist. */
  promote(id: string): void {
    this.requireLeader();
    const member = this.find(id);
    if (!member.learner) return;
    member.learner = false;
    this.memberChanged('promoted', member);
  }

  /** @throws EtcdError when the member does not exist, or its removal would endanger quorum. */
  remove(id: string): Member {
    this.requireLeader();
    const member = this.find(id);
    if (!member.learner) this.checkRemoval(member);
    this.members.delete(id);
    this.memberChanged('removed', member);
    return member;
  }

  /** Transfers leadership to the first other member. @returns its name, or '' when `id` is not the leader. */
  forfeit(id: string): string {
    this.requireLeader();
    const members = this.list();
    if (members.length === 1) throw new EtcdError('cannot forfeit leadership, only one member');
    if (this.leaderId !== id) return '';
    const next = members.find((member) => member.id !== id)!;
    if (next.learner) throw new EtcdError(BAD_TRANSFEREE);
    if (!next.live) throw new EtcdError(TRANSFER_TIMEOUT);
    this.setLeader(next);
    this.notify();
    return next.name;
  }

  /** All members, in etcd's order. */
  list(): Member[] {
    return [...this.members.values()].sort((a, b) => (a.peerUrls.join() < b.peerUrls.join() ? -1 : 1));
  }

  member(id: string): Member | undefined {
    return this.members.get(id);
  }

  voters(): Member[] {
    return this.list().filter(({ learner }) => !learner);
  }

  /** Whether more than half of the voters are running. */
  hasQuorum(): boolean {
    const voters = this.voters();
    return voters.filter(({ live }) => live).length * 2 > voters.length;
  }

  get leader(): string | undefined {
    return this.leaderId;
  }

  get raftTerm(): number {
    return this.term;
  }

  /** Increases over time, as leases and compactions do in a real cluster, and with every change. */
  get raftIndex(): number {
    return this.proposals + Math.floor((this.clock.now() - this.createdAt) / 200);
  }

  /** @throws EtcdError 'no leader'. */
  requireLeader(): void {
    if (!this.hasQuorum()) throw new EtcdError(NO_LEADER);
  }

  /** Calls `listener` after every change. @returns a function that unsubscribes. */
  onChange(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  private createMember(peer: Peer, learner: boolean): Member {
    const { name, version = '3.6' } = peer;
    const id = randomBytes(8).readBigUInt64BE().toString();
    const urls = { peerUrls: urlsOf(peer, 2380), clientUrls: urlsOf(peer, 2379) };
    const member: Member = { id, name: '', node: name, ...urls, learner, live: false, version };
    this.members.set(id, member);
    return member;
  }

  private find(id: string): Member {
    const member = this.members.get(id);
    if (!member) throw new EtcdError(MEMBER_NOT_FOUND);
    return member;
  }

  /** etcd's strict reconfiguration check: stopped members can be removed; running ones only if enough others run. */
  private checkRemoval(member: Member): void {
    const voters = this.voters();
    const others = voters.filter((voter) => voter !== member);
    const started = others.filter(({ name }) => name !== '').length;
    if (started < Math.floor(others.length / 2) + 1) throw new EtcdError(NOT_ENOUGH_STARTED);
    if (!member.live) return;
    const active = voters.filter(({ live }) => live).length;
    if (active - 1 < 1 + Math.floor((voters.length - 1) / 2)) throw new EtcdError(UNHEALTHY);
  }

  private memberChanged(change: Change, member: Member): void {
    this.proposals += 3;
    const [oldest = ''] = this.list()
      .map(({ version }) => version)
      .sort();
    if (oldest > this.version) this.version = oldest;
    this.emitMember(change, member);
    const had = this.quorum;
    this.quorum = this.hasQuorum();
    const live = this.voters().filter(({ live }) => live).length;
    if (this.quorum !== had)
      this.events.emit({ type: 'etcd.quorum', has: this.quorum, live, voters: this.voters().length });
    this.elect();
    this.notify();
  }

  private elect(): void {
    const leader = this.leaderId === undefined ? undefined : this.members.get(this.leaderId);
    if (this.quorum && leader?.live && !leader.learner) return;
    this.leaderId = undefined;
    const next = this.quorum ? this.voters().find(({ live }) => live) : undefined;
    if (next) this.setLeader(next);
  }

  private setLeader(member: Member): void {
    this.leaderId = member.id;
    this.term += 1;
    this.events.emit({ type: 'etcd.leader', id: hex(member.id), node: member.node });
  }

  private emitMember(change: Change, member: Member): void {
    const learners = this.list().filter(({ learner }) => learner).length;
    const voters = this.voters().length;
    this.events.emit({ type: 'etcd.member', change, id: hex(member.id), node: member.node, voters, learners });
  }

  private notify(): void {
    for (const listener of [...this.listeners]) listener();
  }
}

/** A member id as etcd prints it: 16 hexadecimal digits. */
export function hex(id: string): string {
  return BigInt(id).toString(16).padStart(16, '0');
}

/** etcd sorts them. */
function urlsOf({ address, advertised = [address] }: Peer, port: number): string[] {
  return advertised.map((one) => `https://${one.includes(':') ? `[${one}]` : one}:${port}`).sort();
}
