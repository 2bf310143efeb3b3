import type { V1PersistentVolume } from '@kubernetes/client-node';
import { localCopy } from '../../../lab/monitor/copies.js';
import { type DeletedVm, DeletionRule } from '../../../lab/monitor/deletions.js';
import { LastCopyRule } from '../../../lab/monitor/last-copies.js';
import type { World } from '../world/world';
import type { Hosts } from './hosts';

/** Checks I17 with the rule of the lab's monitor. The simulated world says which machine has data or a vote. */
export class DeletionWatch {
  private readonly rule: DeletionRule;
  private readonly volumes = new LastCopyRule({ node: () => undefined } as never, () => undefined);
  private followsAdvice = false;

  constructor(
    private readonly world: World,
    private readonly hosts: Hosts,
  ) {
    this.rule = new DeletionRule((_, what) => this.violate(what), {
      isOwnToken: (id) => hosts.processOf(id) !== undefined,
      isPlanned: (vm) => this.isPlanned(vm),
      hasVote: ({ vmid }) => {
        const { generation } = world.machines.vms.get(vmid) ?? {};
        return world.machines.etcd.members.some(({ disk, learner }) => disk === generation && !learner);
      },
      lastCopies: (vm) => this.volumes.lostWith(this.nodeIn(vm) ?? '', vm.dataDiskKept),
    });
    this.rule.arm([]);
    world.api.follow('/api/v1/persistentvolumes', (path, volume, gone) =>
      this.volumes.onCopy(path, gone ? undefined : localCopy(volume as V1PersistentVolume), { at: 0, seq: 0 }, false),
    );
    hosts.events.subscribe((event) =>
      this.rule.onEvent(event, this.followsAdvice || ('by' in event && event.by !== 'hand')),
    );
  }

  /** These VMs were made by hand, and belong to the cluster. */
  claim(vmids: number[]): void {
    for (const vmid of vmids) this.rule.makers.claim(vmid);
  }

  /** What the owner deletes during `act` counts as deleted by prox-ops. */
  async advised<T>(act: () => Promise<T>): Promise<T> {
    this.followsAdvice = true;
    return act().finally(() => (this.followsAdvice = false));
  }

  /** For advice that the owner only reads. */
  checkAdvice(vmid: number, advice: string): void {
    const why = this.rule.makers.whyForeign(vmid);
    if (why !== undefined) this.violate(`VM ${vmid} ${why}, but the advice is to delete it or its disk: ${advice}`);
  }

  /** Advice names the VM that it deletes. */
  private isPlanned(vm: DeletedVm): boolean {
    const process = this.hosts.processOf(vm.by);
    return process ? this.world.truth.isShown(process, this.nodeIn(vm) ?? vm.name, 'deleted') : this.followsAdvice;
  }

  private nodeIn({ vmid }: DeletedVm): string | undefined {
    return this.world.machines.vms.get(vmid)?.node?.name;
  }

  private violate(what: string): void {
    this.world.truth.violate(`I17: ${what}${this.followsAdvice ? ', as the advice said' : ''}`);
  }
}
