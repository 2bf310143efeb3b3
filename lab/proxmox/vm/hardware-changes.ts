import { createHash } from 'node:crypto';
import { parseProperties } from '../property-string.js';
import type { Site } from '../site.js';
import { isCloudInitDrive, ownDrives } from './drives.js';
import { nameOf, type Vm } from './model.js';

/** Options that the guest notices, except its disks. */
const HARDWARE =
  /^(memory|balloon|hugepages|cores|sockets|vcpus|cpu|numa|bios|machine|scsihw|vga|watchdog|(net|hostpci|usb|serial|numa|rng|audio|virtiofs)\d+)$/;
/** The same for a disk, with their defaults: a client that writes a default changes nothing. */
const OF_DISK = { aio: 'io_uring', cache: 'none', discard: 'ignore', iothread: '0', ssd: '0' };

/** Reports a change of the VM's hardware. A larger disk is none. @returns a function to call after the write. */
export function watchHardware(site: Site, vm: Vm): () => void {
  const before = digestOf(vm);
  return () => {
    const { vmid, generation } = vm;
    const after = digestOf(vm);
    if (after !== before)
      site.world.events.emit({ type: 'vm.changed', vmid, name: nameOf(vm), generation, before, after });
  };
}

function digestOf({ config }: Vm): string {
  const options = Object.keys(config)
    .filter((key) => HARDWARE.test(key))
    .sort()
    .map((key) => [key, Object.entries(parseProperties(config[key]!, '')).sort()]);
  const disks = ownDrives(config)
    .filter(({ drive }) => !isCloudInitDrive(drive))
    .map(({ key, drive }) => [key, Object.entries(OF_DISK).map(([name, fallback]) => drive[name] ?? fallback)]);
  return createHash('sha256')
    .update(JSON.stringify([options, disks]))
    .digest('hex')
    .slice(0, 16);
}
