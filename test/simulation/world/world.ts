import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import type { ClusterPlan, NodePlan } from '../../../config/plan';
import { START, VirtualClock } from '../clock';
import { NO_TROUBLE, type Call, type Process, type Surroundings, type Trouble } from '../process';
import { Hosts } from '../proxmox/hosts';
import { KUSTOMIZATION, Truth } from '../truth';
import { ApiServer } from './apiServer';
import type { Session } from './session';
import { LinstorWorld } from './linstor';
import { LonghornWorld } from './longhorn';
import { RookWorld } from './rook';
import { Machines, schematicOf } from './machines';
import { configurationOf, Settings } from './settings';
import type { Release, Vm } from './vm';
import { Workloads, type Workload } from './workloads';

const GIB = 2 ** 30;
const LINSTOR_DRIVER = 'linstor.csi.linbit.com';
/** A user volume of Talos on the data disk. */
const LONGHORN_DISK = '/var/mnt/longhorn';

/** A volume with its replicas in LINSTOR. */
export interface VolumeSpec {
  name: string;
  nodes: string[];
}

/** Everything outside prox-ops: the cluster, its machines and its storage. */
export class World implements Surroundings {
  readonly clock = this.createClock();
  readonly api = new ApiServer(() => this.clock.now());
  readonly workloads = new Workloads(this.api, this.clock);
  readonly linstor = new LinstorWorld(this.clock);
  readonly machines = new Machines(this.clock, this.api, this.workloads, this.linstor);
  readonly settings = new Settings(this.clock, this.machines);
  readonly truth: Truth = new Truth(this);
  readonly hosts: string[];
  readonly processes = new Map<number, Process>();
  /** The lab's Proxmox, in place of the few answers in clients.ts and proxmoxTasks.ts. */
  readonly proxmox: Hosts | undefined;
  /** What happened, for the reader of a failure. Undefined: not recorded. */
  story: string[] | undefined;
  /** Proxmox shows the options of the VMs, and all machines have a configuration. Only histories need that. */
  showsOptions = false;
  /** The download and the import of a template. */
  buildTemplate = (): Promise<void> => this.clock.delay(60_000);
  /** The machine configuration that prox-ops gives a node. */
  render = configurationOf;
  /** Its machines show their platform, their schematic and the names of their NICs. */
  isAdopted = false;
  /** The name of each node, by the name of its VM in the lab's Proxmox. */
  readonly nodesByVm = new Map<string, string>();
  /** By id: the schematics that the image factory knows. */
  readonly schematics = new Map<string, string>();
  /** Nodes whose VM the provider wants to replace in every update, but in no preview. */
  readonly wrongDiffs = new Set<string>();
  /** Decides what goes wrong with a request. */
  trouble: (call: Call) => Trouble = () => NO_TROUBLE;
  /** May change the answers that a process gets from its clients. */
  onSession: (session: Session) => void = () => undefined;

  constructor(
    readonly plan: ClusterPlan,
    /** Whether data disks outlive the VMs of their nodes. */
    readonly keepsDisks = false,
    /** Those of the lab's Proxmox, if the world has it. */
    labHosts?: string[],
  ) {
    this.hosts = [...new Set(plan.nodes.flatMap(({ host }) => host || []))];
    this.workloads.onVolume = (volume, node, used) => this.linstor.use(volume, node, used);
    this.proxmox = labHosts && new Hosts(this.clock, this.processes, labHosts);
    for (const template of labHosts ? [] : plan.templates) this.addTemplate(template);
  }

  protected createClock(): VirtualClock {
    return new VirtualClock();
  }

  onCall = (call: Call): Trouble => {
    const trouble = this.trouble(call);
    this.truth.hadTrouble ||= trouble.late !== undefined || trouble.answer !== undefined;
    this.truth.noteCall(call);
    return trouble;
  };

  /** Our client uses any API server that is ready. */
  isApiUp(): boolean {
    return this.machines.etcd.hasQuorum() && this.machines.controlPlanes.serving().length > 0;
  }

  tell(what: string): void {
    if (!this.story) return;
    const seconds = Math.round((this.clock.now() - START) / 1000);
    const [minutes, rest] = [Math.floor(seconds / 60), seconds % 60];
    this.story.push(`${String(minutes).padStart(3)}:${String(rest).padStart(2, '0')}  ${what}`);
  }

  /** The cluster runs since long, with this release. */
  build(releaseOf: (node: NodePlan) => Release, workloads: Workload[], volumes: VolumeSpec[]): void {
    for (const node of this.plan.nodes) this.addNode(node, releaseOf(node));
    this.linstor.seed(volumes.map(({ name, nodes }) => ({ name, nodes, sizeGib: 1, placeCount: 2 })));
    for (const { name } of volumes) this.workloads.addVolume(name, LINSTOR_DRIVER);
    for (const workload of workloads) this.workloads.add(workload);
    this.api.put(KUSTOMIZATION, { spec: {}, status: { conditions: [{ type: 'Ready', status: 'True' }] } });
  }

