import { flag, maps, member, scalar } from '../../protocol/read-value.js';
import { block, bool, list, number, string } from '../../protocol/schema.js';
import type { Property, Schema } from '../../protocol/schema.js';
import type { PropertyMap, Value } from '../../protocol/values.js';
import type { Params } from '../api.js';
import { isSet, numbered, optionMap, setting } from './config.js';
import type { VmConfig } from './config.js';

/** Properties that are each one option in Proxmox VE's configuration, with the name of that option. */
type Fields = Record<string, [option: string, property: Property]>;

export const OF_CPU: Fields = { limit: ['cpulimit', number()], units: ['cpuunits', number({ computed: true })] };
export const OF_NIC: Fields = {
  disconnected: ['link_down', bool()],
  mtu: ['mtu', number()],
  queues: ['queues', number()],
  rateLimit: ['rate', number()],
};
export const OF_PCI: Fields = { mdev: ['mdev', string()], xvga: ['x-vga', bool()] };
export const OF_VGA: Fields = { clipboard: ['clipboard', string()], memory: ['memory', number({ default: 16 })] };
export const SMBIOS_TEXTS = ['family', 'manufacturer', 'product', 'serial', 'version'];

/** Devices that a VM has once, if they are enabled. */
const SINGLE: Record<string, [key: string, enabled: boolean, fields: Fields]> = {
  audioDevice: [
    'audio0',
    true,
    { device: ['device', string({ default: 'intel-hda' })], driver: ['driver', string({ default: 'spice' })] },
  ],
  watchdog: [
    'watchdog',
    false,
    { model: ['model', string({ default: 'i6300esb' })], action: ['action', string({ default: 'none' })] },
  ],
};

/** As in the real provider: a VM without a watchdog has this block, in its inputs and in its outputs. */
const ABSENT: Record<string, PropertyMap> = { watchdog: { action: 'none', enabled: false, model: 'i6300esb' } };

const NUMBERED: Record<string, [prefix: string, fields: Fields]> = {
  numas: [
    'numa',
    {
      cpus: ['cpus', string({ required: true })],
      hostnodes: ['hostnodes', string()],
      memory: ['memory', number({ required: true })],
      policy: ['policy', string({ default: 'preferred' })],
    },
  ],
  usbs: ['usb', { host: ['host', string()], mapping: ['mapping', string()], usb3: ['usb3', bool()] }],
  virtiofs: [
    'virtiofs',
    {
      mapping: ['dirid', string({ required: true })],
      cache: ['cache', string({ default: 'auto' })],
      directIo: ['direct-io', bool()],
      exposeAcl: ['expose-acl', bool()],
      exposeXattr: ['expose-xattr', bool()],
    },
  ],
};

export function schemaOf(fields: Fields): Schema {
  return Object.fromEntries(Object.entries(fields).map(([name, [, property]]) => [name, property]));
}

export const DEVICE_SCHEMA: Schema = Object.fromEntries([
  ...Object.entries(SINGLE).map(([name, [, enabled, fields]]): [string, Property] => [
    name,
    block({ ...schemaOf(fields), enabled: bool({ default: enabled }) }, ABSENT[name] && { default: ABSENT[name] }),
  ]),
  ...Object.entries(NUMBERED).map(([name, [, fields]]): [string, Property] => [
    name,
    list(block({ ...schemaOf(fields), ...(name === 'numas' && { device: string({ required: true }) }) })),
  ]),
]);

/** The options whose properties are not empty, zero or false. */
export function optionsOf(fields: Fields, values: PropertyMap): Record<string, string> {
  const given = Object.entries(fields).flatMap(([name, [option]]): [string, string][] => {
    const value = values[name];
    if (value === true) return [[option, '1']];
    return (typeof value === 'string' || typeof value === 'number') && value !== '' && value !== 0
      ? [[option, scalar(value)]]
      : [];
  });
  return Object.fromEntries(given);
}

export function pairsOf(fields: Fields, values: PropertyMap): string[] {
  return Object.entries(optionsOf(fields, values)).map((pair) => pair.join('='));
}

export function propertiesOf(fields: Fields, options: VmConfig): PropertyMap {
  const read: PropertyMap = {};
  for (const [name, [option, { kind, default: usual }]] of Object.entries(fields)) {
    const value = setting(options, option);
    if (value !== '') read[name] = kind === 'number' ? Number(value) : kind === 'bool' ? value === '1' : value;
    else if (usual !== undefined) read[name] = usual;
  }
  return read;
}

/** @param planned properties of a VM. */
export function encodeDevices(planned: PropertyMap): Params {
  const params: Params = {};
  for (const [name, [key, , fields]] of Object.entries(SINGLE)) {
    const device = member(planned[name]);
    if (device && flag(device['enabled'])) params[key] = pairsOf(fields, device).join(',');
  }
  for (const [name, [prefix, fields]] of Object.entries(NUMBERED))
    for (const [index, device] of maps(planned[name]).entries())
      params[`${prefix}${index}`] = pairsOf(fields, device).join(',');
  return params;
}

export function decodeDevices(config: VmConfig): Record<string, Value> {
  const read: Record<string, Value> = {};
  for (const [name, [key, , fields]] of Object.entries(SINGLE))
    read[name] = isSet(config, key)
      ? { ...propertiesOf(fields, optionMap(setting(config, key))), enabled: true }
      : (ABSENT[name] ?? null);
  for (const [name, [prefix, fields]] of Object.entries(NUMBERED))
    read[name] = numbered(config, prefix).flatMap((value, index) =>
      value === undefined
        ? []
        : [{ ...propertiesOf(fields, optionMap(value)), ...(name === 'numas' && { device: `numa${index}` }) }],
    );
  return read;
}
