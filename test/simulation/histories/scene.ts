import type { StackEdit } from '@prox-ops/operations/runtime/findings/finding';
import type { ProxmoxCluster } from '../../../lab/proxmox/cluster.js';
import { refusal } from '../../../lab/proxmox/errors.js';
import type { Backup, Vm } from '../../../lab/proxmox/vm/model.js';
import type { Random } from '../random';
import type { StackView } from './edits';

type Params = Record<string, string | number>;

/** What the owner has besides the cluster. */
export interface Belongings {
  /** By node, outside of Proxmox. */
  backups: Map<string, Backup>;
  /** The id of the node's VM that was last chosen for an action. */
  touched?: number;
  edit: (edits: StackEdit[]) => void;
  /** What only a person can put right, once a difference with one of these actions or a finding with one of these codes asks for it. */
  repairs: { codes: string[]; act: () => unknown }[];
}

const STORAGES = ['local-lvm', 'nvme', 'ceph', 'nas'];

/** Proxmox's web interface, as the owner of a cluster finds it. @throws PveError for what Proxmox refuses or lacks. */
export class Scene {
  constructor(
    private readonly proxmox: ProxmoxCluster,
    private readonly stack: StackView,
    private readonly own: Belongings,
    readonly random: Random,
    private readonly tell: (line: string) => void,
  ) {}

  /** @param role default: all. */
  nodeVms(role?: 'controlplane' | 'worker'): Vm[] {
    return this.stack.names(role).flatMap((name) => this.proxmox.site.vms.find(this.stack.nodes[name]!.vmId) ?? []);
  }

  nodeVm(role?: 'controlplane' | 'worker'): Vm {
    const all = this.nodeVms(role);
    // Two changes of one VM meet more often than chance would have it.
    const again = all.filter(({ vmid }) => vmid === this.own.touched && this.random.chance(0.7));
    const vm = again[0] ?? this.one(all);
    this.own.touched = vm.vmid;
    return vm;
  }

  /** The name of its VM may be another one. */
  nodeIn({ vmid }: Pick<Vm, 'vmid'>): string {
    return this.stack.names().find((name) => this.stack.nodes[name]!.vmId === vmid)!;
  }

  isWorker(vm: Vm): boolean {
    return this.stack.nodes[this.nodeIn(vm)]!.role === 'worker';
  }

  /** The VM that owns the data disk of a worker. */
  holder(of: Vm = this.nodeVm('worker')): Vm {
    return this.one(this.holdersOf(of));
  }

  /** Empty for a VM that owns its data disk. */
  holdersOf(of: Vm): Vm[] {
    const [volume] = of.config['scsi1']?.split(',') ?? [];
    return this.proxmox.site.vms.all().filter((vm) => vm !== of && volume && vm.config['unused0'] === volume);
  }

  template(): Vm {
    return this.one(
      this.proxmox.site.vms.all().filter(({ config }) => config['template'] && config['name']?.startsWith('talos')),
    );
  }

  /** One with a worker and a control plane. With two control planes, it would take the quorum with it. */
  host(): string {
    const count = (host: string, role: 'controlplane' | 'worker'): number => this.nodesOn(host, role).length;
    return this.one(this.stack.hosts.filter((host) => count(host, 'controlplane') === 1 && count(host, 'worker') > 0));
  }

  nodesOn(host: string, role?: 'controlplane' | 'worker'): string[] {
    return this.stack
      .names(role)
      .filter((name) => this.proxmox.site.vms.find(this.stack.nodes[name]!.vmId)?.host === host);
  }

  /** The edits that give the nodes of a host another one. As the policies demand, a control plane joins no other if it has a choice. */
  evacuation(host: string): StackEdit[] {
    const others = this.stack.hosts.filter((other) => other !== host && this.proxmox.site.hosts.find(other));
    const drawn = this.one(others);
    const planes = this.stack.names('controlplane');
    const free = [drawn, ...others].find((other) => planes.every((name) => this.stack.nodes[name]!.host !== other));
    const names = this.stack.names().filter((name) => this.stack.nodes[name]!.host === host);
    return [...new Set([...names, ...this.nodesOn(host)])].map((name) => ({
      key: `nodes.${name}.host`,
      value: planes.includes(name) ? (free ?? drawn) : drawn,
    }));
  }

  otherHost({ host }: Vm): string {
    return this.one(this.stack.hosts.filter((other) => other !== host));
  }

  storageOf({ config }: Vm, disk: string): string {
    return this.one(config[disk]?.split(':', 1) ?? []);
  }

  otherStorage(vm: Vm, disk: string): string {
    const own = this.storageOf(vm, disk);
    return this.one(STORAGES.filter((other) => other !== own));
  }

  freeId(): number {
    let id = 900;
    while (this.proxmox.site.vms.find(id)) id++;
    return id;
  }

  maybe(command: string): string[] {
    return this.random.chance(0.5) ? [command] : [];
  }

  /** @param commands with `ID` for the VM's id. */
  async qm({ vmid }: Pick<Vm, 'vmid'>, ...commands: string[]): Promise<void> {
    for (const command of commands.map((line) => `qm ${line.replace('ID', String(vmid))}`)) {
      this.tell(command);
      await this.proxmox.console.run(command.split(' '));
    }
  }

  request(method: string, { host, vmid }: Vm, path: string, params?: Params): Promise<unknown> {
    return this.send(method, `/nodes/${host}/qemu/${vmid}${path}`, params);
  }

