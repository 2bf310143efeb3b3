import { flag, maps, member, text, texts } from '../../protocol/read-value.js';
import type { PropertyMap, Value } from '../../protocol/values.js';
import { boolSetting, isSet, numbered, numberSetting, optionMap, options, setting } from './config.js';
import type { VmConfig } from './config.js';
import { OF_CPU, OF_NIC, OF_PCI, OF_VGA, propertiesOf, SMBIOS_TEXTS } from './devices.js';

/**
 * Converts Proxmox VE's configuration to a VM's properties, with one function for each block. `current` is the block in
 * the state.
 */

export function agent(config: VmConfig, current: PropertyMap | undefined): Value {
  if (!isSet(config, 'agent')) return null;
  const read = optionMap(setting(config, 'agent'));
  return {
    enabled: (read['enabled'] ?? read['']) === '1',
    trim: read['fstrim_cloned_disks'] === '1',
    type: read['type'] ?? 'virtio',
    timeout: text(current?.['timeout']) || '15m',
    ...(current?.['waitForIp'] === undefined ? {} : { waitForIp: current['waitForIp'] }),
  };
}

export function cdrom(config: VmConfig, current: PropertyMap | undefined): Value {
  const name = text(current?.['interface']) || 'ide3';
  if (!isSet(config, name)) return null;
  const file = optionMap(setting(config, name));
  const unnamed = current !== undefined && text(current['fileId']) === '';
  return { enabled: false, fileId: unnamed ? '' : (file['file'] ?? file[''] ?? ''), interface: name };
}

export function cpu(config: VmConfig): PropertyMap {
  const emulation = optionMap(setting(config, 'cpu'));
  return {
    ...propertiesOf(OF_CPU, config),
    ...(emulation['flags'] !== undefined && { flags: emulation['flags'].split(';') }),
    cores: numberSetting(config, 'cores', 1),
    numa: boolSetting(config, 'numa'),
    sockets: numberSetting(config, 'sockets', 1),
    type: emulation['cputype'] ?? emulation[''] ?? 'qemu64',
  };
}

export function memory(config: VmConfig): PropertyMap {
  const floating = numberSetting(config, 'balloon');
  return { dedicated: numberSetting(config, 'memory'), ...(floating > 0 && { floating }) };
}

export function networkDevices(config: VmConfig): { devices: Value[]; macAddresses: Value[] } {
  const devices = numbered(config, 'net').map((value) => (value === undefined ? null : networkDevice(value)));
  return { devices, macAddresses: devices.map((device) => member(device)?.['macAddress'] ?? '') };
}

function networkDevice(value: string): PropertyMap {
  const read = optionMap(value);
  // Proxmox echoes model and address as one option: virtio=BC:24:11:...
  const echo = options(value).find(([, content]) => /^[0-9A-F]{2}(:[0-9A-F]{2}){5}$/i.test(content ?? ''));
  return {
    ...propertiesOf(OF_NIC, read),
    bridge: read['bridge'] ?? '',
    firewall: read['firewall'] === '1',
    macAddress: read['macaddr'] ?? echo?.[1] ?? '',
    model: read['model'] ?? echo?.[0] ?? '',
    vlanId: Number(read['tag'] ?? 0),
    trunks: read['trunks'] ?? '',
  };
}

export function hostpcis(config: VmConfig): Value {
  return numbered(config, 'hostpci').flatMap((value, i) => {
    if (value === undefined) return [];
    const read = optionMap(value);
    const id = read['host'] ?? read[''] ?? '';
    if (id === '' && read['mapping'] === undefined) return [];
    const device: PropertyMap = {
      device: `hostpci${i}`,
      id,
      ...propertiesOf(OF_PCI, read),
      mapping: read['mapping'] ?? '',
      pcie: read['pcie'] === '1',
      rombar: (read['rombar'] ?? '1') === '1',
    };
    return [device];
  });
}

export function serialDevices(config: VmConfig): Value {
  return numbered(config, 'serial').map((device) => ({ device: device ?? '' }));
}

export function smbios(config: VmConfig): Value {
  if (!isSet(config, 'smbios1')) return null;
  const read = optionMap(setting(config, 'smbios1'));
  const decoded = (name: string): [string, string] => [name, Buffer.from(read[name] ?? '', 'base64').toString()];
  return {
    ...Object.fromEntries(SMBIOS_TEXTS.filter((name) => name in read).map(decoded)),
    uuid: read['uuid'] ?? null,
  };
}

