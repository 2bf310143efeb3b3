import type { VirtualClock } from '../clock';
import type { Any, ApiServer } from './apiServer';
import { ControlPlanes } from './controlPlanes';
import { Etcd } from './etcd';
import type { LinstorWorld } from './linstor';
import { Outside } from './outside';
import type { DiskStorage } from './diskStorage';
import type { Symptoms } from './symptoms';
import type { BootEntry, Defect, Vm } from './vm';
import type { Workloads } from './workloads';

/** Milliseconds. */
const BOOTS = 3_000;
const INSTALLS = 4_000;
const KUBELET = 2_000;
const SATELLITE = 1_500;
const SHUTS_DOWN = 15_000;
const HA_ACTS = 10_000;
const SILENT_AFTER = 40_000;
const DATA_BYTES = 100 * 2 ** 30;

/** The VMs, the machines in them, and their kubelets. */
export class Machines {
  readonly vms = new Map<number, Vm>();
  readonly etcd: Etcd;
  readonly controlPlanes: ControlPlanes;
  readonly storage: DiskStorage[] = [];
  readonly outside = new Outside((vm) => this.run(vm));
  /** By node. */
  readonly symptoms = new Map<string, Symptoms>();
  /** The next machine that gets a release has this defect with it. */
  nextDefect: Defect | undefined;
  onBoot: (vm: Vm) => void = () => undefined;
  onStop: (vm: Vm) => void = () => undefined;
  /** The address that DHCP would give the machine now. Undefined if it does not use DHCP. */
  leaseOf: (vm: Vm) => string | undefined = () => undefined;
  hasUplink: (vm: Vm) => boolean = () => true;
  private generation = 1;

  constructor(
    private readonly clock: VirtualClock,
    private readonly api: ApiServer,
    private readonly workloads: Workloads,
    private readonly linstor: LinstorWorld,
  ) {
    this.controlPlanes = new ControlPlanes(clock, api, (vm) => this.lacks(vm, 'API server'));
    this.etcd = new Etcd(
      clock,
      (address) => {
        const vm = this.at(address);
        return vm?.stage === 'running' && !vm.hasOldEtcd && !this.lacks(vm, 'etcd');
      },
      (address, runs) => {
        const vm = this.at(address);
        if (vm && runs) this.controlPlanes.start(vm);
        else if (vm) this.controlPlanes.stop(vm.name);
      },
    );
    workloads.isAlive = (name) => this.serves(name);
  }

  /** The running machine with this address. */
  at(address: string): Vm | undefined {
    return this.find((vm) => vm.running && vm.address === address && vm.template !== true && !vm.isClone);
  }

  of(node: string): Vm | undefined {
    return this.find((vm) => vm.node?.name === node && !vm.isClone);
  }

  /** Whether the node's kubelet works. */
  serves(node: string): boolean {
    const vm = this.of(node);
    return vm?.stage === 'running' && !this.lacks(vm, 'kubelet');
  }

  /** Whether a defect of its release or a fault of its node keeps this part from working. */
  private lacks(vm: Vm, part: NonNullable<Symptoms['breaks']>[number]): boolean {
    return vm.broken === part || this.symptoms.get(vm.node?.name ?? '')?.breaks?.includes(part) === true;
  }

  private isPluggedIn(vm: Vm): boolean {
    return this.hasUplink(vm) && !this.lacks(vm, 'network');
  }

  /** Those that can run start again. */
  restartServices(vm: Vm): void {
    this.leave(vm);
    this.run(vm);
  }

  /** Whether its Talos API answers. A worker gets the certificate for that from a control plane, whose trustd needs the time. */
  answers(vm: Vm): boolean {
    if (vm.stage === 'booting') return false;
    if (!this.outside.waits(vm) || vm.node?.role === 'controlplane') return true;
    return this.find(({ node, stage }) => node?.role === 'controlplane' && stage === 'running') !== undefined;
  }

