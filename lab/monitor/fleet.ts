import type { Recorded } from '../world/events.js';
import type { NodeStatus } from './kubernetes.js';

/** A node of the plan, with its VM. */
export interface PlannedNode {
  name: string;
  /** If it differs from the node's name, in a cluster that prox-ops did not create. */
  vmName?: string;
  role: 'controlplane' | 'worker';
  vmid: number;
  /** SMBIOS system UUID. It never changes. */
  uuid: string;
}

/** Versions of a machine. */
export interface Release {
  talos: string;
  schematic: string;
  kubelet: string;
}

/** A VM according to the lab's events. */
export interface WatchedVm {
  vmid: number;
  name: string;
  generation: number;
  /** At its creation. A clone is configured afterwards, and boots with another one. */
  uuid: string;
  bootUuid?: string | undefined;
  running: boolean;
  template: boolean;
  /** It is no VM, and still runs when its node was removed. */
  metal?: true | undefined;
  /** Created through the API after the monitor was armed. */
  late: boolean;
}

/** Stages in which a machine still serves. */
const WORKING_STAGES = new Set(['running', 'upgrading']);

/**
 * State of the nodes, only from the lab's events and Kubernetes' watches. A node is known from the moment the monitor
 * is armed, or the node is first in service, until both its VM and its Kubernetes node are deleted.
 */
export class Fleet {
  private readonly vms = new Map<number, WatchedVm>();
  private readonly machines = new Map<
    string,
    { up: boolean; stage: string; role: PlannedNode['role']; release: Release }
  >();
  private readonly kubernetes = new Map<string, NodeStatus>();
  private readonly deletedInKubernetes = new Set<string>();
  private readonly plan = new Map<string, PlannedNode>();
  /** Nodes that were removed. If a VM with the same name and id is created, it is the same node. */
  private readonly removed = new Map<string, PlannedNode>();
  /** Nodes whose VM was stopped or deleted by hand. */
  private readonly touchedByHand = new Set<string>();
  private armed = false;

  arm(plan: readonly PlannedNode[]): void {
    this.armed = true;
    for (const vm of this.vms.values()) vm.late = false;
    for (const node of plan) this.plan.set(node.name, node);
  }

  disarm(): void {
    this.armed = false;
    this.plan.clear();
    this.removed.clear();
  }

  /** Earlier reports may be about another cluster. */
  forgetKubernetes(): void {
    this.kubernetes.clear();
    this.deletedInKubernetes.clear();
  }

  known(): PlannedNode[] {
    return [...this.plan.values()];
  }

  node(name: string): PlannedNode | undefined {
    return this.plan.get(name);
  }

  /** The known node with this VM name. */
  nodeOfVm(vmName: string): PlannedNode | undefined {
    return this.known().find((node) => isNameOf(vmName, node));
  }

  /** The known node with this VM id. */
  owner(vmid: number): PlannedNode | undefined {
    return this.known().find((node) => node.vmid === vmid);
  }

  vm(vmid: number): WatchedVm | undefined {
    return this.vms.get(vmid);
  }

  release(name: string): Release | undefined {
    return this.machines.get(name)?.release;
  }

  /** Whether the machine runs Talos. A VM can be on without it, for example if it does not boot. */
  isUp(name: string): boolean {
    return this.machines.get(name)?.up === true;
  }

  /** Whether the node's VM was stopped or deleted by hand. */
  wasTouchedByHand(name: string): boolean {
    return this.touchedByHand.has(name);
  }

  /** Whether a known node is cordoned, or its Kubernetes node is deleted. A failure does neither. */
  isTakenOut(name: string): boolean {
    return this.plan.has(name) && (this.kubernetes.get(name)?.cordoned ?? this.deletedInKubernetes.has(name));
  }

  /** Why the node is out of service; empty if it is in service. */
  reasons(name: string): string[] {
    const reasons: string[] = [];
    const planned = this.plan.get(name);
    const vm = this.vms.get(planned?.vmid ?? -1);
    if (!vm || !isNameOf(vm.name, planned ?? { name })) reasons.push('no VM');
    else if (!vm.running) reasons.push('VM stopped');
    const machine = this.machines.get(name);
    if (machine?.up !== true) reasons.push(`machine ${machine?.stage ?? 'unknown'}`);
    const status = this.kubernetes.get(name);
    if (status === undefined) reasons.push('no Kubernetes node');
    else reasons.push(...kubernetesReasons(status));
    return reasons;
  }