export function startup(config: VmConfig): Value {
  if (!isSet(config, 'startup')) return null;
  const read = optionMap(setting(config, 'startup'));
  const value = (name: string): number => Number(read[name] ?? -1);
  return { order: value('order'), upDelay: value('up'), downDelay: value('down') };
}

export function vga(config: VmConfig): PropertyMap {
  const read = optionMap(setting(config, 'vga'));
  return { ...propertiesOf(OF_VGA, read), type: read['type'] ?? read[''] ?? 'std' };
}

export function efiDisk(config: VmConfig): PropertyMap | undefined {
  if (!isSet(config, 'efidisk0')) return undefined;
  const read = optionMap(setting(config, 'efidisk0'));
  return {
    datastoreId: (read['file'] ?? read[''] ?? '').split(':')[0] ?? '',
    ...(read['format'] === undefined ? {} : { fileFormat: read['format'] }),
    type: (read['efitype'] ?? '2m').toLowerCase(),
    preEnrolledKeys: read['pre-enrolled-keys'] === '1',
  };
}

export function tpmState(config: VmConfig): PropertyMap | undefined {
  if (!isSet(config, 'tpmstate0')) return undefined;
  const read = optionMap(setting(config, 'tpmstate0'));
  return {
    datastoreId: (read['file'] ?? read[''] ?? '').split(':')[0] ?? '',
    version: read['version'] ?? 'v2.0',
  };
}

/** Sorted tags from Proxmox VE's single text. */
export function tags(config: VmConfig): Value {
  return setting(config, 'tags')
    .split(';')
    .map((tag) => tag.trim())
    .filter((tag) => tag !== '')
    .sort();
}

export function bootOrders(config: VmConfig): Value {
  return optionMap(setting(config, 'boot'))['order']?.split(';') ?? [];
}

/** cloud-init's addresses and its drive. */
export function initialization(config: VmConfig, drive: PropertyMap | undefined): PropertyMap | undefined {
  const ipConfigs = numbered(config, 'ipconfig').map((value): Value => {
    const read = optionMap(value ?? '');
    const ipv6 = read['ip6'] !== undefined && { ipv6: { address: read['ip6'], gateway: read['gw6'] ?? '' } };
    return { ipv4: { address: read['ip'] ?? '', gateway: read['gw'] ?? '' }, ...ipv6 };
  });
  if (!drive && ipConfigs.length === 0) return undefined;
  const servers = setting(config, 'nameserver').split(' ').filter(Boolean);
  return { ...drive, ...(servers.length > 0 && { dns: { servers } }), ...(ipConfigs.length > 0 && { ipConfigs }) };
}

/** Addresses and names that the guest agent reports for each network interface. */
export function agentNetwork(interfaces: AgentInterface[]): PropertyMap {
  const addresses = (nic: AgentInterface, type: string): Value[] =>
    (nic['ip-addresses'] ?? []).filter((ip) => ip['ip-address-type'] === type).map((ip) => ip['ip-address']);
  return {
    ipv4Addresses: interfaces.map((nic) => addresses(nic, 'ipv4')),
    ipv6Addresses: interfaces.map((nic) => addresses(nic, 'ipv6')),
    macAddresses: interfaces.map((nic) => nic['hardware-address'].toUpperCase()),
    networkInterfaceNames: interfaces.map((nic) => nic.name),
  };
}

export interface AgentInterface {
  name: string;
  'hardware-address': string;
  'ip-addresses'?: { 'ip-address': string; 'ip-address-type': string }[];
}

/** Whether to wait for addresses, and for which kinds. */
export function wantedAddresses(agentBlock: PropertyMap | undefined): { skip: boolean; ipv4: boolean; ipv6: boolean } {
  const wait = member(agentBlock?.['waitForIp']) ?? {};
  return { skip: flag(wait['disabled']), ipv4: flag(wait['ipv4']), ipv6: flag(wait['ipv6']) };
}

/** The disks' interfaces, in their order. */
export function interfacesOf(disks: Value | undefined): string[] {
  return texts(maps(disks).map((disk) => disk['interface'] ?? null));
}
