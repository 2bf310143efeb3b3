import { TalosError } from '@prox-ops/operations/clients/talos';
import { type EtcdStatus } from '@prox-ops/operations/clients/talosOutput';
import type { VirtualClock } from '../clock';

interface Member {
  id: string;
  hostname: string;
  address: string;
  learner: boolean;
  /** The disk that has its data. */
  disk: number;
}

interface Place {
  name: string;
  address: string;
  disk: number;
}

/** Milliseconds. */
const JOINS = 3_000;
const PROMOTED = 2_000;
const RAFT_INDEX = 100;

/** The members of etcd. Talos starts one on each control plane. */
export class Etcd {
  members: Member[] = [];
  /** Addresses whose member has left: Talos starts it again only after a reboot. */
  private readonly finished = new Set<string>();
  /** Disks with the data of a member that another one removed: it can never start again. */
  private readonly removed = new Set<number>();
  /** Addresses of the members that have stopped under the present leader. It knows what they had confirmed. */
  private readonly remembered = new Set<string>();
  private count = 1;
  /** A test raises it for an election that no change of a member causes. */
  term = 2;
  private leader: string | undefined;

  constructor(
    private readonly clock: VirtualClock,
    private readonly isRunning: (address: string) => boolean,
    private readonly onVoter: (address: string, runs: boolean) => void,
  ) {}

  bootstrap(place: Place): void {
    this.members.push(this.memberFor(place, false));
  }

  hasQuorum(): boolean {
    let [voters, live] = [0, 0];
    for (const { learner, address } of this.members) {
      if (learner) continue;
      voters += 1;
      if (this.isRunning(address)) live += 1;
    }
    return live > voters / 2;
  }

  live(members = this.members): Member[] {
    return members.filter(({ address }) => this.isRunning(address));
  }

  /** The machine has booted. Its member continues with the data on its disk, or joins as a new one. */
  start(place: Place): void {
    this.finished.delete(place.address);
    const own = this.members.find(({ address, disk }) => address === place.address && disk === place.disk);
    if (!own) this.clock.after(JOINS, () => this.join(place));
    else if (!own.learner) this.onVoter(own.address, true);
  }

  /** Talos updates the address of the member that has its data on this disk. */
  readdress(disk: number, address: string): void {
    for (const member of this.members) if (member.disk === disk) member.address = address;
  }

  stop(address: string): void {
    this.finished.delete(address);
    if (this.hasQuorum()) this.remembered.add(address);
    else this.remembered.clear();
  }

  /** Whether a member would crash that starts from an old copy of its data. After a lost quorum, it catches up. */
  refusesOldData(address: string): boolean {
    return this.remembered.has(address);
  }

  private join(place: Place): void {
    if (!this.isRunning(place.address) || this.finished.has(place.address) || this.removed.has(place.disk)) return;
    if (this.members.some(({ address, disk }) => address === place.address && disk === place.disk)) return;
    // etcd takes no new member while it has no quorum, or while another one is a learner.
    if (!this.hasQuorum() || this.members.some(({ learner }) => learner))
      return void this.clock.after(JOINS, () => this.join(place));
    const member = this.memberFor(place, true);
    this.members.push(member);
    this.clock.after(PROMOTED, () => this.promote(member));
  }

  private promote(member: Member): void {
    if (!this.members.includes(member)) return;
    if (this.isRunning(member.address) && this.hasQuorum()) member.learner = false;
    if (member.learner) this.clock.after(PROMOTED, () => this.promote(member));
    else this.onVoter(member.address, true);
  }

  private memberFor({ name, address, disk }: Place, learner: boolean): Member {
    return { id: `a${this.count++}`, hostname: name, address, learner, disk };
  }

  /** @throws TalosError when no member runs there. */
  at(address: string): Member {
    const member = this.members.find((one) => one.address === address && this.isRunning(address));
    if (!member) throw new TalosError('other', 'etcd service is not running');
    return member;
  }

  status(address: string): EtcdStatus {
    const { id, learner } = this.at(address);
    const leader = this.hasQuorum() ? (this.live().find((member) => !member.learner)?.id ?? '0') : '0';
    if (leader !== '0' && leader !== (this.leader ?? leader)) this.term += 1;
    this.leader = leader;
    return {
      id,
      leader,
      learner,
      raftIndex: RAFT_INDEX,
      raftAppliedIndex: RAFT_INDEX,
      raftTerm: this.term,
      errors: '',
    };
  }

  /** Talos also deletes the member's data. */
  leave(address: string): void {
    const { id, disk } = this.at(address);
    this.remove(id);
    this.removed.delete(disk);
    this.finished.add(address);
  }

  /** @throws TalosError without a quorum, which must agree, and when the others would have none. */
  remove(id: string): void {
    if (!this.hasQuorum()) throw new TalosError('other', 'etcdserver: no leader');
    const rest = this.members.filter((member) => member.id !== id);
    const voters = rest.filter(({ learner }) => !learner);
    if (this.live(voters).length <= voters.length / 2)
      throw new TalosError('other', 'etcdserver: re-configuration failed due to not enough started members');
    for (const { disk, address } of this.members.filter((member) => member.id === id)) {
      this.removed.add(disk);
      this.onVoter(address, false);
    }
    this.members = rest;
  }

  /** As in the EtcdMembershipStatus of Talos 1.15. */
  phaseOf({ address, disk }: Omit<Place, 'name'>): 'joining' | 'learner' | 'member' | 'left' {
    if (this.finished.has(address)) return 'left';
    const own = this.members.find((member) => member.address === address);
    if (own?.learner) return 'learner';
    return own !== undefined || this.removed.has(disk) ? 'member' : 'joining';
  }
}