  /** The VM that owns the data disk of this one, if it is not itself. */
  holderOf({ disks }: Vm): Vm | undefined {
    const volume = disks?.scsi1;
    return volume === undefined ? undefined : this.find((vm) => vm.disks?.unused0 === volume);
  }

  keepsData(vm: Vm): boolean {
    return vm.data?.isKept ?? this.holderOf(vm) !== undefined;
  }

  hasDataDisk({ data, disks }: Vm): boolean {
    return (data?.id ?? disks?.scsi1) !== undefined;
  }

  private find(isWanted: (vm: Vm) => boolean): Vm | undefined {
    for (const vm of this.vms.values()) if (isWanted(vm)) return vm;
    return undefined;
  }

  /** Which disks have the node's data: they differ for each VM, unless another one owns them. */
  dataOf(vm: Vm): number {
    return vm.data?.id ?? (this.holderOf(vm) ?? vm).generation;
  }

  clone(vm: Pick<Vm, 'vmId' | 'name' | 'host' | 'release' | 'address'>): Vm {
    const made: Vm = { ...vm, uuid: '', running: false, stage: 'off', bootId: '', generation: this.generation++ };
    this.vms.set(vm.vmId, made);
    return made;
  }

  start(vm: Vm): void {
    if (vm.running) return;
    vm.running = true;
    choose(vm, defaultOf(vm));
    this.boot(vm);
  }

  boot(vm: Vm): void {
    vm.stage = 'booting';
    this.onBoot(vm);
    vm.bootId = `boot-${vm.generation}-${this.clock.now()}`;
    vm.bootedAt = this.clock.now();
    vm.isUnplugged = !this.isPluggedIn(vm);
    this.takeLease(vm);
    this.later(vm, BOOTS, () => this.endBoot(vm));
  }

  private endBoot(vm: Vm): void {
    if (vm.broken === 'boot' || vm.isUnplugged) return;
    if (vm.node) this.run(vm);
    else vm.stage = 'maintenance';
  }

  private takeLease(vm: Vm): void {
    const address = this.leaseOf(vm) ?? vm.address;
    if (address === vm.address) return;
    vm.address = address;
    if (!vm.isClone) this.etcd.readdress(vm.copyOf ?? vm.generation, address);
  }

  /** Call when a bridge has lost its uplink, or has got it back. */
  followUplinks(): void {
    for (const vm of this.vms.values()) {
      if (!vm.running || this.isPluggedIn(vm) !== (vm.isUnplugged ?? false)) continue;
      vm.isUnplugged = !vm.isUnplugged;
      vm.stage = 'booting';
      if (vm.isUnplugged) this.leave(vm);
      else this.endBoot(vm);
    }
  }

  /** The machine got its configuration, and installs itself. */
  configure(vm: Vm, node: NonNullable<Vm['node']>): void {
    vm.node = node;
    vm.stage = 'installing';
    this.outside.forgetImages(vm);
    this.later(vm, INSTALLS, () => this.run(vm));
  }

  /** A running machine got another configuration. Talos loads the modules of DRBD, but unloads none. */
  reconfigure(vm: Vm, node: NonNullable<Vm['node']>): void {
    const had = vm.node?.satellite === true;
    vm.node = node;
    if (node.satellite && !had) this.startSatellite(vm, 0);
  }

  /** A defect belongs to the release, so the next release cures it. */
  spoil(vm: Vm): void {
    vm.broken = this.nextDefect;
    if (vm.broken) vm.wasBroken = true;
    this.nextDefect = undefined;
  }

  /** As GRUB and sd-boot: the former default stays in the menu, also if the machine runs the other entry. */
  install(vm: Vm, entry: BootEntry): void {
    vm.otherEntry = defaultOf(vm);
    vm.nextBoot = entry;
  }

