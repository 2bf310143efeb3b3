import { createHash } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { TalosError, type Talos } from '../../../operations/src/clients/talos';
import {
  type EtcdMember,
  type EtcdStatus,
  type MachineStatus,
  type TalosVolume,
} from '../../../operations/src/clients/talosOutput';
import { type Memberships, type VmMemberships } from '../../../operations/src/clients/proxmox/memberships';
import { type Proxmox, type ProxmoxVm } from '../../../operations/src/clients/proxmox/client';
import { type ProxmoxSite } from '../../../operations/src/clients/proxmox/inventory';

export interface FakeMachine {
  address: string;
  uuid: string;
  stage: string;
  ready: boolean;
  /** Whether the Talos API answers. */
  reachable: boolean;
  version: string;
  schematic: string;
  bootId: string;
  /** Conditions that Talos waits for. */
  unmet?: string[];
  /** Names of the user volumes on its data disk. */
  userVolumes?: string[];
  /** UUID of the partition table on its data disk. */
  dataDisk?: string | undefined;
  /** Its user volumes are not mounted. */
  unmounted?: boolean;
  moreVolumes?: TalosVolume[];
  loopPools?: string[];
  downloadedBytes?: number;
  /** Absent: no etcd runs there. */
  member?: EtcdMember & { raftIndex: number; raftAppliedIndex: number; errors: string };
  /** Its member has left, so etcd is stopped until the next boot. */
  etcdStopped?: boolean;
  /** Why its API server is not ready, although it has etcd. */
  apiTrouble?: string | undefined;
  configuration?: string;
  /** By service. */
  logs?: Record<string, string[]>;
  /** Version of the settings of its static pods. */
  configVersion?: string;
}

/** A complete etcd snapshot: a bolt database with its checksum. */
export function snapshotBytes(): Buffer {
  const database = Buffer.alloc(8192);
  database.writeUInt32LE(0xed0cdaed, 16);
  return Buffer.concat([database, createHash('sha256').update(database).digest()]);
}

export const STATIC_PODS = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];

export class FakeTalos implements Talos {
  readonly machines = new Map<string, FakeMachine>();
  readonly writes: string[] = [];
  /** The content of the next snapshot. */
  snapshot = snapshotBytes();
  /** Called for every reboot. */
  onReboot: (machine: FakeMachine) => void = () => undefined;
  /** Called for every configuration that is applied. */
  onConfiguration: (machine: FakeMachine) => void = () => undefined;
  /** If true, a leave returns an error, although it works. */
  leaveCutOff = false;
  /** If true, a leave reports success, but the member stays. */
  leaveIgnored = false;

  async machineStatus(address: string): Promise<MachineStatus> {
    const machine = this.reached(address);
    if (machine.stage === 'maintenance')
      throw new TalosError('foreign', 'x509: certificate signed by unknown authority');
    return Promise.resolve({ stage: machine.stage, ready: machine.ready, unmet: machine.unmet ?? [] });
  }

  async machineConfiguration(address: string): Promise<string> {
    return Promise.resolve(this.reached(address).configuration ?? '');
  }

  async applyConfiguration(address: string, text: string, mode: string): Promise<void> {
    const machine = this.reached(address);
    this.writes.push(`apply ${address} ${mode}`);
    if (mode !== 'staged') machine.configuration = text;
    return Promise.resolve(this.onConfiguration(machine));
  }

  async logs(address: string, source: string): Promise<string[]> {
    return Promise.resolve([...(this.reached(address).logs?.[source] ?? [])]);
  }

  async clock(address: string, server = 'ntp'): Promise<{ server: string; machine: number; reference: number }> {
    this.reached(address);
    if (server.endsWith('.invalid')) throw new TalosError('other', `lookup ${server}: no such host`);
    return Promise.resolve({ server, machine: 0, reference: 0 });
  }

  async maintenanceStatus(address: string): Promise<MachineStatus> {
    const { stage, ready } = this.reached(address);
    return Promise.resolve({ stage, ready, unmet: [] });
  }

  async extensions(address: string): Promise<{ name: string; version: string }[]> {
    return Promise.resolve([
      { name: 'drbd', version: '9.2' },
      { name: 'schematic', version: this.reached(address).schematic },
    ]);
  }

