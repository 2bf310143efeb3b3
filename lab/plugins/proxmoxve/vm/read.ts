import { flag, member, text } from '../../protocol/read-value.js';
import { Deadline, pause } from '../../protocol/timing.js';
import { equal } from '../../protocol/values.js';
import type { PropertyMap, Value } from '../../protocol/values.js';
import { HttpError, isGone } from '../api.js';
import type { Api } from '../api.js';
import { boolSetting, isSet, setting } from './config.js';
import type { VmConfig } from './config.js';
import * as decode from './decode.js';
import { readDisks } from './read-disks.js';
import { datastoreOf, decodeDisk, isCloudInitDrive, splitOnce } from './disks.js';
import { VM_SCHEMA } from './schema.js';
import type { VmApi, VmStatus } from './vm-api.js';
import { decodeDevices } from './devices.js';

/**
 * Reads a VM as the real provider does after every create and update, and in a refresh.
 * @param current the state. For a clone, only the blocks in it are read.
 * @returns undefined when the VM doesn't exist.
 */
export async function readVm(
  api: Api,
  vm: VmApi,
  current: PropertyMap,
  warn: (message: string) => void,
): Promise<PropertyMap | undefined> {
  const { node, pool: poolId = '' } = (await listed(api, vm.vmId)) ?? {};
  if (node === undefined) return undefined;
  const here = vm.on(node);
  let config: VmConfig;
  try {
    config = await here.config();
  } catch (error) {
    if (isGone((error as Error).cause)) return undefined;
    throw error;
  }
  return new VmReader(here, config, await here.status(), { ...current, poolId }, warn).read();
}

/** Host and pool of a VM in the cluster's list; undefined when it isn't listed. */
async function listed(api: Api, vmId: number): Promise<{ node: string; pool?: string } | undefined> {
  const vms = await api.read<{ vmid: number; node: string; pool?: string }[]>('cluster/resources', { type: 'vm' });
  return vms.find((resource) => resource.vmid === vmId);
}

class VmReader {
  private readonly state: PropertyMap;
  private readonly isClone: boolean;

  constructor(
    private readonly vm: VmApi,
    private readonly config: VmConfig,
    private readonly status: VmStatus,
    private readonly current: PropertyMap,
    private readonly warn: (message: string) => void,
  ) {
    this.state = { ...current, vmId: vm.vmId, nodeName: vm.node };
    this.isClone = member(current['clone']) !== undefined;
  }

  async read(): Promise<PropertyMap> {
    if (!flag(this.current['template'])) this.state['started'] = this.status.status === 'running';
    this.readScalars();
    this.readBlocks();
    this.readInitialization();
    const disks = await readDisks(this.vm, this.config, this.current, this.isClone);
    if (disks) this.state['disks'] = disks;
    await this.readFormats();
    await this.readNetwork();
    return this.state;
  }

  /** For a clone, settings with a default value are not read, so the template's values are not drift. */
  private readScalars(): void {
    const { config } = this;
    this.scalar('acpi', boolSetting(config, 'acpi', true));
    this.scalar('bios', setting(config, 'bios') || 'seabios');
    this.scalar('description', setting(config, 'description'));
    this.scalar('keyboardLayout', setting(config, 'keyboard') || 'en-us');
    this.scalar('tabletDevice', boolSetting(config, 'tablet', true));
    this.scalar('machine', setting(config, 'machine'));
    this.scalar('name', setting(config, 'name'));
    this.scalar('protection', boolSetting(config, 'protection'));
    this.scalar('template', boolSetting(config, 'template'));
    if (isSet(config, 'scsihw')) this.scalar('scsiHardware', setting(config, 'scsihw'));
    this.state['onBoot'] = boolSetting(config, 'onboot');
    this.state['bootOrders'] = decode.bootOrders(config);
    if (!this.isClone || isFilled(this.current['tags'])) this.state['tags'] = decode.tags(config);
  }

  private scalar(name: string, value: Value): void {
    const standard = VM_SCHEMA[name]?.default ?? '';
    if (!this.isClone || (this.current[name] ?? standard) !== standard) this.state[name] = value;
  }

  private readBlocks(): void {
    const { config, current } = this;
    this.unlessDefault('agent', decode.agent(config, member(current['agent'])));
    const drive = decode.cdrom(config, member(current['cdrom']));
    if (drive === null) this.state['cdrom'] = null;
    else this.block('cdrom', drive);
    this.unlessDefault('cpu', decode.cpu(config));
    this.unlessDefault('memory', decode.memory(config));
    this.unlessDefault('operatingSystem', { type: setting(config, 'ostype') });
    this.block('serialDevices', decode.serialDevices(config));
    this.block('startup', decode.startup(config));
    this.block('hostpcis', decode.hostpcis(config));
    for (const [name, value] of Object.entries(decodeDevices(config)))
      if (this.has(name) || member(value)?.['enabled'] !== false) this.block(name, value);
    this.readSmbios();
    if (this.has('vga') || (!this.isClone && isSet(config, 'vga'))) this.state['vga'] = decode.vga(config);
    const [efi, tpm] = [decode.efiDisk(config), decode.tpmState(config)];
    if (efi) this.block('efiDisk', efi);
    if (tpm) this.block('tpmState', tpm);
    const { devices, macAddresses } = decode.networkDevices(config);
    this.state['networkDevices'] = devices;
    this.state['macAddresses'] = macAddresses;
  }

