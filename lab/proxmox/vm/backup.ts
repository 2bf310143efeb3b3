import { randomUUID } from 'node:crypto';
import { reasonOf, refusal } from '../errors.js';
import { parseFlag, printSize } from '../property-string.js';
import type { Site } from '../site.js';
import { takesDisks } from '../volumes.js';
import { addUnused, isCloudInitDrive, ownDrives, printDrive } from './drives.js';
import type { Backup, Config, Vm } from './model.js';
import { parseNic, printNic, randomMac } from './nics.js';
import { powerOn } from './power.js';
import { assertUnlocked, assertUnprotected } from './registry.js';
import { withUuid } from './smbios.js';
import { convertDisks } from './template.js';
import { assertSameGuest, withRestoredUid } from './uid.js';

export interface RestoreOrder {
  vmid: number;
  host: string;
  /** Default: each disk returns to the storage that it was on. */
  storage?: string;
  /** Overwrite a VM that has the id. */
  force?: boolean;
  /** Give the VM new MAC addresses and a new SMBIOS UUID. */
  unique?: boolean;
  start?: boolean;
  /** Overwrite the VM although the backup is of another guest. */
  allowIdentityMismatch?: boolean;
}

/** Saves each attached disk without `backup=0`, whichever id owns it. Unused disks and snapshots are left out. */
export function backupOf(site: Site, vm: Vm): Backup {
  const config = Object.fromEntries(Object.entries(vm.config).filter(([key]) => !/^(unused\d+|parent)$/.test(key)));
  const disks: Backup['disks'] = {};
  for (const { key, drive } of ownDrives(config)) {
    if (parseFlag(drive.backup ?? '1') === false) delete config[key];
    else if (!isCloudInitDrive(drive)) {
      const { bytes, content } = site.volumes.get(drive.file, vm.host);
      disks[key] = { bytes, content: structuredClone(content) };
    }
  }
  return { vmid: vm.vmid, config, disks };
}

/** vzdump: the VM is locked while its disks are read. */
export function dumpVm(site: Site, vm: Vm, storage: string, user: string): string {
  if (!site.volumes.enabled(storage, vm.host).content.includes('backup'))
    throw refusal(`can't use storage '${storage}' for backups - wrong content type`);
  return site.tasks.fork({ node: vm.host, type: 'vzdump', id: String(vm.vmid), user }, async (task) => {
    try {
      assertUnlocked(vm);
      const backup = backupOf(site, vm);
      vm.lock = 'backup';
      await site.world.clock.delay(site.world.durations.clone, task.signal).finally(() => delete vm.lock);
      const time = new Date(site.world.clock.now()).toISOString().slice(0, 19).replaceAll(/[-:]/g, '_');
      const name = `backup/vzdump-qemu-${vm.vmid}-${time.replace('T', '-')}.vma.zst`;
      const file = { name, type: 'backup' as const, format: 'vma.zst', bytes: 2 ** 30, content: { state: {} } };
      site.volumes.store(storage, vm.host, { ...file, backup });
    } catch (error) {
      task.log(`ERROR: Backup of VM ${vm.vmid} failed - ${reasonOf(error)}`);
      throw refusal('job errors');
    }
  });
}

/** qmrestore as a task. @throws PveError when the archive doesn't exist, or the id can't be used. */
export function restoreArchive(site: Site, archive: string, order: RestoreOrder, user: string): string {
  const backup = site.volumes.find(archive, order.host)?.backup;
  if (!backup) throw refusal(`volume '${archive}' does not exist`);
  checkRestore(site, order);
  return site.tasks.fork({ node: order.host, type: 'qmrestore', id: String(order.vmid), user }, ({ signal }) =>
    site.locks.hold(order.vmid, async () => {
      await site.world.clock.delay(site.world.durations.clone, signal);
      restoreVm(site, backup, order, user);
    }),
  );
}

/**
 * Each restored disk is a new volume that belongs to the VM, also one that belonged to another id. An overwritten VM
 * loses its snapshots and the disks that it owns and the backup replaces. The others that it owns become unused.
 */
export function restoreVm(site: Site, backup: Backup, order: RestoreOrder, by: string): void {
  const { vmid, host } = order;
  checkRestore(site, order);
  const drives = ownDrives(backup.config).map((one) => ({
    ...one,
    storage: order.storage ?? one.drive.file.split(':')[0]!,
  }));
  for (const { storage } of drives)
    if (!takesDisks(site.volumes.enabled(storage, host)))
      throw refusal(`Content type 'images' is not available on storage '${storage}'`);
  const old = site.vms.find(vmid);
  if (old && !order.allowIdentityMismatch) assertSameGuest(backup, old);
  if (old) freeReplacedDisks(site, old, backup);
  const config = identityOf(backup.config, order.unique ?? false);
  for (const { key, drive, storage } of drives) {
    const disk = structuredClone(backup.disks[key]) ?? { bytes: 4 * 2 ** 20, suffix: 'cloudinit' };
    const { volid, bytes } = site.volumes.allocate({ storage, host, vmid, ...disk });
    config[key] = printDrive({ ...drive, file: volid, size: printSize(bytes) });
  }
  const vm = old ?? site.vms.reserve(vmid, host, 'create');
  vm.config = withRestoredUid(site, vm, config, order.unique ?? false);
  delete vm.lock;
  delete vm.snapshots;
  rescan(site, vm);
  if (config.template === '1') convertDisks(site, vm);
  if (!old) site.announce('vm.created', vm, by, { restored: true });
  if (order.start) powerOn(site, vm, by);
}

function checkRestore(site: Site, { vmid, host, force }: RestoreOrder): void {
  const old = site.vms.find(vmid);
  if (!old) return;
  const failure = `unable to restore VM ${vmid} -`;
  if (!force || old.host !== host) throw refusal(`${failure} VM ${vmid} already exists on node '${old.host}'`);
  assertUnlocked(old);
  assertUnprotected(old.config, failure);
  if (old.power) throw refusal(`${failure} vm is running`);
}

function freeReplacedDisks(site: Site, vm: Vm, backup: Backup): void {
  for (const { key, drive } of ownDrives(vm.config)) {
    const volume = site.volumes.find(drive.file, vm.host);
    if (volume?.owner === vm.vmid && backup.config[key] !== undefined) site.volumes.free(volume);
  }
}

function identityOf(saved: Config, unique: boolean): Config {
  const config: Config = { ...saved, ...(saved.vmgenid !== undefined && { vmgenid: randomUUID() }) };
  if (!unique) return config;
  for (const key of Object.keys(config).filter((name) => /^net\d+$/.test(name)))
    config[key] = printNic({ ...parseNic(key, config[key]!), mac: randomMac() });
  return { ...config, smbios1: withUuid(config.smbios1) };
}

/** `qm rescan`: lists the VM's own volumes that its configuration doesn't name as unused. */
export function rescan(site: Site, vm: Vm): void {
  const named = ownDrives(vm.config, true).map(({ drive }) => drive.file);
  for (const { volid } of site.volumes.ownedBy(vm.vmid, vm.host))
    if (!named.includes(volid) && !/-(cloudinit|state-)/.test(volid)) addUnused(vm.config, volid);
}