  async volumes(address: string): Promise<TalosVolume[]> {
    const { userVolumes = [], unmounted, moreVolumes = [] } = this.reached(address);
    const state = unmounted ? { phase: 'waiting', disk: '' } : { phase: 'ready', disk: '/dev/sdb' };
    const data = userVolumes.map((name) => ({ id: `u-${name}`, ...state }));
    // A user volume of the type `directory` is on the system disk.
    return Promise.resolve([
      { id: 'EPHEMERAL', phase: 'ready', disk: '/dev/sda' },
      { id: 'u-scratch', phase: 'ready', disk: '' },
      ...data,
      ...moreVolumes,
    ]);
  }

  async downloadedBytes(address: string): Promise<number> {
    return Promise.resolve(this.reached(address).downloadedBytes ?? 0);
  }

  async loopPools(address: string): Promise<string[]> {
    return Promise.resolve(this.reached(address).loopPools ?? []);
  }

  async dataDiskContents(address: string): Promise<string[]> {
    const { dataDisk } = this.reached(address);
    return Promise.resolve(dataDisk ? [dataDisk] : []);
  }

  async version(address: string): Promise<string> {
    return Promise.resolve(this.reached(address).version);
  }

  async systemUuid(address: string): Promise<string> {
    return Promise.resolve(this.reached(address).uuid);
  }

  async specs(address: string, kind: string): Promise<Record<string, unknown>[]> {
    const { uuid } = this.reached(address);
    return Promise.resolve(kind === 'systeminformation' ? [{ uuid }] : []);
  }

  async readFile(address: string): Promise<string> {
    this.reached(address);
    return Promise.resolve('');
  }

  async bootId(address: string): Promise<string> {
    return Promise.resolve(this.reached(address).bootId);
  }

  async etcdMembers(address: string): Promise<EtcdMember[]> {
    this.memberAt(address);
    const members = [...this.machines.values()].flatMap(({ member }) => (member ? [member] : []));
    return Promise.resolve(
      [...members, ...this.dead].map(({ id, hostname, peerUrls, learner }) => ({ id, hostname, peerUrls, learner })),
    );
  }

  /** Members in the list without a machine. */
  readonly dead: EtcdMember[] = [];

  async etcdStatus(address: string): Promise<EtcdStatus> {
    const { id, raftIndex, raftAppliedIndex, learner, errors } = this.memberAt(address);
    return Promise.resolve({ id, leader: 'a1', raftIndex, raftAppliedIndex, learner, errors });
  }

  async etcdSnapshot(address: string, file: string): Promise<void> {
    this.memberAt(address);
    await writeFile(file, this.snapshot);
  }

  async etcdForfeitLeadership(address: string): Promise<void> {
    this.memberAt(address);
    this.writes.push(`forfeit ${address}`);
    return Promise.resolve();
  }

  async etcdLeave(address: string): Promise<void> {
    this.memberAt(address);
    this.writes.push(`leave ${address}`);
    const machine = this.machines.get(address);
    if (machine && !this.leaveIgnored) {
      delete machine.member;
      machine.etcdStopped = true;
    }
    if (this.leaveCutOff) throw new TalosError('unreachable', 'error reading from server: EOF');
    return Promise.resolve();
  }

  async etcdRemoveMember(via: string, id: string): Promise<void> {
    this.memberAt(via);
    this.writes.push(`remove ${id}`);
    const index = this.dead.findIndex((member) => member.id === id);
    if (index >= 0) this.dead.splice(index, 1);
    for (const machine of this.machines.values()) if (machine.member?.id === id) delete machine.member;
    return Promise.resolve();
  }

  /** Why the machine refuses a snapshot; undefined if it accepts it. */
  refusedSnapshot: string | undefined;

  async recoverEtcd(address: string, snapshot: string): Promise<void> {
    const machine = this.reached(address);
    if (this.refusedSnapshot !== undefined) throw new TalosError('other', this.refusedSnapshot);
    if (machine.member) throw new TalosError('other', 'code = AlreadyExists desc = etcd data directory is not empty');
    this.writes.push(`recover ${address} ${snapshot}`);
    const hostname = [...machine.address.split('.')].at(-1) ?? '';
    const raft = { raftIndex: 100, raftAppliedIndex: 100, errors: '' };
    machine.member = {
      ...{ id: 'b1', hostname: `c${hostname}`, peerUrls: [`https://${address}:2380`], learner: false },
      ...raft,
    };
    return Promise.resolve();
  }

