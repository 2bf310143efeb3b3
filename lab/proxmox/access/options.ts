import { parseProperties, splitList } from '../property-string.js';
import { isDrive, parseDrive } from '../vm/drives.js';
import type { Config } from '../vm/model.js';
import { mappingIn } from '../mappings.js';

/** The privilege on the VM that each option requires. The first match counts. */
const OPTIONS: [RegExp, string][] = [
  [/^(cores|cpu|cpulimit|cpuunits|numa\d*|smp|sockets|vcpus)$/, 'VM.Config.CPU'],
  [/^(allow-ksm|balloon|memory|shares)$/, 'VM.Config.Memory'],
  [/^(acpi|audio0|hotplug|kvm|machine|rng0|scsihw|smbios1|tablet|vga|watchdog)$/, 'VM.Config.HWType'],
  [/^(hostpci|serial|usb)\d+$/, 'VM.Config.HWType'],
  [/^(boot|bootdisk|vmstatestorage|unused\d+|virtiofs\d)$/, 'VM.Config.Disk'],
  [/^net\d+$/, 'VM.Config.Network'],
  [/^(nameserver|searchdomain)$/, 'VM.Config.Cloudinit|VM.Config.Network'],
  // As in 9.3. Earlier releases also take VM.Config.Network for these.
  [/^(ci\w+|ipconfig\d+|sshkeys)$/, 'VM.Config.Cloudinit'],
];

/** Privileges that setting these options of a VM requires, each as `/path Privilege`. */
export function optionNeeds(vmid: string, options: Config): string[] {
  return Object.entries(options).flatMap(([key, value]) => [
    ...keyNeeds(vmid, key, value),
    ...(/^net\d+$/.test(key) ? bridgeNeeds(value) : []),
    ...mappingNeeds(key, value),
  ]);
}

/** Privileges for changing or removing one option, whatever its properties. @param value of a drive. */
export function keyNeeds(vmid: string, key: string, value = ''): string[] {
  if (isDrive(key)) return driveNeeds(vmid, value);
  const privilege = OPTIONS.find(([pattern]) => pattern.test(key))?.[1] ?? 'VM.Config.Options';
  // The startup order affects the whole host.
  return [`/vms/${vmid} ${privilege}`, ...(key === 'startup' ? ['/ Sys.Modify'] : [])];
}

function driveNeeds(vmid: string, value: string): string[] {
  const { file, media } = parseDrive(value);
  if (file.endsWith('cloudinit')) return [`/vms/${vmid} VM.Config.Cloudinit`, `/vms/${vmid} VM.Config.CDROM`];
  if (media === 'cdrom' || file === 'none') return [`/vms/${vmid} VM.Config.CDROM`];
  const fresh = /^([^/:\s]+):[\d.]+$/.exec(file);
  return [`/vms/${vmid} VM.Config.Disk`, ...(fresh ? [`/storage/${fresh[1]} Datastore.AllocateSpace`] : [])];
}

/** A NIC with a VLAN requires access to that VLAN, one without to the whole bridge. */
export function bridgeNeeds(value: string): string[] {
  const { bridge, tag, trunks } = parseProperties(value, 'model');
  if (bridge === undefined) return [];
  const path = `/sdn/zones/localnetwork/${bridge}`;
  const vlans = [...(tag === undefined ? [] : [tag]), ...splitList(trunks ?? '')];
  return vlans.length === 0 ? [`${path} SDN.Use`] : vlans.map((vlan) => `${path}/${vlan} SDN.Use`);
}

export function mappingNeeds(key: string, value: string): string[] {
  const mapping = mappingIn(key, value);
  return mapping ? [`/mapping/${mapping.type}/${mapping.id} Mapping.Use`] : [];
}
