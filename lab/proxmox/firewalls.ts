export type FirewallEntry = Record<string, string | number>;

export interface VmFirewall {
  options: FirewallEntry;
  aliases: FirewallEntry[];
  ipSets: Map<string, { set: FirewallEntry; members: FirewallEntry[] }>;
  rules: FirewallEntry[];
}

/** The files /etc/pve/firewall/VMID.fw. As in Proxmox, an id can have one without a VM. They filter no traffic. */
export class Firewalls {
  private readonly files = new Map<number, VmFirewall>();
  /** The names of the IP sets that the datacenter has, and of those that SDN generates. */
  readonly sharedSets = { dc: new Set<string>(), sdn: new Set<string>() };

  of(vmid: number): VmFirewall {
    const file: VmFirewall = this.files.get(vmid) ?? { options: {}, aliases: [], ipSets: new Map(), rules: [] };
    this.files.set(vmid, file);
    return file;
  }

  /** A clone gets the firewall of its source, and loses the one that its id had. */
  copy(source: number, vmid: number): void {
    this.files.set(vmid, structuredClone(this.of(source)));
  }

  remove(vmid: number): void {
    this.files.delete(vmid);
  }
}
