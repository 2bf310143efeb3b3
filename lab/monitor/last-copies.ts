import { Consent } from './consent.js';
import type { Fleet } from './fleet.js';
import type { Moment, Report } from './verdict.js';
import type { VolumeCopy } from './kubernetes.js';

/** Talos mounts the volumes of the data disk here. Everything else is on the system disk. */
const ON_DATA_DISK = /^\/var\/mnt\//;

/**
 * I9: no VM is deleted while it has the last copy of a volume, and a volume with several copies always has a complete one,
 * unless the operator has accepted its loss. LINSTOR's replicas are checked by I3.
 */
export class LastCopyRule {
  private readonly copies = new Map<string, VolumeCopy>();
  /** Volumes that have had copies on two nodes. */
  private readonly replicated = new Set<string>();

  constructor(
    private readonly fleet: Fleet,
    private readonly report: Report,
    private readonly consent = new Consent(),
  ) {}

  /** @param copy undefined if it was deleted, or is incomplete or offline. */
  onCopy(key: string, copy: VolumeCopy | undefined, moment: Moment, judged: boolean): void {
    const before = this.copies.get(key);
    if (copy === undefined) this.copies.delete(key);
    else this.copies.set(key, copy);
    if ((copy ?? before)?.unique) return;
    const { volume, node } = copy ?? before ?? { volume: '', node: '' };
    const nodes = new Set([...this.copies.values()].filter((one) => one.volume === volume).map((one) => one.node));
    if (nodes.size > 1) this.replicated.add(volume);
    if (!judged || nodes.size > 0 || !this.replicated.has(volume) || this.consent.accepts(volume)) return;
    this.report('I9', `volume ${volume} had no complete copy after that on ${node}`, { node, volume }, moment);
  }

  /**
   * The volumes that the deletion of the node's VM would destroy, without those whose loss was accepted.
   * @param dataDiskKept its data disk outlives it, with all copies on it.
   */
  lostWith(node: string, dataDiskKept = false): string[] {
    const all = [...this.copies.values()];
    const goes = (copy: VolumeCopy): boolean => goesWithVm(copy, node, dataDiskKept);
    const left = new Set(all.filter((copy) => !goes(copy) && !copy.unique).map(({ volume }) => volume));
    const volumes = new Set(all.filter(goes).map(({ volume }) => volume));
    return [...volumes].filter((volume) => !left.has(volume) && !this.consent.accepts(volume, node));
  }

  /** @param judged false for changes by hand, and before the monitor was armed. */
  vmDeleted(node: string, moment: Moment, judged: boolean, dataDiskKept = false): void {
    const lost = this.lostWith(node, dataDiskKept);
    for (const [key, copy] of this.copies) if (goesWithVm(copy, node, dataDiskKept)) this.copies.delete(key);
    if (!judged || !this.fleet.node(node)) return;
    for (const volume of lost)
      this.report(
        'I9',
        `the VM of ${node} was deleted with the last copy of volume ${volume}`,
        { node, volume },
        moment,
      );
  }
}

function goesWithVm({ node, path }: VolumeCopy, deleted: string, dataDiskKept: boolean): boolean {
  return node === deleted && !(dataDiskKept && (path === undefined || ON_DATA_DISK.test(path)));
}
