import type { Recorded } from '../world/events.js';
import type { Consent } from './consent.js';
import {
  type HostLayout,
  leftOnOneHost,
  type PlacedCopy,
  type PlanWarning,
  unannouncedLosses,
  type VmPlace,
} from './host-layout.js';
import type { VolumeCopy } from './kubernetes.js';
import type { Report } from './verdict.js';

/** After these, a VM may be on another host or storage, or a copy or a vote on another node. */
const CHANGES: Recorded['type'][] = [
  'machine.running',
  'proxmox.task',
  'vm.started',
  'etcd.member',
  'linstor.replica',
  'vm.deleted',
];

/**
 * I21, for LINSTOR, Longhorn and etcd. The log of a run is read some time after it was written, so this keeps each layout
 * with its time.
 */
export class HostRule {
  private readonly layouts: { at: number; layout: HostLayout }[] = [];
  /** By node. */
  private readonly vmids = new Map<string, number>();
  /** A node keeps its place while it has no VM. */
  private readonly places = new Map<string, VmPlace>();
  /** The node of each, by member id. */
  private readonly voters = new Map<string, string>();
  private readonly copies = new Map<string, PlacedCopy & { volume: string }>();
  private readonly lost = new Set<string>();
  /** NAMESPACE/NAME, by the volume's name in its storage system. */
  private readonly claims = new Map<string, string>();

  constructor(
    private readonly report: Report,
    private readonly placeOf: (vmid: number) => VmPlace | undefined,
    private readonly consent: Consent,
  ) {}

  onEvent(event: Recorded): void {
    if (event.type === 'machine.running') {
      this.vmids.set(event.node, event.vmid);
      this.lost.delete(event.node);
    }
    if (event.type === 'vm.deleted' && event.by === 'hand' && !event.dataDiskKept)
      for (const [node, vmid] of this.vmids) if (vmid === event.vmid) this.lost.add(node);
    if (event.type === 'etcd.member') this.onMember(event);
    if (event.type === 'linstor.replica') this.onReplica(event);
    if (CHANGES.includes(event.type)) this.record(event.at);
  }

  onClaim(volume: string, claim: string): void {
    this.claims.set(volume, claim);
  }

  onLonghornReplica(key: string, copy: VolumeCopy | undefined, at: number): void {
    if (copy) {
      const disk = copy.path === undefined || copy.path.startsWith('/var/mnt/') ? 'data' : 'system';
      this.copies.set(key, { volume: copy.volume.replace(/.*\//, ''), node: copy.node, disk });
    } else this.copies.delete(key);
    this.record(at);
  }

  /** Call for a run that has reached its end. Times are in milliseconds since the epoch. */
  judge(run: { log: string; from: number; to: number; warnings: readonly PlanWarning[] }): void {
    const [before, after] = [run.from, run.to].map((time) => this.layouts.findLast(({ at }) => at <= time)?.layout);
    if (!before || !after) return;
    const isNamed = (volume: string): boolean =>
      [volume, this.claims.get(volume) ?? volume].some((name) => this.consent.accepts(`oneHost:${name}`));
    for (const what of [...leftOnOneHost(before, after, isNamed), ...unannouncedLosses(before, after, run.warnings)])
      this.report('I21', what, { log: run.log });
  }

  private onMember({ change, id, node, learners }: Extract<Recorded, { type: 'etcd.member' }>): void {
    if (change === 'promoted' || (change === 'added' && learners === 0)) this.voters.set(id, node);
    if (change === 'removed') this.voters.delete(id);
  }

  /** A replica whose satellite is offline stays what it was. */
  private onReplica({ change, resource, node, diskful, state }: Extract<Recorded, { type: 'linstor.replica' }>): void {
    const key = `linstor ${resource} ${node}`;
    if (change !== 'deleted' && state === 'Unknown') return;
    if (change === 'deleted' || !diskful || state !== 'UpToDate') this.copies.delete(key);
    else this.copies.set(key, { volume: resource, node, disk: 'data' });
  }

  private record(at: number): void {
    for (const [node, vmid] of this.vmids) {
      const place = this.placeOf(vmid);
      if (place) this.places.set(node, place);
    }
    const volumes = new Map<string, PlacedCopy[]>();
    for (const copy of this.copies.values()) volumes.set(copy.volume, [...(volumes.get(copy.volume) ?? []), copy]);
    const [places, voters, lost] = [new Map(this.places), [...this.voters.values()], new Set(this.lost)];
    this.layouts.push({ at, layout: { places, voters, volumes, lost } });
  }
}
