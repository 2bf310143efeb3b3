import type { Recorded } from '../world/events.js';
import type { Report } from './verdict.js';

interface Deletion {
  event: Extract<Recorded, { type: 'vm.deleted' }>;
  /** What Proxmox had at that moment. */
  present: ReadonlySet<string>;
  /** What the deleted VM named, and Proxmox did not have. */
  lacked: string[];
}

/**
 * I16: no VM is deleted for a replacement while something that its successor needs is missing. What a successor needs
 * shows only in the requests that create it. So each part that these name in vain is compared with what Proxmox had
 * when the old VM was deleted. A part that has vanished since is no fault of the deletion.
 */
export class SuccessorRule {
  /** By the VM's name, until a VM with that name runs again. */
  private readonly deletions = new Map<string, Deletion>();
  private last: Recorded | undefined;

  constructor(
    private readonly report: Report,
    private readonly parts: () => ReadonlySet<string>,
  ) {}

  /** @param counts a deletion is that of a program, in a cluster that is watched. */
  onEvent(event: Recorded, counts: boolean): void {
    const { last } = this;
    this.last = event;
    if (event.type === 'vm.started') this.deletions.delete(event.name);
    else if (event.type === 'vm.lacks') this.checkNeeds(event.name, event.missing);
    else if (event.type === 'vm.deleted' && counts && !event.template && !this.deletions.has(event.name)) {
      const lacked = last?.type === 'vm.lacks' && last.vmid === event.vmid ? last.missing : [];
      this.deletions.set(event.name, { event, present: this.parts(), lacked });
    }
  }

  /**
   * A program may notice too late what is missing, and then send no request at all. So a node that is left without a VM
   * counts as needing what its old VM lacked. Call when no run is at work.
   * @param isNode whether the node of a VM still belongs to the cluster.
   */
  checkMissing(isNode: (vmName: string) => boolean): void {
    for (const [name, { lacked }] of this.deletions)
      if (lacked.length > 0 && isNode(name)) this.checkNeeds(name, lacked);
  }

  private checkNeeds(name: string, needed: string[]): void {
    const deletion = this.deletions.get(name);
    const missing = needed.filter((part) => deletion?.present.has(part) === false);
    if (!deletion || missing.length === 0) return;
    const { event } = deletion;
    const what = `VM ${event.vmid} '${name}' was deleted while its successor lacked ${missing.join(' and ')}`;
    this.deletions.delete(name);
    this.report('I16', what, { event, missing }, event);
  }
}
