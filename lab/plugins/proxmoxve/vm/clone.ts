import { flag, items, maps, member, num, text } from '../../protocol/read-value.js';
import { Deadline } from '../../protocol/timing.js';
import type { PropertyMap } from '../../protocol/values.js';
import type { Params } from '../api.js';
import { setting } from './config.js';
import type { VmConfig } from './config.js';
import { cloudInitVolume, finishCreation, finishing, named } from './create.js';
import { datastoreOf, decodeDisk, encodeDisk, isCloudInitDrive, mergeOptions, plannedDisks } from './disks.js';
import type { StorageDevice } from './disks.js';
import * as encode from './encode.js';
import { VM_SCHEMA } from './schema.js';
import type { VmApi } from './vm-api.js';

export const MAX_NICS = 32;
export const MAX_SERIALS = 4;

const STORAGE = /^(ide|sata|scsi|virtio)\d+$/;

/** Clones a VM from a template on its host, sets its configuration and disks, and starts it. */
export async function cloneVm(vm: VmApi, planned: PropertyMap): Promise<void> {
  const deadline = new Deadline(num(planned['timeoutClone']));
  const clone = member(planned['clone']) ?? {};
  const params = {
    newid: vm.vmId,
    full: flag(clone['full']),
    ...named({
      description: text(planned['description']),
      name: text(planned['name']),
      pool: text(planned['poolId']),
      storage: text(clone['datastoreId']),
    }),
  };
  await vm.on(vm.node, num(clone['vmId'])).clone(params, num(clone['retries']), deadline);
  await finishing(async () => {
    await vm.waitUntilUnlocked(deadline);
    await configure(vm, planned);
    await arrangeDisks(vm, planned, deadline);
    await finishCreation(vm, planned, deadline);
  });
}

async function configure(vm: VmApi, planned: PropertyMap): Promise<void> {
  const config = await vm.config();
  const removals = [
    ...surplus('net', maps(planned['networkDevices']).length, MAX_NICS),
    ...surplus('serial', items(planned['serialDevices']).length, MAX_SERIALS),
  ];
  await vm.updateConfig({
    ...settings(planned),
    ...(await cloudInit(vm, planned, config)),
    ...(removals.length > 0 && { delete: removals.join(',') }),
  });
}

/** The keys of one kind beyond the planned ones; none when the kind is not managed. */
export function surplus(prefix: string, count: number, limit: number): string[] {
  if (count === 0) return [];
  return Array.from({ length: limit - count }, (_, i) => `${prefix}${count + i}`);
}

/** All settings except disks. Default values are not sent, so that the template's values stay. */
function settings(planned: PropertyMap): Params {
  const unlessDefault = (name: string): string => {
    const value = text(planned[name]);
    return value === VM_SCHEMA[name]?.default ? '' : value;
  };
  return {
    onboot: flag(planned['onBoot']),
    ostype: text(member(planned['operatingSystem'])?.['type']),
    ...(flag(planned['protection']) && { protection: true }),
    ...encode.agent(planned['agent']),
    ...encode.bootOrder(planned['bootOrders']),
    ...encode.cdrom(planned['cdrom']),
    ...encode.cpu(planned['cpu']),
    ...encode.hostpcis(planned['hostpcis']),
    ...encode.memory(planned['memory']),
    ...encode.networkDevices(planned['networkDevices']),
    ...encode.optional(planned),
    ...encode.serialDevices(planned['serialDevices']),
    ...encode.smbios(planned['smbios']),
    ...encode.startup(planned['startup']),
    ...encode.vga(planned['vga']),
    ...named({
      bios: unlessDefault('bios'),
      machine: text(planned['machine']),
      scsihw: unlessDefault('scsiHardware'),
      tags: encode.tags(planned['tags']),
    }),
  };
}

/** Deletes the template's cloud-init drive first, then adds a new one. */
async function cloudInit(vm: VmApi, planned: PropertyMap, config: VmConfig): Promise<Params> {
  const block = member(planned['initialization']);
  if (!block) return {};
  const existing = cloudInitInterface(config, vm.vmId) ?? 'ide2';
  const name = text(block['interface']) || existing;
  await vm.updateConfig({ delete: [...new Set([name, existing])].join(',') });
  return { [name]: cloudInitVolume(block), ...encode.cloudInit(block) };
}

export function cloudInitInterface(config: VmConfig, vmId: number): string | undefined {
  return Object.keys(config).find(
    (name) => STORAGE.test(name) && isCloudInitDrive(decodeDisk(setting(config, name)), vmId),
  );
}

/** As in the real provider: disks are processed in random order, so nothing may depend on their order. */
async function arrangeDisks(vm: VmApi, planned: PropertyMap, deadline: Deadline): Promise<void> {
  const config = await vm.config();
  const wanted = [...plannedDisks(planned['disks'])].sort(() => Math.random() - 0.5);
  for (const [name, device] of wanted) {
    const existing = setting(config, name);
    if (existing === '') await vm.updateConfig({ [name]: encodeDisk(device) });
    else await arrangeDisk(vm, name, decodeDisk(existing), device, deadline);
  }
  if (member(planned['efiDisk'])) await placeState(vm, 'efidisk0', planned['efiDisk'], config, deadline);
  if (member(planned['tpmState'])) await placeState(vm, 'tpmstate0', planned['tpmState'], config, deadline);
}

async function arrangeDisk(
  vm: VmApi,
  name: string,
  current: StorageDevice,
  planned: StorageDevice,
  deadline: Deadline,
): Promise<void> {
  const [size, wanted] = [current.size ?? 0, planned.size ?? 0];
  if (wanted < size)
    throw new Error(`disk resize failure: requested size (${wanted} bytes) is lower than current size (${size} bytes)`);
  mergeOptions(current, planned);
  await vm.updateConfig({ [name]: encodeDisk(current) });
  if (datastoreOf(planned) !== '' && datastoreOf(planned) !== datastoreOf(current))
    await vm.moveDisk(name, datastoreOf(planned), deadline);
  if (wanted > size) await vm.resize(name, wanted, deadline);
}

async function placeState(
  vm: VmApi,
  name: 'efidisk0' | 'tpmstate0',
  value: PropertyMap[string],
  config: VmConfig,
  deadline: Deadline,
): Promise<void> {
  const existing = setting(config, name);
  if (existing === '') {
    await vm.updateConfig(name === 'efidisk0' ? encode.efiDisk(value) : encode.tpmState(value));
    return;
  }
  const storage = text(member(value)?.['datastoreId']);
  if (storage !== '' && storage !== datastoreOf(decodeDisk(existing))) await vm.moveDisk(name, storage, deadline);
}