  /**
   * As in the real provider: SMBIOS settings of a clone are never read. For other VMs a UUID that the server generated
   * is no drift.
   */
  private readSmbios(): void {
    if (this.isClone) return;
    if (this.has('smbios')) this.state['smbios'] = decode.smbios(this.config);
  }

  /** Stores a block, unless the VM is a clone whose state lacks it. */
  private block(name: string, value: Value): void {
    if (!this.isClone || this.has(name)) this.state[name] = value;
  }

  /** As in the real provider: an import leaves out such a block if it has only default values. */
  private unlessDefault(name: string, value: Value): void {
    if (this.has(name) || !equal(value, VM_SCHEMA[name]?.default)) this.block(name, value);
  }

  private has(name: string): boolean {
    const value = this.current[name];
    return Array.isArray(value) ? value.length > 0 : member(value) !== undefined;
  }

  private readInitialization(): void {
    const read = decode.initialization(this.config, this.cloudInitDrive());
    const current = member(this.current['initialization']);
    if (!this.isClone) this.state['initialization'] = read;
    else if (current) {
      if (read && isEmpty(current['ipConfigs'])) delete read['ipConfigs'];
      this.state['initialization'] = read;
    }
  }

  private cloudInitDrive(): { interface: string; datastoreId: string; fileFormat?: string } | undefined {
    for (const [name, value] of Object.entries(this.config)) {
      if (!/^(ide|sata|scsi)\d+$/.test(name)) continue;
      const device = decodeDisk(String(value));
      if (!isCloudInitDrive(device, this.vm.vmId)) continue;
      const format = device.format === undefined ? {} : { fileFormat: device.format };
      return { interface: name, datastoreId: datastoreOf(device), ...format };
    }
    return undefined;
  }

  private async readFormats(): Promise<void> {
    const efi = member(this.state['efiDisk']);
    if (!efi || efi['fileFormat'] !== undefined || !isSet(this.config, 'efidisk0')) return;
    const [volume] = splitOnce(setting(this.config, 'efidisk0').replace(/^file=/, ''), ',');
    efi['fileFormat'] = await this.vm.volumeFormat(text(efi['datastoreId']), volume);
  }

  /**
   * As in the real provider: with an enabled agent that doesn't answer, this waits for the whole timeout, then only
   * logs a warning.
   */
  private async readNetwork(): Promise<void> {
    let read: PropertyMap = { ipv4Addresses: [], ipv6Addresses: [], networkInterfaceNames: [] };
    const agent = member(decode.agent(this.config, undefined));
    if (flag(this.state['started']) && flag(agent?.['enabled'])) {
      const wanted = decode.wantedAddresses(member(this.current['agent']));
      const deadline = new Deadline(seconds(text(member(this.current['agent'])?.['timeout']) || '15m'));
      const interfaces = wanted.skip ? [] : await this.waitForAddresses(wanted, deadline);
      if (interfaces) read = decode.agentNetwork(interfaces);
      else
        this.warn(`timeout while waiting for the QEMU agent on VM "${this.vm.vmId}" to publish the network interfaces`);
    }
    Object.assign(this.state, read);
  }

  private async waitForAddresses(
    wanted: { ipv4: boolean; ipv6: boolean },
    deadline: Deadline,
  ): Promise<decode.AgentInterface[] | undefined> {
    while (!deadline.passed) {
      const interfaces = await this.vm
        .agentInterfaces()
        .catch((error: unknown) => (error instanceof HttpError && error.code === 403 ? undefined : []));
      // The real provider does not ask again if the token may not read the agent.
      if (!interfaces || hasAddresses(interfaces, wanted)) return interfaces;
      await pause(1, deadline);
    }
    return undefined;
  }
}

function isFilled(value: Value | undefined): boolean {
  return Array.isArray(value) && value.length > 0;
}

function isEmpty(value: Value | undefined): boolean {
  return value === undefined || value === null || (Array.isArray(value) && value.length === 0);
}

/** Whether there are global addresses of the wanted kinds, or of any kind when none is specified. */
function hasAddresses(interfaces: decode.AgentInterface[], wanted: { ipv4: boolean; ipv6: boolean }): boolean {
  const found = { ipv4: false, ipv6: false };
  for (const nic of interfaces.filter(({ name }) => name !== 'lo'))
    for (const address of nic['ip-addresses'] ?? []) {
      const ip = address['ip-address'];
      if (!/^(127\.|169\.254\.|fe80:|::1$)/i.test(ip)) found[ip.includes(':') ? 'ipv6' : 'ipv4'] = true;
    }
  if (!wanted.ipv4 && !wanted.ipv6) return found.ipv4 || found.ipv6;
  return (!wanted.ipv4 || found.ipv4) && (!wanted.ipv6 || found.ipv6);
}

/** Seconds of a duration such as 15m or 1h30m. */
function seconds(duration: string): number {
  const units: Record<string, number> = { h: 3600, m: 60, s: 1 };
  let total = 0;
  for (const [, amount, unit] of duration.matchAll(/(\d+)([hms])/g)) total += Number(amount) * (units[unit ?? ''] ?? 0);
  return total || 900;
}