  /** On all workers. Its replicas are on the data disks if these are kept. */
  addLonghorn(volumes: VolumeSpec[], policy: true | 'always-allow'): void {
    const path = this.keepsDisks ? LONGHORN_DISK : '/var/lib/longhorn';
    const drainPolicy = policy === true ? undefined : policy;
    const longhorn = new LonghornWorld(this.clock, this.api, this.workloads, this.workers(), path, drainPolicy);
    for (const { name, nodes } of volumes) longhorn.add(name, nodes);
    this.machines.storage.push(longhorn);
  }

  /** For an update of Kubernetes, whose steps wait for these versions. */
  showApiServerVersions(): void {
    for (const vm of this.machines.vms.values()) {
      if (vm.node?.role !== 'controlplane') continue;
      vm.apiServer = vm.release.kubernetes;
      this.machines.controlPlanes.mirror(vm.name);
    }
  }

  addRook(): void {
    this.machines.storage.push(new RookWorld(this.clock, this.api, this.workloads, this.workers()));
  }

  private workers(): string[] {
    return this.plan.nodes.filter(({ role }) => role === 'worker').map(({ name }) => name);
  }

  addNode(node: NodePlan, release: Release): void {
    const { name, role, host, address, uuid, satellite } = node;
    // Proxmox does not know a machine without a VM, and no request has a negative id.
    const vmId = node.metal ? -1 - this.plan.nodes.indexOf(node) : node.vmId;
    const vm = this.machines.clone({ vmId, name, host, address, release });
    Object.assign(vm, { uuid, running: true, stage: 'running', bootId: `boot-${vm.generation}` } satisfies Partial<Vm>);
    vm.node = { name, role, satellite };
    if (node.hardware.dataDisk !== undefined && this.keepsDisks && !this.proxmox)
      vm.disks = { scsi1: this.addHolder(node) };
    if (role === 'controlplane') this.machines.etcd.bootstrap({ name, address, disk: vm.generation });
    this.machines.register(vm, vm.node);
    if (role === 'controlplane') this.machines.controlPlanes.start(vm, true);
    if (satellite)
      this.linstor.satelliteUp({ node: name, address, generation: this.machines.dataOf(vm), dataBytes: 100 * GIB });
  }

  /** As operations/src/dataDisk/holder.ts creates it. @returns the volume. */
  addHolder({ name, vmId, host }: NodePlan): string {
    const id = HOLDERS + vmId;
    if (this.machines.vms.has(id)) return volumeOf(vmId);
    const release = { talos: '', kubernetes: '', schematic: '' };
    const holder = this.machines.clone({ vmId: id, name: `${name}-data`, host, address: '', release });
    holder.tags = `prox-ops;simulated;data-of-${name}`;
    holder.disks = { unused0: volumeOf(vmId) };
    return volumeOf(vmId);
  }

  /** A volume of a provisioner such as local-path. @returns a function that moves its data away. */
  addLocalVolume(node: string): () => void {
    return this.addVolumeOf(node, `local-${node}`, '/var/local-path', 'cache');
  }

  /** The same on the node's data disk. */
  addPhotos(node: string): void {
    this.addVolumeOf(node, 'photos', `${LONGHORN_DISK}/photos`, 'photos');
  }

  private addVolumeOf(node: string, name: string, folder: string, claim: string): () => void {
    const path = `/api/v1/persistentvolumes/${name}`;
    const expression = { key: 'kubernetes.io/hostname', operator: 'In', values: [node] };
    this.api.put(path, {
      spec: {
        local: { path: folder },
        claimRef: { namespace: 'default', name: claim },
        nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [expression] }] } },
      },
      status: { phase: 'Bound' },
    });
    return () => this.api.remove(path);
  }

  private addTemplate({ vmId, name, host, release, variant }: ClusterPlan['templates'][number]): void {
    const schematic = schematicOf(variant);
    const vm = this.machines.clone({ vmId, name, host, address: '', release: { ...release, schematic } });
    vm.template = true;
  }

  site(): ProxmoxSite {
    const storage = { kind: 'rbd', shared: true, available: true, content: ['images', 'import'], free: 2 ** 42 };
    return {
      quorate: true,
      hosts: this.hosts.map((name) => ({ name, online: true, memory: 512 * GIB, memoryUsed: 64 * GIB })),
      guests: [...this.machines.vms.values()]
        .filter(({ vmId }) => vmId > 0)
        .map((vm) => ({
          vmid: vm.vmId,
          name: vm.name,
          host: vm.host,
          template: vm.template === true,
          running: vm.running,
          memory: 8 * GIB,
          ...(vm.lock !== undefined && { lock: vm.lock }),
        })),
      storages: this.hosts.flatMap((host) => ['ceph', 'local'].map((name) => ({ name, host, ...storage }))),
      mappings: new Map(),
    };
  }

  isAlive(pid: number): boolean {
    return this.processes.get(pid)?.alive === true;
  }
}

const HOLDERS = 1_000_000;

/** The data disk of the node with this VM. */
export function volumeOf(vmId: number): string {
  return `ceph:vm-${HOLDERS + vmId}-disk-0`;
}
