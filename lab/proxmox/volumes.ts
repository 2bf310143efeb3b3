import type { ProxmoxStorage } from '../world/inventory.js';
import type { DiskContent, World } from '../world/world.js';
import { refusal } from './errors.js';
import type { Backup } from './vm/model.js';

export type ContentType = ProxmoxStorage['content'][number];

/** A disk image or a file on a storage. */
export interface Volume {
  /** storage:name, as in VM configurations. */
  volid: string;
  storage: string;
  /** The host that has it; not set on shared storage. */
  host?: string;
  /** The part after the colon: vm-101-disk-0, import/talos.raw, 101/vm-101-disk-0.raw. */
  name: string;
  type: ContentType;
  format: string;
  bytes: number;
  /** The VM id in its name. */
  owner?: number;
  /** Who has added it to a VM that existed already: a token id, or 'hand'. */
  addedBy?: string;
  /** See `FurtherDisk`. */
  copied?: true;
  /** The base image of a linked clone. */
  parent?: string;
  /** Seconds since the epoch. */
  created: number;
  content: DiskContent;
  /** What an archive of vzdump contains. */
  backup?: Backup;
}

export interface Allocation {
  storage: string;
  host: string;
  vmid: number;
  bytes: number;
  content?: DiskContent;
  /** End of its name, such as `cloudinit`. Default: the next free `disk-n`. */
  suffix?: string;
}

const LVM_EXTENT = 4 * 2 ** 20;
const IMAGE_NAME = /(?:^|\/)(vm|base)-(\d+)-(disk-\d+|cloudinit)(?:\.\w+)?$/;

/** Whether VMs may have their disks on a storage. */
export function takesDisks({ content }: ProxmoxStorage): boolean {
  return content.includes('images') || content.includes('vm-vol');
}

/** A storage lists all images of VMs if it allows any kind of them. */
export function listsContent(storage: ProxmoxStorage, type: string): boolean {
  const wanted = { images: ['images', 'vm-vol', 'vm-state'], 'vm-vol': ['images'], 'vm-state': ['images'] }[type];
  return storage.content.some((allowed) => allowed === type || wanted?.includes(allowed));
}

export function volumeTypeOf({ type, name }: Volume): ContentType {
  if (type !== 'images') return type;
  return /vm-\d+-state-/.test(name) ? 'vm-state' : 'vm-vol';
}

/** All storages and their volumes. Shared volumes exist once, local ones once per host. */
export class Volumes {
  private readonly volumes = new Map<string, Volume>();
  /** As HOST/STORAGE: those that are configured, but whose disk or server is dead. */
  private readonly inactive = new Set<string>();

  constructor(private readonly world: World) {}

  /** @throws PveError when no storage has that name. */
  storage(name: string): ProxmoxStorage {
    const storage = this.world.inventory.storages.find((candidate) => candidate.name === name);
    if (!storage) throw refusal(`storage '${name}' does not exist`);
    return storage;
  }

  /** The storages that a host can use. */
  on(host: string): ProxmoxStorage[] {
    return this.world.inventory.storages.filter(({ hosts, disabled }) => !disabled && (hosts?.includes(host) ?? true));
  }

  /** @throws PveError when the storage doesn't exist or isn't available on that host. */
  enabled(name: string, host: string): ProxmoxStorage {
    const storage = this.storage(name);
    if (storage.disabled) throw refusal(`storage '${name}' is disabled`);
    if (!this.on(host).includes(storage)) throw refusal(`storage '${name}' is not available on node '${host}'`);
    const capacity = this.world.inventory.hosts.find((one) => one.name === host)?.capacities?.[name];
    return capacity === undefined ? storage : { ...storage, capacity };
  }

  isActive(name: string, host: string): boolean {
    return !this.inactive.has(`${host}/${name}`);
  }

  setActive(name: string, host: string, isActive: boolean): void {
    if (isActive) this.inactive.delete(`${host}/${name}`);
    else this.inactive.add(`${host}/${name}`);
  }

  /** @throws PveError when the host can't read the storage. */
  activate(name: string, host: string): ProxmoxStorage {
    const storage = this.enabled(name, host);
    if (!this.isActive(name, host)) throw refusal(inactiveText(storage));
    return storage;
  }

  /** For a search of all storages for images. @throws PveError when the host can't read one. */
  assertAllActive(host: string): void {
    for (const storage of this.on(host)) if (listsContent(storage, 'images')) this.activate(storage.name, host);
  }

  /** @throws PveError when the host can't use the storage for disks of VMs. */
  forImages(name: string, host: string): ProxmoxStorage {
    const storage = this.activate(name, host);
    const type = this.world.inventory.release === '8.4' ? 'images' : 'vm-vol';
    if (!takesDisks(storage)) throw refusal(`storage '${name}' does not support content-type '${type}'`);
    return storage;
  }

