import type { V1PersistentVolume } from '@kubernetes/client-node';
import type { Consent } from '../../../lab/monitor/consent.js';
import { localCopy } from '../../../lab/monitor/copies.js';
import { type DeletedVm, DeletionRule } from '../../../lab/monitor/deletions.js';
import { LastCopyRule } from '../../../lab/monitor/last-copies.js';
import { unnamedContents } from '../../../lab/monitor/vm-contents.js';
import { WrittenData } from '../../../lab/monitor/written-data.js';
import type { World } from '../world/world';
import type { Hosts } from './hosts';

const NOW = { at: 0, seq: 0 };

/** Checks I9 and I17 with the rules of the lab's monitor. The simulated world says which machine has data or a vote. */
export class DeletionWatch {
  private readonly rule: DeletionRule;
  private readonly volumes: LastCopyRule;
  private readonly directories: LastCopyRule;
  private followsAdvice = false;
  /** The VMs that advice has created, and that have never run. */
  private readonly madeByAdvice = new Set<number>();

  constructor(
    private readonly world: World,
    private readonly hosts: Hosts,
    private readonly consent: Consent,
  ) {
    this.volumes = new LastCopyRule({ node: () => undefined } as never, () => undefined, consent);
    this.directories = new LastCopyRule({ node: () => true } as never, (_, what) => this.violate(what, 'I9'), consent);
    const written = new WrittenData((key, copy) => this.directories.onCopy(key, copy, NOW, false));
    world.api.follow('/api/v1/pods', (_, pod, gone) => void (!gone && pod.spec?.containers && written.onPod(pod)));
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
    world.api.follow('/api/v1/persistentvolumes', (path, volume, gone) => {
      const { namespace, name } = volume.spec?.claimRef ?? {};
      consent.onVolume(`${namespace}/${name}`, volume.metadata.uid);
      this.volumes.onCopy(path, gone ? undefined : localCopy(volume as V1PersistentVolume), NOW, false);
    });
    hosts.events.subscribe((event) => {
      // Advice may delete an empty VM that it has made only to move a disk.
      const isEmptyAid = event.type === 'vm.deleted' && this.madeByAdvice.delete(event.vmid) && !event.disks?.length;
      const counts = this.followsAdvice ? !isEmptyAid : 'by' in event && event.by !== 'hand';
      if (event.type === 'vm.created' && this.followsAdvice) this.madeByAdvice.add(event.vmid);
      if (event.type === 'vm.created') consent.onNewVm(world.nodesByVm.get(event.name) ?? event.name);
      if (event.type === 'vm.started') this.madeByAdvice.delete(event.vmid);
      if (event.type === 'vm.deleted') this.checkContents(event, counts);
      this.rule.onEvent(event, counts);
    });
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

  /** A clone has only copies of the node's files. */
  private checkContents(vm: DeletedVm, counts: boolean): void {
    const node = this.nodeIn(vm);
    if (node === undefined || this.world.machines.vms.get(vm.vmid)?.isClone) return;
    this.directories.vmDeleted(node, NOW, counts, vm.dataDiskKept);
    if (counts) for (const what of unnamedContents(node, vm, this.consent)) this.violate(what, 'I9');
  }

  /** Advice names the VM that it deletes. */
  private isPlanned(vm: DeletedVm): boolean {
    const process = this.hosts.processOf(vm.by);
    return process ? this.world.truth.isShown(process, this.nodeIn(vm) ?? vm.name, 'deleted') : this.followsAdvice;
  }

  private nodeIn({ vmid }: DeletedVm): string | undefined {
    return this.world.machines.vms.get(vmid)?.node?.name;
  }

  private violate(what: string, invariant = 'I17'): void {
    this.world.truth.violate(`${invariant}: ${what}${this.followsAdvice ? ', as the advice said' : ''}`);
  }
}
