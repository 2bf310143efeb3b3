import { busOf } from '@prox-ops/operations/clients/diskSlots';
import { plannedDataDisks, hasSatellite } from '../nodes/placement';
import { Problem } from '../problem';
import type { NodeConfig, StackConfig } from '../schema';
import { installDisk, systemDiskSlot, vmArgumentsOf } from '../nodes/vmArguments';
import { nodeEntries, rule, type StackFileRule } from './rule';

type Part = Pick<StackConfig, 'proxmox' | 'roles'>;

/** Piraeus makes a storage pool of these devices on every node with a satellite. */
export const HOST_DEVICE_RULES: StackFileRule[] = [
  rule(['addons', 'linstor', 'proxmox', 'roles', 'nodes'], function* (config) {
    const satellites = nodeEntries(config).filter(([, node]) => hasSatellite(config, node));
    for (const [index, device] of config.addons.linstorHostDevices.entries()) {
      const namesWith = (kind: Kind): string =>
        satellites.flatMap(([name, node]) => (kindOf(config, node, device) === kind ? name : [])).join(', ');
      const [system, absent] = [namesWith('system'), namesWith('absent')];
      if (system === '' && absent === '') continue;
      const sentence =
        system === ''
          ? `LINSTOR could not create its storage pool on ${absent}, because ${device} is not a data disk there.`
          : `LINSTOR would make its storage pool of ${device}, which is the system disk of ${system}.`;
      yield new Problem(
        ['addons', 'linstorHostDevices', index],
        'a data disk that every LINSTOR node has',
        system === '' ? `${device}, which is no data disk of ${absent}` : `${device}, the system disk of ${system}`,
        `${sentence} Name a data disk that every LINSTOR node has.`,
      );
    }
  }),
];

type Kind = 'system' | 'data' | 'absent';

function kindOf(config: Part, node: NodeConfig, device: string): Kind {
  const { metal } = node;
  if (metal?.dataDisks.includes(device)) return 'data';
  const vm = vmArgumentsOf(config, node);
  const system = metal?.installDisk ?? installDisk(vm);
  const partition = device.startsWith(system) && /^(p|-part)?\d+$/.test(device.slice(system.length));
  if (device === system || partition) return 'system';
  if (metal) return 'absent';
  const ofSystem = vm.disks?.system?.serial;
  if (ofSystem !== undefined && device.replace(/-part\d+$/, '').endsWith(ofSystem)) return 'system';
  const slots = plannedDataDisks(config, node).map(({ slot }) => slot);
  const serials = Object.values(vm.disks ?? {}).flatMap((disk) => ('serial' in disk && disk.serial) || []);
  if (serials.some((serial) => device.endsWith(serial))) return 'data';
  // A link in /dev/disk/by-id ends with the slot or the serial number of its disk.
  const link = /(?:-scsi(\d+)|_data(\d*))$/.exec(device);
  const slot = link ? Number(link[1] ?? (link[2] || 1)) : undefined;
  if (slot === 0 && systemDiskSlot(vm) === 'scsi0') return 'system';
  if (slot !== undefined) return slots.includes(slot) ? 'data' : 'absent';
  // A controller that is passed through brings disks that the stack file does not list. Other links cannot be checked.
  if (node.pci.length + node.usb.length > 0 || !/^\/dev\/([sv]d[a-z]|nvme\d+n\d+)$/.test(device)) return 'data';
  const prefix = device.startsWith('/dev/vd') ? '/dev/vd' : '/dev/sd';
  const first = 'a'.charCodeAt(0) + (system.startsWith(prefix) ? 1 : 0);
  const alike = slots.filter((one) => (busOf(one) === 'virtio') === (prefix === '/dev/vd'));
  return alike.some((_, index) => device === prefix + String.fromCharCode(first + index)) ? 'data' : 'absent';
}