  /** Creates a disk image. @throws PveError when the storage can't hold it or its name is taken. */
  allocate(order: Allocation): Volume {
    const storage = this.forImages(order.storage, order.host);
    const label = order.suffix ? `vm-${order.vmid}-${order.suffix}` : this.freeName(order);
    const format = storage.type === 'dir' && order.suffix === 'cloudinit' ? 'qcow2' : 'raw';
    const name = imagePath(storage, order.vmid, label, format);
    if (this.find(`${storage.name}:${name}`, order.host)) throw refusal(takenText(storage, order.vmid, label));
    this.requireSpace(storage, order.host, label);
    const reserves = storage.type === 'zfspool' && !storage.sparse;
    if (reserves && this.used(storage.name, order.host) + order.bytes > storage.capacity)
      throw refusal(`zfs error: cannot create '${storage.name}/${label}': out of space`);
    return this.add(storage, order.host, {
      name,
      type: 'images',
      format,
      bytes: storage.type === 'lvmthin' ? Math.ceil(order.bytes / LVM_EXTENT) * LVM_EXTENT : order.bytes,
      owner: order.vmid,
      content: order.content ?? { state: {} },
    });
  }

  /** Stores a file, replacing one of the same name. */
  store(
    storageName: string,
    host: string,
    file: Pick<Volume, 'name' | 'type' | 'format' | 'bytes' | 'content' | 'backup'>,
  ): Volume {
    return this.add(this.enabled(storageName, host), host, file);
  }

  find(volid: string, host: string): Volume | undefined {
    const storage = this.world.inventory.storages.find(({ name }) => name === volid.split(':')[0]);
    return storage && this.volumes.get(place(storage, host, volid));
  }

  /** @throws PveError with the storage's own message when the volume doesn't exist. */
  get(volid: string, host: string): Volume {
    const [storage, volume] = [this.activate(volid.split(':')[0]!, host), this.find(volid, host)];
    if (!volume) throw refusal(missingText(storage, volid));
    return volume;
  }

  /** @throws PveError for a missing image on Ceph, which opens it to delete it. Other storages accept that. */
  assertFreeable(volid: string, host: string): void {
    const storage = this.world.inventory.storages.find(({ name }) => name === volid.split(':')[0]);
    if (storage?.type === 'rbd' && !this.find(volid, host)) throw refusal(missingText(storage, volid));
  }

  /** Deletes a volume. @throws PveError while it has linked clones. */
  free(volume: Volume): void {
    if (this.isUsed(volume)) throw refusal(`base volume '${volume.volid}' is still in use by linked clones`);
    this.volumes.delete(place(this.storage(volume.storage), volume.host ?? '', volume.volid));
  }

  all(): Volume[] {
    return [...this.volumes.values()];
  }

  /** Drops the volumes on a host's local storages, or on one of them. */
  loseHost(host: string, storage?: string): void {
    for (const [key, volume] of this.volumes)
      if (volume.host === host && volume.storage === (storage ?? volume.storage)) this.volumes.delete(key);
  }

  isUsed(volume: Volume): boolean {
    return [...this.volumes.values()].some((other) => other.parent === volume.volid && other.host === volume.host);
  }

  /** Gives an image to another VM: the owner is part of the name. */
  rename(volume: Volume, vmid: number): Volume {
    const storage = this.storage(volume.storage);
    const host = volume.host ?? storage.hosts?.[0] ?? '';
    const label = this.freeName({ storage: volume.storage, host, vmid, bytes: volume.bytes });
    this.volumes.delete(place(storage, host, volume.volid));
    return this.add(storage, host, { ...volume, name: imagePath(storage, vmid, label, volume.format), owner: vmid });
  }

  /** Turns `vm-<id>-disk-n` into the read-only `base-<id>-disk-n`. */
  toBase(volume: Volume): Volume {
    const storage = this.storage(volume.storage);
    const name = volume.name.replace(/(^|\/)vm-/, '$1base-');
    this.volumes.delete(place(storage, volume.host ?? '', volume.volid));
    return this.add(storage, volume.host ?? '', { ...volume, name });
  }

  /** Creates a linked clone. @throws PveError when the volume isn't a base image. */
  link(base: Volume, host: string, vmid: number): Volume {
    if (!/(^|\/)base-/.test(base.name)) throw refusal(`clone_image only works on base images`);
    const storage = this.enabled(base.storage, host);
    const label = this.freeName({ storage: base.storage, host, vmid, bytes: base.bytes });
    this.requireSpace(storage, host, label);
    const own = imagePath(storage, vmid, label, base.format);
    // A thin snapshot does not need its origin, and Proxmox does not record it.
    const needsBase = storage.type !== 'lvmthin';
    return this.add(storage, host, {
      name: needsBase ? `${base.name}/${own}` : own,
      type: 'images',
      format: base.format,
      bytes: base.bytes,
      owner: vmid,
      ...(needsBase && { parent: base.volid }),
      content: structuredClone(base.content),
    });
  }