  upgrade(vm: Vm, talos: string, schematic = vm.release.schematic): void {
    this.install(vm, { talos, schematic });
    this.reboot(vm);
    this.spoil(vm);
  }

  /** `talosctl rollback`, and Talos' own fallback: the other entry becomes the default. */
  revert(vm: Vm): void {
    this.install(vm, vm.otherEntry!);
    this.reboot(vm);
  }

  /** The default stays as it is. */
  bootFromMenu(vm: Vm): void {
    this.reboot(vm, vm.otherEntry);
  }

  /** Neither part needs a reboot. */
  setKubernetes(vm: Vm, apiServer: string, kubelet: string): void {
    const before = { ...vm };
    vm.release = { ...vm.release, kubernetes: kubelet };
    if (vm.apiServer !== undefined) vm.apiServer = apiServer;
    if (vm.stage !== 'running' || (before.apiServer === vm.apiServer && before.release.kubernetes === kubelet)) return;
    if (this.nextDefect !== 'boot') this.spoil(vm);
    if (before.apiServer !== vm.apiServer) this.controlPlanes.restartApiServer(vm);
    if (!this.lacks(vm, 'kubelet')) this.later(vm, KUBELET, () => vm.node && this.register(vm, vm.node));
  }

  /** It reports its node again, or falls silent. */
  restartKubelet(vm: Vm): void {
    const { node } = vm;
    if (node && this.lacks(vm, 'kubelet')) this.noticeSilence(node.name);
    else if (node) this.later(vm, KUBELET, () => this.register(vm, node));
  }

  stop(vm: Vm): void {
    if (!vm.running) return;
    vm.running = false;
    vm.stage = 'off';
    this.leave(vm);
    // The kubelet and the services of the machine that shared its address or its name report again.
    const twin = vm.isClone && vm.node ? this.of(vm.node.name) : this.at(vm.address);
    if (twin?.stage === 'running') this.run(twin);
    this.onStop(vm);
  }

  /** Talos ignores the request while it boots. */
  shutDown(vm: Vm): void {
    if (vm.stage !== 'running' && !vm.isUnplugged) return;
    vm.stage = 'shutting down';
    this.controlPlanes.vip.resign(vm.name);
    this.leave(vm);
    this.later(vm, SHUTS_DOWN, () => {
      if (vm.hangs) return;
      this.stop(vm);
      this.clock.after(HA_ACTS, () => void (vm.ha === 'started' && this.start(vm)));
    });
  }

  /** Proxmox asks the guest, and cuts its power after the timeout. */
  shutDownWithin(vm: Vm, ms: number): void {
    if (vm.ha) vm.ha = 'stopped';
    this.shutDown(vm);
    this.later(vm, ms, () => this.stop(vm));
  }

  reboot(vm: Vm, entry = defaultOf(vm)): void {
    choose(vm, entry);
    this.controlPlanes.vip.resign(vm.name);
    this.leave(vm);
    if (vm.broken === 'boot') vm.broken = undefined;
    this.boot(vm);
  }

  destroy(vm: Vm): void {
    const { node } = vm;
    const isKept = this.keepsData(vm);
    this.stop(vm);
    if (node) for (const storage of this.storage) storage.disksDeleted(node.name, isKept);
    if (this.vms.get(vm.vmId) === vm) this.vms.delete(vm.vmId);
  }

  /** Runs `act` only if the machine was neither stopped nor rebooted meanwhile. */
  private later(vm: Vm, ms: number, act: () => void): void {
    const { bootId } = vm;
    this.clock.after(ms, () => {
      if (vm.running && vm.bootId === bootId) act();
    });
  }

  private run(vm: Vm): void {
    const { node } = vm;
    if (!node || vm.isUnplugged) return;
    vm.stage = this.outside.holdsBack(vm) ? 'installing' : 'running';
    if (vm.stage !== 'running') return;
    if (node.role === 'controlplane' && !vm.hasOldEtcd && !this.lacks(vm, 'etcd'))
      this.etcd.start({ name: node.name, address: vm.address, disk: vm.copyOf ?? vm.generation });
    if (this.lacks(vm, 'kubelet')) return;
    this.later(vm, KUBELET, () => this.register(vm, node));
    if (node.satellite && !vm.isClone) this.startSatellite(vm, KUBELET);
  }