  async serviceState(address: string): Promise<string> {
    const { etcdStopped } = this.reached(address);
    return Promise.resolve(etcdStopped ? 'Finished: Service finished successfully' : 'Preparing: Running pre state');
  }

  /** The address of the machine that has the VIP. */
  vip: string | undefined;
  /** So many restarts of the kubelet do not move the VIP. */
  ignoredRestarts = 0;

  readonly apiServers = {
    refuses: async (address?: string) => /answers 40[13]/.test((await this.apiServers.notReady(address)) ?? ''),
    notReady: (address = this.vip): Promise<string | undefined> => {
      const machine = this.machines.get(address ?? '');
      return Promise.resolve(!machine || machine.member ? machine?.apiTrouble : 'not ready: etcd');
    },
    holdsVip: (address: string): Promise<boolean> => Promise.resolve(this.vip === address),
  };

  async restartKubelet(address: string): Promise<void> {
    const machine = this.reached(address);
    this.writes.push(`restart kubelet ${address}`);
    if (this.vip === address && machine.member && this.ignoredRestarts-- <= 0)
      this.vip = [...this.machines.values()].find((other) => other !== machine && other.member)?.address ?? address;
    return Promise.resolve();
  }

  async stopContainer(address: string, id: string): Promise<void> {
    this.reached(address);
    this.writes.push(`stop ${id}`);
    return Promise.resolve();
  }

  async staticPods(address: string): ReturnType<Talos['staticPods']> {
    const { member, configVersion } = this.reached(address);
    const annotations = configVersion === undefined ? {} : { 'talos.dev/config-version': configVersion };
    return Promise.resolve(member ? STATIC_PODS.map((name) => ({ metadata: { name, annotations } })) : []);
  }

  /** What each control plane would install. */
  manifestsAt: (address: string) => Awaited<ReturnType<Talos['manifests']>> = () => new Map();

  async manifests(address: string): ReturnType<Talos['manifests']> {
    this.reached(address);
    return Promise.resolve(this.manifestsAt(address));
  }

  async reboot(address: string, mode: string): Promise<void> {
    const machine = this.reached(address);
    this.writes.push(`reboot ${address} ${mode}`);
    this.onReboot(machine);
    return Promise.resolve();
  }

  async shutdown(address: string): Promise<void> {
    this.reached(address).stage = 'shutting down';
    this.writes.push(`shutdown ${address}`);
    return Promise.resolve();
  }

  /** Called for every upgrade. */
  onUpgrade: (machine: FakeMachine, image: string) => void = () => undefined;

  async pullImage(address: string, image: string): Promise<void> {
    this.reached(address);
    this.writes.push(`pull ${address} ${image}`);
    return Promise.resolve();
  }

  /** The reboot mode of each upgrade. */
  readonly upgradeModes: (string | undefined)[] = [];

  async upgrade(address: string, image: string, mode?: string): Promise<void> {
    const machine = this.reached(address);
    this.upgradeModes.push(mode);
    this.writes.push(`upgrade ${address} ${image}`);
    this.onUpgrade(machine, image);
    return Promise.resolve();
  }

  async kubeconfig(): Promise<string> {
    return Promise.resolve('');
  }

  machine(address: string): FakeMachine {
    const machine = this.machines.get(address);
    if (!machine) throw new Error(`no machine at ${address}`);
    return machine;
  }

  private reached(address: string): FakeMachine {
    const machine = this.machines.get(address);
    if (!machine?.reachable) throw new TalosError('unreachable', `dial tcp ${address}:50000: connection refused`);
    return machine;
  }

  private memberAt(address: string): NonNullable<FakeMachine['member']> {
    const { member } = this.reached(address);
    if (!member) throw new TalosError('other', 'etcd service is not running');
    return member;
  }
}

