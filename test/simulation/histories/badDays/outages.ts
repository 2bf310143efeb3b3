import { parseDrive } from '../../../../lab/proxmox/vm/drives.js';
import { type Call, NO_TROUBLE, type Process } from '../../process';
import type { ProxmoxHistory } from '../proxmoxHistory';

/** What goes wrong below a cluster, and what ends it. A method that returns a promise lets time pass, so a run cannot call it. */
export class Outages {
  private readonly hooks: { pattern: RegExp; act: (call: Call) => void }[] = [];
  private isDisconnected = false;

  constructor(private readonly site: ProxmoxHistory) {
    const { world } = site.site;
    const { onCall } = world;
    world.onCall = (call) => {
      const moment = `${call.process.driver.phase}|${call.request}`;
      const index = this.hooks.findIndex(({ pattern }) => pattern.test(moment));
      if (index >= 0) this.hooks.splice(index, 1)[0]!.act(call);
      const trouble = call.process.alive ? onCall(call) : NO_TROUBLE;
      world.truth.hadTrouble ||= this.isDisconnected;
      return this.isDisconnected ? { answer: 'no' } : trouble;
    };
  }

  /** Acts once, before the first request that matches `PHASE NODE|REQUEST`, such as `drain c1|PATCH /api/v1/nodes/c1`. */
  before(pattern: RegExp, act: (call: Call) => void): void {
    this.hooks.push({ pattern, act });
  }

  /**
   * Acts once, after a write to Proxmox. The task of that write has then begun its work.
   * @param which its number, from 1, or a pattern for `METHOD PATH`.
   */
  afterWrite(which: number | RegExp, act: (process: Process, request: string) => void): void {
    const { hosts, site } = this.site;
    let count = 0;
    hosts.afterWrite = (process, request) => {
      if (typeof which === 'number' ? ++count !== which : !which.test(request)) return;
      this.disarm();
      const isTaskRunning = (): boolean => this.pve.tasks.list().some(({ exitstatus }) => exitstatus === undefined);
      if (isTaskRunning()) site.world.clock.after(0, () => act(process, request));
      else act(process, request);
    };
  }

  /** Forgets what has not happened. */
  disarm(): void {
    this.hooks.length = 0;
    this.site.hosts.afterWrite = () => undefined;
  }

  /** The computer that runs prox-ops reaches nothing, as when its VPN is lost. */
  cutConnection(): void {
    this.isDisconnected = true;
  }

  restoreConnection(): void {
    this.isDisconnected = false;
  }

  /** The hosts lose power with their tasks, and so does the computer that runs prox-ops. */
  cutPower(): void {
    const { world } = this.site.site;
    world.truth.hadPowerCut = true;
    for (const process of world.processes.values()) process.kill();
    for (const host of this.hostNames()) this.site.proxmox.byHand.killHost(host);
  }

  restorePower(): Promise<void> {
    return this.site.inProxmox(() => {
      for (const host of this.hostNames()) this.site.proxmox.byHand.bootHost(host);
    });
  }

  /** Half of the hosts drop out of the Proxmox cluster, while their guests run on. @param kept stays reachable. */
  loseQuorum(kept = 'odin'): void {
    const hosts = this.hostNames();
    const lost = hosts.filter((host) => host !== kept).slice(-Math.ceil(hosts.length / 2));
    for (const host of lost) this.pve.world.faults.set('host-offline', host);
  }

  regainQuorum(): void {
    this.pve.world.faults.clear('host-offline');
  }

  /** The host's guests lose their network, while Proxmox answers. */
  cutUplink(host: string): Promise<void> {
    return this.site.inProxmox(() => this.pve.world.faults.set('bridge-without-uplink', host));
  }

  restoreUplink(host: string): Promise<void> {
    return this.site.inProxmox(() => this.pve.world.faults.clear('bridge-without-uplink', host));
  }

  /** The storage is still configured, but the host cannot activate it. */
  failStorage(host: string, storage: string): Promise<void> {
    return this.site.inProxmox(() => this.site.proxmox.byHand.failStorage(host, storage));
  }

  reviveStorage(host: string, storage: string): Promise<void> {
    return this.site.inProxmox(() => this.site.proxmox.byHand.reviveStorage(host, storage));
  }

  /** The disk behind a local storage has died. An empty one gets its name, and the host boots again. */
  replaceDisk(host: string, storage: string): Promise<void> {
    const { byHand } = this.site.proxmox;
    return this.site.inProxmox(() => {
      byHand.killHost(host);
      byHand.replaceStorageDisk(host, storage);
      byHand.bootHost(host);
    });
  }

  /** The host reboots with another name. Its guests and its volumes stay. */
  renameHost(old: string, name: string): Promise<void> {
    const { byHand } = this.site.proxmox;
    const { volumes } = this.pve.volumes as unknown as { volumes: Map<string, { host?: string }> };
    return this.site.inProxmox(() => {
      byHand.killHost(old);
      this.pve.world.faults.clear('host-offline', old);
      this.pve.hosts.find(old)!.name = name;
      for (const vm of this.pve.vms.on(old)) vm.host = name;
      for (const [key, volume] of [...volumes].filter(([, { host }]) => host === old)) {
        volumes.delete(key);
        volumes.set(key.replace(old, name), Object.assign(volume, { host: name }));
      }
      byHand.bootHost(name);
    });
  }

  /** The VM crashes, and the volume of its system disk is gone. Its configuration still names that volume. */
  loseSystemDisk(node: string): Promise<void> {
    const vm = this.pve.vms.find(this.machineOf(node).vmId)!;
    return this.site.inProxmox(() => {
      this.site.proxmox.byHand.stop(vm.vmid);
      this.pve.volumes.free(this.pve.volumes.get(parseDrive(vm.config['scsi0']!).file, vm.host));
    });
  }

  /** @param addresses by node. Each machine gets its address at its next boot, if it uses DHCP. */
  setLeases(addresses: Record<string, string>): void {
    for (const [node, address] of Object.entries(addresses)) this.site.hosts.leases.set(this.macOf(node), address);
  }

  /** As `setLeases`, and those of the machines that have another address boot together. */
  changeAddresses(addresses: Record<string, string>): Promise<void> {
    const { byHand } = this.site.proxmox;
    const moved = Object.keys(addresses)
      .map((node) => this.machineOf(node))
      .filter(({ name, address, running }) => running && address !== addresses[name]);
    this.setLeases(addresses);
    return this.site.inProxmox(() => {
      for (const { vmId } of moved) byHand.stop(vmId);
      for (const { vmId } of moved) byHand.start(vmId);
    });
  }

  swapAddresses(one: string, other: string): Promise<void> {
    return this.changeAddresses({ [one]: this.machineOf(other).address, [other]: this.machineOf(one).address });
  }

  macOf(node: string): string {
    return this.site.proxmox.hardware(this.machineOf(node).vmId)!.nics[0]!.mac.toUpperCase();
  }

  private machineOf(node: string) {
    return this.site.site.world.machines.of(node)!;
  }

  private get pve() {
    return this.site.proxmox.site;
  }

  private hostNames(): string[] {
    return this.pve.hosts.all().map(({ name }) => name);
  }
}