  /** The storage's volumes that a host can see. */
  list(storageName: string, host: string): Volume[] {
    const storage = this.enabled(storageName, host);
    return [...this.volumes.values()]
      .filter((volume) => volume.storage === storageName && (storage.shared || volume.host === host))
      .sort((a, b) => (a.volid < b.volid ? -1 : 1));
  }

  /** All images with the VM's id in their name that a host can see, referenced or not. */
  ownedBy(vmid: number, host: string): Volume[] {
    return this.on(host)
      .flatMap(({ name }) => this.list(name, host))
      .filter(({ owner }) => owner === vmid);
  }

  /** Bytes in use. A thin pool that is only overcommitted is not full, see `requireSpace`. */
  used(storageName: string, host: string): number {
    const { type, capacity } = this.enabled(storageName, host);
    const sizes = this.list(storageName, host).map(({ bytes }) => bytes);
    const total = sizes.reduce((sum, bytes) => sum + bytes, 0);
    return type === 'lvmthin' && sizes.every((bytes) => bytes < capacity) ? Math.min(total, capacity - 2 ** 31) : total;
  }

  /**
   * LVM lets a thin pool be overcommitted, and refuses a volume only once the pool is full. The lab's guests write nothing, so a disk
   * of the pool's size counts as filling it.
   */
  private requireSpace({ name, type, capacity }: ProxmoxStorage, host: string, label: string): void {
    if (type === 'lvmthin' && this.list(name, host).some(({ bytes }) => bytes >= capacity))
      throw refusal(
        `lvcreate 'pve/${label}' error:   Cannot create new thin volume, free space in thin pool pve/data reached threshold.`,
      );
  }

  private add(
    storage: ProxmoxStorage,
    host: string,
    fields: Omit<Volume, 'volid' | 'storage' | 'host' | 'created'>,
  ): Volume {
    const volume: Volume = {
      ...fields,
      volid: `${storage.name}:${fields.name}`,
      storage: storage.name,
      created: Math.floor(this.world.clock.now() / 1000),
      ...(storage.shared ? {} : { host }),
    };
    this.volumes.set(place(storage, host, volume.volid), volume);
    return volume;
  }

  /** Numbers are unique per storage, across images, base images and unreferenced ones. */
  private freeName(order: Allocation): string {
    const taken = new Set(this.list(order.storage, order.host).map(({ name, owner }) => ownNumber(name, owner, order)));
    let number = 0;
    while (taken.has(`disk-${number}`)) number += 1;
    return `vm-${order.vmid}-disk-${number}`;
  }
}

function ownNumber(name: string, owner: number | undefined, { vmid }: Allocation): string | undefined {
  return owner === vmid ? IMAGE_NAME.exec(name)?.[3] : undefined;
}

function place(storage: ProxmoxStorage, host: string, volid: string): string {
  return `${storage.shared ? '' : host}/${volid}`;
}

function imagePath(storage: ProxmoxStorage, vmid: number, label: string, format: string): string {
  return storage.type === 'dir' ? `${vmid}/${label}.${format}` : label;
}

function takenText(storage: ProxmoxStorage, vmid: number, label: string): string {
  switch (storage.type) {
    case 'rbd':
      return `rbd create '${label}' error: rbd: create error: (17) File exists`;
    case 'lvmthin':
      return `lvcreate 'pve/${label}' error:   Logical Volume "${label}" already exists in volume group "pve"`;
    case 'zfspool':
      return `zfs error: cannot create '${storage.name}/${label}': dataset already exists`;
    case 'dir':
      return `disk image '/var/lib/vz/images/${vmid}/${label}.qcow2' already exists`;
  }
}

function inactiveText({ type, name }: ProxmoxStorage): string {
  switch (type) {
    case 'rbd':
      return "rbd error: rbd: couldn't connect to the cluster!";
    case 'lvmthin':
      return 'no such logical volume pve/data';
    case 'zfspool':
      return `could not activate storage '${name}', zfs error: cannot import '${name}': no such pool available`;
    case 'dir':
      return `unable to activate storage '${name}' - directory '/mnt/pve/${name}' does not exist or is unreachable`;
  }
}

function missingText(storage: ProxmoxStorage, volid: string): string {
  const name = volid.slice(volid.indexOf(':') + 1);
  switch (storage.type) {
    case 'rbd':
      return `rbd error: rbd: error opening image ${name}: (2) No such file or directory`;
    case 'lvmthin':
      return `no such logical volume pve/${name}`;
    case 'zfspool':
      return `zfs error: cannot open '${storage.name}/${name}': dataset does not exist`;
    case 'dir':
      return `volume_size_info on '${volid}' failed - no format`;
  }
}