/** HA, replication, pool and access settings of VMs. */
export class FakeMemberships implements VmMemberships {
  readonly of = new Map<number, Memberships>();
  /** VMs that the HA manager still controls. */
  readonly managed = new Set<number>();
  /** Commands for settings that Proxmox refuses to restore. */
  refused: string[] = [];

  async read(vmId: number): Promise<Memberships> {
    return Promise.resolve(this.of.get(vmId) ?? {});
  }

  async readAll(vmIds: readonly number[]): Promise<Map<number, Memberships>> {
    return Promise.resolve(new Map(vmIds.map((vmId) => [vmId, this.of.get(vmId) ?? {}])));
  }

  async end(vmId: number): Promise<void> {
    const rest = { ...this.of.get(vmId) };
    delete rest.ha;
    delete rest.replication;
    this.of.set(vmId, rest);
    return Promise.resolve();
  }

  async isManaged(vmId: number): Promise<boolean> {
    return Promise.resolve(this.managed.has(vmId));
  }

  async deadManager(): Promise<undefined> {}

  async isKeptRunning(): Promise<boolean> {
    return Promise.resolve(false);
  }

  readonly jobs = new Map<number, string[]>();

  async backupJobs(vmId: number): Promise<string[]> {
    return Promise.resolve(this.jobs.get(vmId) ?? []);
  }

  async restore(vmId: number, saved: Memberships): Promise<string[]> {
    this.of.set(vmId, { ...this.of.get(vmId), ...saved });
    return Promise.resolve(this.refused);
  }
}

export class FakeProxmox implements Proxmox {
  readonly memberships = new FakeMemberships();
  readonly vms = new Map<number, ProxmoxVm>();
  readonly offline = new Set<string>();
  /** Stopped VMs. */
  readonly off = new Set<number>();
  /** Requests that change VMs, and the answers to reads, by the end of their path. By default, w1-data has the disk of w1. */
  readonly writes: string[] = [];
  readonly answers = new Map<string, unknown>([
    ['/cluster/resources?type=vm', [{ vmid: 9001, node: 'pve1', type: 'qemu', tags: 'prox-ops;test;data-of-w1' }]],
    ['/storage', []],
    ['/pending', []],
    ['/config', { scsi1: 'local-lvm:vm-9001-disk-0' }],
    ['/qemu/9001/config', { unused0: 'local-lvm:vm-9001-disk-0' }],
    ['/status/current', { status: 'running' }],
    ['/snapshot', [{ name: 'current' }]],
  ]);
  readonly writer: Proxmox['writer'] = {
    call: <T>(method: string, path: string): Promise<T> => {
      if (method !== 'GET') this.writes.push(`${method} ${path}`);
      return Promise.resolve([...this.answers].reverse().find(([end]) => path.endsWith(end))?.[1] as T);
    },
    task: (_host, method, path) => Promise.resolve(void this.writes.push(`${method} ${path}`)),
    untilUnlocked: () => Promise.resolve(),
  };

  async isOff(vmid: number): Promise<boolean> {
    return Promise.resolve(this.off.has(vmid));
  }

  async vm(vmid: number): Promise<ProxmoxVm | undefined> {
    return Promise.resolve(this.vms.get(vmid));
  }

  /** Hosts, storages and mappings. The guests are in `vms`. */
  datacenter: Omit<ProxmoxSite, 'guests'> = {
    quorate: true,
    hosts: [
      { name: 'pve1', online: true, cores: 64, memory: 256 * 2 ** 30, memoryUsed: 64 * 2 ** 30, bridges: ['vmbr0'] },
    ],
    storages: [],
    mappings: new Map(),
  };

  async site(): Promise<ProxmoxSite> {
    const guests = [...this.vms.values()].map(({ vmid, name, host }) => ({
      vmid,
      name,
      host,
      template: name.startsWith('talos-'),
      running: !this.off.has(vmid),
      memory: 16 * 2 ** 30,
      disk: 100 * 2 ** 30,
    }));
    return Promise.resolve({ ...this.datacenter, guests });
  }

  async hostState(host: string): ReturnType<Proxmox['hostState']> {
    return Promise.resolve(this.offline.has(host) ? 'offline' : 'online');
  }
}