  private startSatellite(vm: Vm, wait: number): void {
    const { address } = vm;
    this.later(vm, wait + SATELLITE, () => {
      const { node } = vm;
      if (node?.satellite !== true || (vm.data && !this.hasDataDisk(vm))) return;
      this.linstor.satelliteUp({ node: node.name, address, generation: this.dataOf(vm), dataBytes: DATA_BYTES });
    });
  }

  /** Needs the API server. An existing Node object keeps its cordon, labels and annotations. */
  register(vm: Vm, { name, role }: NonNullable<Vm['node']>): void {
    if (!this.etcd.hasQuorum())
      return this.later(vm, KUBELET, () => this.register(vm, { name, role, satellite: false }));
    const path = `/api/v1/nodes/${name}`;
    this.api.change(path, {
      metadata: {
        name,
        labels: { 'kubernetes.io/hostname': name, ...(role === 'controlplane' && { [CONTROL_PLANE.key]: '' }) },
      },
      spec: this.api.at(path)?.spec ?? (role === 'controlplane' ? { taints: [CONTROL_PLANE] } : {}),
      status: nodeStatus(vm),
    });
    if (this.controlPlanes.serving().includes(name)) this.controlPlanes.mirror(name);
    this.workloads.restart(name);
    for (const storage of this.storage) storage.update();
  }

  /** The machine is off or reboots. Kubernetes notices it after a while. */
  private leave(vm: Vm): void {
    const { node } = vm;
    if (!node) return;
    if (node.role === 'controlplane') this.etcd.stop(vm.address);
    this.controlPlanes.stop(node.name);
    this.linstor.satelliteDown(node.name);
    for (const storage of this.storage) storage.update();
    this.noticeSilence(node.name);
  }

  private noticeSilence(node: string): void {
    this.clock.after(SILENT_AFTER, () => {
      const path = `/api/v1/nodes/${node}`;
      if (this.serves(node) || !this.api.at(path)) return;
      const [before] = this.api.at(path).status?.conditions ?? [];
      const lastTransitionTime =
        before?.status === 'Unknown' ? before.lastTransitionTime : new Date(this.clock.now()).toISOString();
      this.api.change(path, { status: { conditions: [{ type: 'Ready', status: 'Unknown', lastTransitionTime }] } });
      this.workloads.fail(node);
    });
  }
}

function defaultOf({ nextBoot, release: { talos, schematic } }: Vm): BootEntry {
  return nextBoot ?? { talos, schematic };
}

/** The boot loader starts this entry. */
function choose(vm: Vm, entry: BootEntry): void {
  const next = defaultOf(vm);
  vm.release = { ...vm.release, ...entry };
  vm.nextBoot = next.talos === entry.talos && next.schematic === entry.schematic ? undefined : next;
}

const CONTROL_PLANE = { key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' };

function nodeStatus({ address, uuid, release, bootId, generation, broken }: Vm): Any {
  return {
    addresses: [{ type: 'InternalIP', address }],
    allocatable: { cpu: '8', memory: '16Gi', pods: '110' },
    conditions: [
      { type: 'Ready', status: 'True' },
      ...(broken === 'memory' ? [{ type: 'MemoryPressure', status: 'True' }] : []),
    ],
    nodeInfo: {
      systemUUID: uuid,
      kubeletVersion: release.kubernetes,
      bootID: bootId,
      machineID: `machine-${generation}`,
      osImage: `Talos (${release.talos})`,
    },
  };
}

export function schematicOf(variant: string): string {
  return Buffer.from(variant).toString('hex');
}
