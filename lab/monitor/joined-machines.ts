import type { Recorded } from '../world/events.js';

interface Joined {
  node: string;
  /** The ids of its members of etcd that vote. */
  voters: Set<string>;
}

/** Which node has run in each VM, and whether it votes in etcd. It needs no plan, so it also knows nodes that joined late. */
export class JoinedMachines {
  /** By VM id. A VM's successor starts without an entry. */
  private readonly machines = new Map<number, Joined>();
  /** By node: the id of the VM in which it has last booted. */
  private readonly places = new Map<string, number>();

  nodeIn({ vmid }: { vmid: number }): string | undefined {
    return this.machines.get(vmid)?.node;
  }

  hasVote({ vmid }: { vmid: number }): boolean {
    return (this.machines.get(vmid)?.voters.size ?? 0) > 0;
  }

  onEvent(event: Recorded): void {
    if (event.type === 'vm.deleted') this.machines.delete(event.vmid);
    else if (event.type === 'machine.stage') this.places.set(event.node, event.vmid);
    else if (event.type === 'machine.running') this.join(event.node, event.vmid);
    else if (event.type === 'etcd.member') this.onMember(event);
  }

  private join(node: string, vmid: number): Joined {
    const joined = { node, voters: this.machines.get(vmid)?.voters ?? new Set<string>() };
    this.places.set(node, vmid);
    this.machines.set(vmid, joined);
    return joined;
  }

  private onMember({ change, id, node, learners }: Extract<Recorded, { type: 'etcd.member' }>): void {
    const vmid = this.places.get(node);
    // The first member is a voter from the start. All others begin as learners.
    const votes = change === 'promoted' || (change === 'added' && learners === 0);
    if (votes && vmid !== undefined) this.join(node, vmid).voters.add(id);
    if (change === 'removed') for (const { voters } of this.machines.values()) voters.delete(id);
  }
}