  /** @returns the id of an empty VM next to this one. */
  async newVm({ host }: Vm): Promise<number> {
    const vmid = this.freeId();
    await this.send('POST', `/nodes/${host}/qemu`, { vmid, name: 'mine' });
    return vmid;
  }

  dump({ host, vmid }: Vm): Promise<unknown> {
    return this.send('POST', `/nodes/${host}/vzdump`, { vmid, storage: 'local' });
  }

  backupOf({ vmid }: Vm): Backup {
    return this.one([...this.own.backups.values()].filter((backup) => backup.vmid === vmid));
  }

  /** Copies the archive to the host first. */
  restore(backup: Backup, { host, vmid }: Pick<Vm, 'host' | 'vmid'>, options: Params): Promise<unknown> {
    const file = {
      name: `backup/vzdump-qemu-${backup.vmid}.vma.zst`,
      format: 'vma.zst',
      bytes: 1,
      content: { state: {} },
    };
    const { volid: archive } = this.proxmox.site.volumes.store('local', host, { ...file, type: 'backup', backup });
    // The backup may be of an earlier VM of the node.
    return this.send('POST', `/nodes/${host}/qemu`, { vmid, archive, 'allow-identity-mismatch': 1, ...options });
  }

  async addToPool({ vmid }: Vm): Promise<void> {
    await this.send('POST', '/pools', { poolid: `of-${vmid}` });
    await this.send('PUT', '/pools', { poolid: `of-${vmid}`, vms: vmid });
  }

  removeImage(): Promise<unknown> {
    const { volid, host } = this.one(this.proxmox.site.volumes.all().filter(({ type }) => type === 'import'));
    return this.send('DELETE', `/nodes/${host}/storage/local/content/${encodeURIComponent(volid)}`);
  }

  async changeStorage(storage: string, options: Params): Promise<void> {
    await this.send('PUT', `/storage/${storage}`, options);
  }

  async removeStorage(storage: string): Promise<void> {
    const { type, shared } = this.proxmox.site.volumes.storage(storage);
    await this.send('DELETE', `/storage/${storage}`);
    this.canRepair('storage-remove storage-unusable', () =>
      this.send('POST', '/storage', { storage, type, shared: Number(shared) }),
    );
  }

  async powerHost(host: string, command: 'reboot' | 'shutdown'): Promise<void> {
    await this.send('POST', `/nodes/${host}/status`, { command });
    if (command === 'shutdown') this.canRepair('host-shutdown vm-down host-unavailable', () => this.bootHost(host));
  }

  bootHost(host: string): void {
    this.tell(`${host} is switched on`);
    this.proxmox.byHand.bootHost(host);
  }

  removeHost(host: string): void {
    const edits = this.evacuation(host);
    this.tell(`pvecm delnode ${host}`);
    this.proxmox.byHand.removeHost(host);
    this.canRepair('host-remove removed-host-has-vms', () => this.proxmox.byHand.removeHostFolder(host));
    this.canRepair('host-remove host-unavailable', () => this.own.edit(edits));
  }

  async migrateHolder(holder: Vm): Promise<void> {
    const { host } = holder;
    await this.qm(holder, `migrate ID ${this.otherHost(holder)}`);
    // mv /etc/pve/nodes/...
    this.canRepair(
      'holder-migrate data-disk-holder-changed data-disk-not-transferable',
      () => void (holder.host = host),
    );
  }

  /** Its disk is shared, and it goes to a host without nodes, which is then switched off. */
  async strandHolder(holder: Vm): Promise<void> {
    const isShared = this.proxmox.site.volumes.storage(this.storageOf(holder, 'unused0')).shared;
    const host = this.one(this.stack.hosts.filter((one) => isShared && this.nodesOn(one).length === 0));
    await this.qm(holder, `migrate ID ${host}`);
    await this.powerHost(host, 'shutdown');
  }

  async moveTemplate(template: Vm, flags = ''): Promise<void> {
    await this.qm(template, `disk move ID scsi0 ${this.otherStorage(template, 'scsi0')}${flags}`);
    if (flags !== '') return;
    this.canRepair('template-unused-disk template-changed vm-not-deletable', () =>
      this.qm(template, 'set ID --delete unused0'),
    );
  }

  async removeBridge(host: string, iface: string): Promise<void> {
    await this.send('DELETE', `/nodes/${host}/network/${iface}`);
    this.canRepair('bridge-remove bridge-missing', () =>
      this.send('POST', `/nodes/${host}/network`, { iface, type: 'bridge' }),
    );
  }

  /** The VM gets the device first. */
  async removeMapping(vm: Vm, id: string): Promise<void> {
    await this.qm(vm, `set ID --usb0 mapping=${id}`);
    await this.send('DELETE', `/cluster/mapping/usb/${id}`);
    this.canRepair('mapping-remove mapping-missing', () => {
      for (const host of this.proxmox.site.hosts.all()) host.usb = [id];
    });
  }

  private canRepair(codes: string, act: () => unknown): void {
    this.own.repairs.push({ codes: codes.split(' '), act });
  }

  private send(method: string, path: string, params?: Params): Promise<unknown> {
    this.tell(`${method} ${path} ${params ? JSON.stringify(params) : ''}`);
    return this.proxmox.console.request(method, path, params);
  }

  private one<T>(all: T[]): T {
    if (all.length === 0) throw refusal('there is nothing to do that to');
    return this.random.pick(all);
  }
}