  /** Must be called before the rules handle the event. */
  apply(event: Recorded): void {
    switch (event.type) {
      case 'vm.created':
        this.vms.set(event.vmid, { ...pick(event), running: false, late: this.armed && !isByHand(event) });
        this.addIfKnownBefore(event.name, event.vmid);
        break;
      case 'vm.started':
        this.change(event.vmid, { running: true, bootUuid: event.uuid });
        break;
      case 'vm.stopped':
        this.change(event.vmid, { running: false });
        if (isByHand(event)) this.touchedByHand.add(this.nameOf(event.name));
        break;
      case 'vm.deleted':
        this.vmDeleted(event);
        break;
      default:
        this.applyMachine(event);
    }
  }

  applyNode(name: string, status: NodeStatus | undefined): void {
    if (status !== undefined) this.kubernetes.set(name, status);
    else if (this.kubernetes.delete(name)) this.deletedInKubernetes.add(name);
    this.addIfInService(name);
    this.forgetIfGone(name);
  }

  private applyMachine(event: Recorded): void {
    switch (event.type) {
      case 'machine.running': {
        const release = { talos: event.talosVersion, schematic: event.schematic, kubelet: event.kubelet };
        this.machines.set(event.node, { up: true, stage: 'running', role: event.role, release });
        this.addIfInService(event.node);
        break;
      }
      case 'machine.stage':
        this.stage(event.node, event.stage, WORKING_STAGES.has(event.stage));
        break;
      case 'machine.down':
        this.stage(event.node, 'off', false);
        break;
      default:
      // The other events are not about machines.
    }
  }

  private stage(node: string, stage: string, working: boolean): void {
    const machine = this.machines.get(node);
    if (machine) this.machines.set(node, { ...machine, stage, up: working && (machine.up || stage === 'running') });
  }

  private change(vmid: number, changes: Partial<WatchedVm>): void {
    const vm = this.vms.get(vmid);
    if (vm) Object.assign(vm, changes);
  }

  private vmDeleted(event: Extract<Recorded, { type: 'vm.deleted' }>): void {
    const name = this.nameOf(event.name);
    if (isByHand(event)) this.touchedByHand.add(name);
    if (this.vms.get(event.vmid)?.generation === event.generation) this.vms.delete(event.vmid);
    this.forgetIfGone(name);
  }

  private nameOf(vmName: string): string {
    return this.nodeOfVm(vmName)?.name ?? vmName;
  }

  /** A node that was created after the monitor was armed becomes known once it is in service. */
  private addIfInService(name: string): void {
    if (!this.armed) return;
    const planned = this.plan.get(name) ?? { name };
    const vm = [...this.vms.values()].find((candidate) => isNameOf(candidate.name, planned) && candidate.running);
    const machine = this.machines.get(name);
    const status = this.kubernetes.get(name);
    if (!vm || machine?.up !== true || status?.ready !== true || status.cordoned) return;
    this.touchedByHand.delete(name);
    const uuid = vm.bootUuid ?? vm.uuid;
    if (!this.plan.has(name)) this.plan.set(name, { name, role: machine.role, vmid: vm.vmid, uuid });
  }

  private forgetIfGone(name: string): void {
    const node = this.plan.get(name);
    const vm = node && this.vms.get(node.vmid);
    if (!node || this.kubernetes.has(name) || (vm && !vm.metal && isNameOf(vm.name, node))) return;
    if (this.touchedByHand.has(name)) return;
    this.plan.delete(name);
    this.removed.set(name, node);
  }

  private addIfKnownBefore(name: string, vmid: number): void {
    const node = this.removed.get(name);
    if (node?.vmid === vmid) this.plan.set(name, node);
  }
}

/** Whether this was done on a host's console, not through an API. Some faults do that. */
export function isByHand(event: Recorded): boolean {
  return 'by' in event && event.by === 'hand';
}

function kubernetesReasons({ ready, cordoned }: NodeStatus): string[] {
  return [...(ready ? [] : ['not Ready']), ...(cordoned ? ['cordoned'] : [])];
}

function pick({ vmid, name, generation, uuid, template, metal }: Extract<Recorded, { type: 'vm.created' }>) {
  return { vmid, name, generation, uuid, template, ...(metal && { metal }) };
}

function isNameOf(vmName: string, node: Pick<PlannedNode, 'name' | 'vmName'>): boolean {
  return vmName === node.name || vmName === node.vmName;
}
