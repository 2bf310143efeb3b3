import { type Memberships, type VmMemberships } from '../../../operations/src/clients/proxmox/memberships';
import { type Proxmox, type ProxmoxVm } from '../../../operations/src/clients/proxmox/client';
import { type ProxmoxSite } from '../../../operations/src/clients/proxmox/inventory';
import type { Machines } from '../../simulation/world/machines';
import type { Vm } from '../../simulation/world/vm';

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

/** Shows the simulation's VMs. Everything else is an answer that a test has set. */
export class TestProxmox implements Proxmox {
  readonly memberships = new FakeMemberships();
  readonly vms: Map<number, Vm & Pick<ProxmoxVm, 'config'>>;
  readonly offline = new Set<string>();
  /** `add` cuts the power of a VM, and `delete` starts it. */
  readonly off = {
    add: (vmId: number): void => this.machines.stop(this.vms.get(vmId)!),
    delete: (vmId: number): void => this.machines.start(this.vms.get(vmId)!),
  };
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

  constructor(private readonly machines: Machines) {
    this.vms = machines.vms;
  }

  /** Adds a running VM that is no node, in place of one that has its id. */
  add(vmId: number, name: string): void {
    const release = { talos: '', kubernetes: '', schematic: '' };
    this.machines.clone({ vmId, name, host: 'pve1', address: '', release }).running = true;
  }

  async isOff(vmid: number): Promise<boolean> {
    return Promise.resolve(this.vms.get(vmid)?.running === false);
  }

  async vm(vmid: number): Promise<ProxmoxVm | undefined> {
    const vm = this.vms.get(vmid);
    return vm && { vmid, name: vm.name, host: vm.host, uuid: vm.uuid, ...(vm.config && { config: vm.config }) };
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
    const guests = [...this.vms.values()].map(({ vmId, name, host, running }) => ({
      vmid: vmId,
      name,
      host,
      template: name.startsWith('talos-'),
      running,
      memory: 16 * 2 ** 30,
      disk: 100 * 2 ** 30,
    }));
    return Promise.resolve({ ...this.datacenter, guests });
  }

  async hostState(host: string): ReturnType<Proxmox['hostState']> {
    return Promise.resolve(this.offline.has(host) ? 'offline' : 'online');
  }
}
