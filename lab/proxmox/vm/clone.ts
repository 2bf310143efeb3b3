import { randomUUID } from 'node:crypto';
import { badParameters, reasonOf, refusal } from '../errors.js';
import { CLONE_LOCK_TIMEOUT, lockTimeout } from '../locks.js';
import { printSize } from '../property-string.js';
import { assertWritable } from '../quorum.js';
import type { Site } from '../site.js';
import type { TaskHandle } from '../tasks.js';
import { takesDisks, type Volume } from '../volumes.js';
import { isCloudInitDrive, ownDrives, printDrive } from './drives.js';
import { isTemplate, nameOf, type Config, type Vm } from './model.js';
import { parseNic, printNic, randomMac } from './nics.js';
import { assertUnlocked } from './registry.js';
import { withUuid } from './smbios.js';
import { withNewUid } from './uid.js';

/** Proxmox writes this with the lock, and the options only when it has copied a disk. */
const PLACEHOLDER = { description: ' qmclone temporary file\n' };

export interface CloneOrder {
  newid: number;
  name?: string;
  description?: string;
  pool?: string;
  /** Default: linked for a template, full otherwise. */
  full?: boolean;
  storage?: string;
  /** Another host. All disks must be on shared storage. */
  target?: string;
}

/**
 * Clones a VM or template: checks the request, answers, and takes the lock files in the task. A stopped source is only
 * locked for reading, so that one template can be cloned several times at once.
 * @throws PveError for every problem that is known before the copy starts.
 */
export function cloneVm(site: Site, source: Vm, order: CloneOrder, user: string): string {
  const running = source.power !== undefined;
  checkClone(site, source, order);
  const task = { node: source.host, type: 'qmclone', id: String(source.vmid), user };
  return site.tasks.fork(task, async (handle) => {
    if (site.world.faults.occurs('clone-lock', order.name)) throw lockTimeout(source.vmid);
    const release = await site.locks.acquire(source.vmid, running ? 'exclusive' : 'shared', CLONE_LOCK_TIMEOUT);
    const locked = async (): Promise<void> => {
      site.vms.assertPresent(source);
      checkClone(site, source, order);
      if ((source.power !== undefined) !== running) throw refusal('unexpected state change');
      const vm = site.vms.reserve(order.newid, source.host, 'clone');
      site.firewalls.copy(source.vmid, vm.vmid);
      await copy(site, source, vm, order, handle);
      site.announce('vm.created', vm, user);
    };
    await site.locks.hold(order.newid, locked, CLONE_LOCK_TIMEOUT).finally(release);
  });
}

async function copy(site: Site, source: Vm, vm: Vm, order: CloneOrder, task: TaskHandle): Promise<void> {
  const made: Volume[] = [];
  try {
    task.log(`creating a clone of VM ${source.vmid} with ID ${order.newid}`);
    const config = clonedOptions(source.config, nameOf(source), order);
    for (const { key, drive } of ownDrives(source.config)) {
      const volume = cloneVolume(site, source, order, drive.file, isCloudInitDrive(drive));
      made.push(volume);
      task.log(`create ${isFull(source, order) ? 'full' : 'linked'} clone of drive ${key} (${drive.file})`);
      config[key] = printDrive({ ...drive, file: volume.volid, size: printSize(volume.bytes) });
    }
    task.leavesOnDeath(() => {
      vm.config = { ...PLACEHOLDER };
      for (const volume of made) volume.content = { state: {} };
    });
    const { clone, linkedClone } = site.world.durations;
    await site.world.clock.delay(isFull(source, order) ? clone : linkedClone, task.signal);
    site.vms.assertPresent(vm);
    assertWritable(site, vm);
    if (site.world.faults.occurs('clone-task-fails', config.name))
      throw refusal("copy failed: command '/usr/bin/qemu-img convert -p -n -f raw -O raw' failed: exit code 1");
    vm.config = withNewUid(site, vm, config);
    if (source.config['template'] === '1' && isFull(source, order))
      for (const { drive } of ownDrives(source.config)) site.volumes.get(drive.file, source.host).copied = true;
    if (order.target !== undefined) vm.host = order.target;
    delete vm.lock;
    if (order.pool !== undefined) site.pools.add(order.pool, order.newid);
  } catch (error) {
    if (task.hasDied()) throw error;
    for (const volume of made) site.volumes.free(volume);
    if (site.hosts.hasQuorum()) site.vms.remove(vm);
    else vm.config = { ...PLACEHOLDER };
    throw refusal(`clone failed: ${reasonOf(error)}`);
  }
}

/** A full clone gets its own copy of the current content. */
function cloneVolume(site: Site, source: Vm, order: CloneOrder, volid: string, cloudInit: boolean): Volume {
  const original = site.volumes.get(volid, source.host);
  if (!isFull(source, order) && !cloudInit) return site.volumes.link(original, source.host, order.newid);
  return site.volumes.allocate({
    storage: order.storage ?? original.storage,
    host: source.host,
    vmid: order.newid,
    bytes: original.bytes,
    content: structuredClone(original.content),
    ...(cloudInit ? { suffix: 'cloudinit' as const } : {}),
  });
}

/**
 * Copies all options except disks and `template`, with new MACs and a new SMBIOS UUID. Protection and tags are copied.
 */
function clonedOptions(config: Config, sourceName: string, order: CloneOrder): Config & { name: string } {
  const own = ownDrives(config).map(({ key }) => key);
  const entries = Object.entries(config).filter(
    ([key]) => !own.includes(key) && !/^(unused\d+|template|parent)$/.test(key),
  );
  const options = Object.fromEntries(
    entries.map(([key, value]) => [key, /^net\d+$/.test(key) ? freshNic(key, value) : value]),
  );
  return {
    ...options,
    name: order.name ?? `Copy-of-VM-${sourceName}`,
    smbios1: withUuid(config.smbios1),
    ...(config.vmgenid === undefined ? {} : { vmgenid: randomUUID() }),
    ...(order.description === undefined ? {} : { description: order.description.trimEnd() }),
  };
}

function freshNic(key: string, value: string): string {
  return printNic({ ...parseNic(key, value), mac: randomMac() });
}

function isFull(source: Vm, order: CloneOrder): boolean {
  return order.full ?? !isTemplate(source);
}

function onlyShared(site: Site, vm: Vm): boolean {
  return ownDrives(vm.config).every(({ drive }) => site.volumes.storage(drive.file.split(':')[0]!).shared);
}

function checkClone(site: Site, source: Vm, order: CloneOrder): void {
  const { newid, storage, target, pool } = order;
  if (pool !== undefined) site.pools.get(pool);
  if (target !== undefined && !site.hosts.find(target)) throw refusal(`no such cluster node '${target}'`);
  if (storage !== undefined) checkStorage(site, storage, source.host, target);
  assertUnlocked(source);
  if (storage !== undefined && !isFull(source, order))
    throw refusal(`parameter 'storage' not allowed for linked clones`);
  if (target !== undefined && !onlyShared(site, source))
    throw refusal(`can't clone VM to node '${target}' (VM uses local storage)`);
  if (site.vms.find(newid)) throw refusal(`unable to create VM ${newid}: config file already exists`);
}

function checkStorage(site: Site, storage: string, host: string, target: string | undefined): void {
  const found = site.volumes.enabled(storage, host);
  if (!takesDisks(found)) throw badParameters({ storage: `storage '${storage}' does not support vm images` });
  if (target === undefined) return;
  site.volumes.enabled(storage, target);
  if (!found.shared) throw refusal(`can't clone to non-shared storage '${storage}'`);
}
