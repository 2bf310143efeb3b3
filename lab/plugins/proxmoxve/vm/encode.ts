import { randomUUID } from 'node:crypto';
import { flag, maps, member, num, text, texts } from '../../protocol/read-value.js';
import type { PropertyMap, Value } from '../../protocol/values.js';
import type { Params } from '../api.js';
import { encodeDevices, OF_CPU, OF_NIC, OF_PCI, OF_VGA, optionsOf, pairsOf, SMBIOS_TEXTS } from './devices.js';

/** Converts a VM's properties to Proxmox VE's configuration parameters, with one function for each block. */

const bit = (name: string, value: Value | undefined): string => `${name}=${flag(value) ? 1 : 0}`;
const pair = (name: string, value: string): string[] => (value === '' ? [] : [`${name}=${value}`]);

export function agent(value: Value | undefined): Params {
  const block = member(value);
  if (!block) return {};
  const options = [
    bit('enabled', block['enabled']),
    bit('fstrim_cloned_disks', block['trim']),
    ...pair('type', text(block['type'])),
  ];
  return { agent: options.join(',') };
}

export function bootOrder(value: Value | undefined): Params {
  const devices = texts(value);
  return devices.length === 0 ? {} : { boot: `order=${devices.join(';')}` };
}

export function cdrom(value: Value | undefined): Params {
  const block = member(value);
  if (!block) return {};
  return { [text(block['interface'])]: `file=${text(block['fileId']) || 'cdrom'},media=cdrom,` };
}

export function cpu(value: Value | undefined): Params {
  const block = member(value);
  if (!block) return {};
  const [type, flags] = [text(block['type']), texts(block['flags']).join(';')];
  return {
    cores: num(block['cores']),
    sockets: num(block['sockets']),
    numa: flag(block['numa']),
    cpu: flags === '' ? type : `cputype=${type},flags=${flags}`,
    ...optionsOf(OF_CPU, block),
  };
}

export function efiDisk(value: Value | undefined): Params {
  const block = member(value);
  if (!block) return {};
  const options = [`file=${text(block['datastoreId'])}:1`, `format=${text(block['fileFormat']) || 'raw'}`];
  options.push(`efitype=${text(block['type'])}`, bit('pre-enrolled-keys', block['preEnrolledKeys']));
  return { efidisk0: options.join(',') };
}

export function tpmState(value: Value | undefined): Params {
  const block = member(value);
  return block ? { tpmstate0: `file=${text(block['datastoreId'])}:1,version=${text(block['version'])}` } : {};
}

export function hostpcis(value: Value | undefined): Params {
  const params: Params = {};
  for (const device of maps(value)) {
    const name = text(device['device']);
    if (text(device['id']) === '' && text(device['mapping']) === '')
      throw new Error(`failed to encode PCI device ${name}: either device ID or resource mapping must be set`);
    params[name] = [
      ...pair('host', text(device['id'])),
      ...pair('mapping', text(device['mapping'])),
      bit('pcie', device['pcie']),
      bit('rombar', device['rombar']),
      ...pairsOf(OF_PCI, device),
    ].join(',');
  }
  return params;
}

export function memory(value: Value | undefined): Params {
  const block = member(value);
  return block ? { memory: num(block['dedicated']), balloon: num(block['floating']) } : {};
}

export function networkDevices(value: Value | undefined): Params {
  return Object.fromEntries(maps(value).map((device, i) => [`net${i}`, networkDevice(device)]));
}

function networkDevice(device: PropertyMap): string {
  return [
    `model=${text(device['model'])}`,
    ...pair('bridge', text(device['bridge'])),
    bit('firewall', device['firewall']),
    ...pair('macaddr', text(device['macAddress'])),
    ...(num(device['vlanId']) === 0 ? [] : [`tag=${num(device['vlanId'])}`]),
    ...pair('trunks', text(device['trunks'])),
    ...pairsOf(OF_NIC, device),
  ].join(',');
}

export function serialDevices(value: Value | undefined): Params {
  return Object.fromEntries(maps(value).map((device, i) => [`serial${i}`, text(device['device'])]));
}

/** A block without a UUID gets a random one. */
export function smbios(value: Value | undefined): Params {
  const block = member(value);
  if (!block) return {};
  const given = SMBIOS_TEXTS.flatMap((name) => pair(name, Buffer.from(text(block[name])).toString('base64')));
  const uuid = `uuid=${text(block['uuid']) || randomUUID()}`;
  return { smbios1: ['base64=1', ...given, uuid].join(',') };
}

export function startup(value: Value | undefined): Params {
  const block = member(value);
  if (!block) return {};
  const names = { order: 'order', upDelay: 'up', downDelay: 'down' } as const;
  const options = Object.entries(names)
    .filter(([name]) => num(block[name]) >= 0)
    .map(([name, option]) => `${option}=${num(block[name])}`);
  return options.length > 0 ? { startup: options.join(',') } : {};
}

export function tags(value: Value | undefined): string {
  return texts(value)
    .map((tag) => tag.trim())
    .filter((tag) => tag !== '')
    .sort()
    .join(';');
}

export function vga(value: Value | undefined): Params {
  const block = member(value);
  return block ? { vga: [...pairsOf(OF_VGA, block), ...pair('type', text(block['type']))].join(',') } : {};
}

/** cloud-init's addresses and name servers. */
export function cloudInit(block: PropertyMap): Params {
  const params: Params = {};
  const servers = member(block['dns'])?.['servers'];
  if (Array.isArray(servers) && servers.length > 0) params['nameserver'] = servers.map((one) => text(one)).join(' ');
  maps(block['ipConfigs']).forEach((config, i) => {
    const options = Object.entries({ ipv4: '', ipv6: '6' }).flatMap(([family, suffix]) => {
      const { gateway, address } = member(config[family]) ?? {};
      return [...pair(`gw${suffix}`, text(gateway)), ...pair(`ip${suffix}`, text(address))];
    });
    if (options.length > 0) params[`ipconfig${i}`] = options.join(',');
  });
  return params;
}

/** What a VM has only on request. @param planned properties of a VM. */
export function optional(planned: PropertyMap): Params {
  const keyboard = text(planned['keyboardLayout']);
  return {
    ...encodeDevices(planned),
    ...(keyboard !== '' && { keyboard }),
    ...(planned['tabletDevice'] === false && { tablet: false }),
  };
}
