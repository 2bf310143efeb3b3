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
  private readonly expendable = new Set<string>();
  /** Volumes that have had copies on two nodes. */
  private readonly replicated = new Set<string>();

  constructor(
    private readonly fleet: Fleet,
    private readonly report: Report,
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
    if (!judged || nodes.size > 0 || !this.replicated.has(volume) || this.expendable.has(volume)) return;
    this.report('I9', `volume ${volume} had no complete copy after that on ${node}`, { node, volume }, moment);
  }

  allowLoss(volume: string): void {
    this.expendable.add(volume);
  }

  /**
   * @param judged false for changes by hand, and before the monitor was armed.
   * @param dataDiskKept its data disk outlives it, with all copies on it.
   */
  vmDeleted(node: string, moment: Moment, judged: boolean, dataDiskKept = false): void {
    const isKept = ({ path }: VolumeCopy): boolean => dataDiskKept && (path === undefined || ON_DATA_DISK.test(path));
    const lost = [...this.copies].filter(([, copy]) => copy.node === node && !isKept(copy));
    for (const [key] of lost) this.copies.delete(key);
    if (!judged || !this.fleet.node(node)) return;
    const left = new Set([...this.copies.values()].filter(({ unique }) => !unique).map(({ volume }) => volume));
    for (const volume of new Set(lost.map(([, copy]) => copy.volume))) {
      if (left.has(volume) || this.expendable.has(volume)) continue;
      this.report(
        'I9',
        `the VM of ${node} was deleted with the last copy of volume ${volume}`,
        { node, volume },
        moment,
      );
    }
  }
}
