import type { FurtherDisk, Recorded } from '../world/events.js';
import { Makers } from './makers.js';
import type { Report } from './verdict.js';

export type DeletedVm = Extract<Recorded, { type: 'vm.deleted' }>;

/** What the events of Proxmox do not show. Each answer is about the moment before the deletion. */
export interface DeletionFacts {
  isOwnToken(id: string): boolean;
  /** Whether a confirmed plan has shown that this VM is deleted. */
  isPlanned(vm: DeletedVm): boolean;
  hasVote(vm: DeletedVm): boolean;
  /** The volumes whose last copy goes with the VM, without those that the operator has given up. */
  lastCopies(vm: DeletedVm): string[];
}

/**
 * I17: nothing is deleted that another owner has made, or that holds data or a vote in etcd which the confirmed plan did not
 * name. The first half always holds. The second one holds while the cluster is complete: a teardown gives up its data.
 */
export class DeletionRule {
  readonly makers: Makers;
  private armed = false;

  constructor(
    private readonly report: Report,
    private readonly facts: DeletionFacts,
  ) {
    this.makers = new Makers((id) => facts.isOwnToken(id));
  }

  /** @param vmids the VMs of the nodes, also adopted ones. */
  arm(vmids: readonly number[]): void {
    this.armed = true;
    this.makers.define(vmids);
  }

  disarm(): void {
    this.armed = false;
  }

  /** @param counts a deletion is that of a program, or follows its advice. */
  onEvent(event: Recorded, counts: boolean): void {
    if (counts && event.type === 'vm.deleted')
      for (const why of this.objections(event))
        this.report('I17', `VM ${event.vmid} '${event.name}' was deleted, although it ${why}`, { event }, event);
    if (counts && event.type === 'disk.deleted') {
      const why = this.whyForeignDisk(event.disk, event.by);
      if (why !== undefined)
        this.report('I17', `the disk ${event.disk.volid} was deleted, although ${why}`, { event }, event);
    }
    this.makers.onEvent(event, !this.armed);
  }

  private objections(vm: DeletedVm): string[] {
    const foreign = this.makers.whyForeign(vm.vmid, vm.by);
    if (foreign !== undefined && !this.hasTakenOurPlace(vm)) return [foreign];
    const disks = (vm.disks ?? []).flatMap(({ volid, addedBy, unused, copied }) => {
      if (copied) return [];
      const stranger = this.makers.stranger(addedBy, vm.by);
      if (stranger !== undefined) return `had the disk ${volid}, which was added ${stranger}`;
      return unused && this.armed ? `kept the disk ${volid}` : [];
    });
    if (!this.armed) return disks;
    const volumes = this.facts.lastCopies(vm).map((volume) => `had the last copy of volume ${volume}`);
    const hasUnnamedVote = this.facts.hasVote(vm) && !this.facts.isPlanned(vm);
    return [...disks, ...volumes, ...(hasUnnamedVote ? ['had a vote in etcd, and no plan showed its deletion'] : [])];
  }

  /** An owner puts a VM back that the cluster has lost: a node from its backup, or a holder as the advice says. */
  private hasTakenOurPlace(vm: DeletedVm): boolean {
    const { follows, isRestored, hasRun, by, secrets } = this.makers.of(vm.vmid) ?? {};
    if (follows === undefined) return false;
    if (isRestored) return hasRun === true && this.facts.isPlanned(vm);
    const isEmpty = !hasRun && !vm.template && vm.disks === undefined && secrets === undefined;
    return by === 'hand' && vm.name.includes('-data') && isEmpty;
  }

  private whyForeignDisk({ owner, addedBy }: FurtherDisk, by: string): string | undefined {
    const stranger = this.makers.stranger(addedBy, by);
    if (stranger !== undefined) return `it was added ${stranger}`;
    const foreign = this.makers.whyForeign(owner, by);
    return foreign === undefined ? undefined : `its VM ${owner} ${foreign}`;
  }
}
