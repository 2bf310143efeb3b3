import type { ProxmoxHost } from '../world/inventory.js';
import { refusal } from './errors.js';
import { parseProperties } from './property-string.js';

/** A PCI mapping as in the API. */
interface PciMapping {
  id: string;
  description: string;
  /** `id=10de:2231,node=pve1,path=0000:01:00.0,...`, one entry for each device. */
  map: string[];
}

/** Cluster-wide names for PCI devices: each name refers to the matching device on every host. */
export class PciMappings {
  private readonly mappings = new Map<string, PciMapping>();

  constructor(hosts: ProxmoxHost[]) {
    for (const host of hosts) for (const device of host.pci) this.addDevice(host.name, device);
  }

  all(): PciMapping[] {
    return [...this.mappings.values()];
  }

  /** Addresses of a mapping's devices on one host. @throws PveError when it has none there. */
  devices(id: string, host: string): string[] {
    const devices = (this.mappings.get(id)?.map ?? [])
      .map((entry) => parseProperties(entry, 'id'))
      .filter(({ node, path }) => node === host && path !== undefined)
      .map(({ path }) => path!);
    if (devices.length === 0) throw refusal(`PCI device mapping not found for '${id}'`);
    return devices;
  }

  remove(id: string): void {
    this.mappings.delete(id);
  }

  /** `pvesh create /cluster/mapping/pci` */
  addDevice(host: string, device: ProxmoxHost['pci'][number]): void {
    const { id, path, subsystemId, iommuGroup, mapping: name, description } = device;
    const entry = `id=${id},iommugroup=${iommuGroup},node=${host},path=${path},subsystem-id=${subsystemId}`;
    const mapping = this.mappings.get(name) ?? { id: name, description, map: [] };
    this.mappings.set(name, { ...mapping, map: [...mapping.map, entry] });
  }
}

/** The mapping that an option of a VM names, if any. */
export function mappingIn(key: string, value: string): { type: MappingKind; id: string } | undefined {
  const type = ({ hostpci: 'pci', usb: 'usb', virtiofs: 'dir' } as const)[key.replace(/\d+$/, '')];
  const id = type && (type === 'dir' ? /(?:^|,)(?:dirid=)?([^,=]+)(?:,|$)/ : /(?:^|,)mapping=([^,]+)/).exec(value)?.[1];
  return type && id !== undefined ? { type, id } : undefined;
}

export type MappingKind = 'pci' | 'usb' | 'dir';

/** Mappings whose device is missing on a host, although the mapping still names it. */
export class AbsentDevices {
  private readonly absent = new Set<string>();

  set(host: string, kind: MappingKind, id: string, isAbsent: boolean): void {
    this.absent[isAbsent ? 'add' : 'delete'](`${host} ${kind} ${id}`);
  }

  /** What Proxmox says about the device; undefined if it is present. */
  problem(host: string, kind: MappingKind, id: string): string | undefined {
    return this.absent.has(`${host} ${kind} ${id}`) ? NOT_FOUND[kind] : undefined;
  }
}

const NOT_FOUND = {
  pci: 'pci device not found',
  usb: "usb device '10c4:ea60' not found",
  dir: 'Path /srv does not exist',
};
