import { isIPv4 } from 'node:net';
import type { ProxmoxStorage } from '../world/inventory.js';
import type { Site } from './site.js';
import { volumeTypeOf, type Volume } from './volumes.js';
import { ownDrives, parseDrive } from './vm/drives.js';
import { hardwareOf } from './vm/hardware.js';
import { coresOf, isTemplate, memoryOf, nameOf, type Vm } from './vm/model.js';
import { agentEnabled } from './vm/power.js';

type Row = Record<string, unknown>;

/** Memory that the hypervisor itself uses. */
const HOST_MEMORY = 4 * 2 ** 30;
const ROOT_DISK = 100 * 2 ** 30;
const VERSIONS = {
  '8.4': { release: '8.4', version: '8.4.21', repoid: '2c7be1a94d03f586' },
  '9.3': { release: '9.3', version: '9.3.1', repoid: '7b41e09c5d2a8f63' },
};

export function versionOf({ world }: Site): (typeof VERSIONS)['9.3'] {
  return VERSIONS[world.inventory.release ?? '9.3'];
}

/** Seconds since the VM was started. */
function uptimeOf(site: Site, vm: Vm): number {
  return vm.power ? Math.floor((site.world.clock.now() - vm.power.since) / 1000) : 0;
}

/** Size of the first disk in the boot order. */
function bootDiskBytes(site: Site, vm: Vm): number {
  const order = /order=([^,]*)/.exec(vm.config.boot ?? '')?.[1]?.split(';') ?? [];
  const keys = [...order, ...ownDrives(vm.config).map(({ key }) => key)];
  const volumes = keys.map((key) => site.volumes.find(parseDrive(vm.config[key] ?? '').file, vm.host));
  return volumes.find((volume) => volume !== undefined)?.bytes ?? 0;
}

/** Fields that every listing of a VM has. */
function figures(site: Site, vm: Vm): Row {
  const running = vm.power !== undefined;
  const config = vm.power?.config ?? vm.config;
  return {
    name: nameOf(vm),
    status: running ? 'running' : 'stopped',
    uptime: uptimeOf(site, vm),
    cpu: 0,
    mem: running ? memoryOf(config) : 0,
    maxmem: memoryOf(config),
    disk: 0,
    maxdisk: bootDiskBytes(site, vm),
    netin: 0,
    netout: 0,
  };
}

const DISK_TRAFFIC = { diskread: 0, diskwrite: 0 };

function lockAndTags({ lock, config: { tags } }: Vm): Row {
  return { ...(lock === undefined ? {} : { lock }), ...(tags === undefined ? {} : { tags }) };
}

/** A row of nodes/N/qemu, and most of status/current. */
export function vmRow(site: Site, vm: Vm): Row {
  return {
    vmid: vm.vmid,
    ...figures(site, vm),
    ...lockAndTags(vm),
    cpus: coresOf(vm.power?.config ?? vm.config),
    ...(vm.power ? { pid: vm.power.pid } : {}),
    ...(isTemplate(vm) ? { template: 1 } : {}),
    ...(Object.keys(vm.config).some((key) => /^serial\d$/.test(key)) ? { serial: 1 } : {}),
  };
}

export function vmStatus(site: Site, vm: Vm): Row {
  const row = vmRow(site, vm);
  return {
    ...row,
    qmpstatus: vm.power?.isPaused ? 'paused' : row.status,
    ha: { managed: 0 },
    ...(agentEnabled(vm) ? { agent: 1 } : {}),
    ...(vm.power
      ? {
          ...DISK_TRAFFIC,
          'running-qemu': '10.1.2',
          'running-machine': vm.power.config.machine ?? 'pc-i440fx-10.1+pve0',
        }
      : {}),
  };
}

/** What a host reports about a guest to the cluster. */
export function vmFigures(site: Site, vm: Vm): Row {
  return {
    ...figures(site, vm),
    ...(vm.power?.isPaused && { status: 'paused' }),
    ...DISK_TRAFFIC,
    maxcpu: coresOf(vm.power?.config ?? vm.config),
    template: isTemplate(vm) ? 1 : 0,
  };
}

/** The last report about a VM. A pool lists its members in this form. */
export function vmReport(site: Site, { vmid, host }: Vm): Row {
  const id = `qemu/${vmid}`;
  return { id, type: 'qemu', vmid, node: host, ...(site.figures.of(id) ?? { status: 'unknown' }) };
}

/** A row of cluster/resources. Id, host, lock, tags and pool are current; everything else is the host's last report. */
export function vmResource(site: Site, vm: Vm): Row {
  const pool = site.pools.poolOf(vm.vmid);
  return { ...vmReport(site, vm), ...(pool === undefined ? {} : { pool }), ...lockAndTags(vm) };
}

function hostMemory(site: Site, name: string, total: number): number {
  const guests = site.vms.on(name).reduce((sum, { power }) => sum + (power ? memoryOf(power.config) : 0), 0);
  return Math.min(total, HOST_MEMORY + guests);
}

function hostUptime(site: Site): number {
  return 1 + Math.floor((site.world.clock.now() - site.since) / 1000);
}

export function hostFigures(site: Site, name: string): Row {
  const { cores: maxcpu, memory: maxmem } = site.hosts.find(name)!;
  const use = {
    uptime: hostUptime(site),
    cpu: 0,
    mem: hostMemory(site, name, maxmem),
    disk: Math.floor(ROOT_DISK / 10),
  };
  return { maxcpu, maxmem, maxdisk: ROOT_DISK, ...use };
}

/** Whether a host is online is always current. */
export function hostResource(site: Site, name: string): Row {
  const base = { id: `node/${name}`, type: 'node', node: name, level: '' };
  const { maxcpu, maxmem, maxdisk, ...use } = site.figures.of(base.id) ?? {};
  if (site.hosts.offline(name)) return { ...base, maxcpu, maxmem, maxdisk, status: 'offline' };
  return { ...base, maxcpu, maxmem, maxdisk, ...use, status: 'online' };
}

export function hostStatus(site: Site, name: string): Row {
  const host = site.hosts.reach(name);
  const used = hostMemory(site, name, host.memory);
  const free = host.memory - used;
  return {
    uptime: hostUptime(site),
    loadavg: ['0.00', '0.00', '0.00'],
    cpu: 0,
    wait: 0,
    idle: 0,
    cpuinfo: { cpus: host.cores, cores: host.cores / 2, sockets: 1, model: 'QEMU Virtual CPU', user_hz: 100 },
    memory: { total: host.memory, used, free, available: free },
    swap: { total: 0, used: 0, free: 0 },
    rootfs: { total: ROOT_DISK, used: Math.floor(ROOT_DISK / 10), free: ROOT_DISK, avail: ROOT_DISK },
    ksm: { shared: 0 },
    pveversion: `pve-manager/${versionOf(site).version}/${versionOf(site).repoid}`,
    kversion: 'Linux 6.17.2-1-pve',
    'boot-info': { mode: 'efi', secureboot: 0 },
  };
}

export function storageFigures(site: Site, name: string, host: string): Row {
  const { capacity } = site.volumes.enabled(name, host);
  if (!site.volumes.isActive(name, host)) return { status: 'unknown' };
  return { status: 'available', maxdisk: capacity, disk: Math.min(capacity, site.volumes.used(name, host)) };
}

export function storageResource(site: Site, name: string, host: string): Row {
  const { type, shared, content } = site.volumes.storage(name);
  const id = `storage/${host}/${name}`;
  const facts = { plugintype: type, shared: shared ? 1 : 0, content: content.join(',') };
  return {
    id,
    type: 'storage',
    storage: name,
    node: host,
    ...facts,
    ...(site.figures.of(id) ?? { status: 'unknown' }),
  };
}

export function storageStatus(site: Site, name: string, host: string): Row {
  const { type, shared, content, capacity } = site.volumes.enabled(name, host);
  if (!site.volumes.isActive(name, host)) return { ...unusableStorage(site.volumes.storage(name)), enabled: 1 };
  const used = Math.min(capacity, site.volumes.used(name, host));
  return {
    type,
    content: content.join(','),
    shared: shared ? 1 : 0,
    enabled: 1,
    active: 1,
    total: capacity,
    used,
    avail: capacity - used,
  };
}

/** A storage that is disabled, or meant for other hosts. */
export function unusableStorage({ type, shared, content }: ProxmoxStorage): Row {
  const figures = { enabled: 0, active: 0, total: 0, used: 0, avail: 0 };
  return { type, content: content.join(','), shared: shared ? 1 : 0, ...figures };
}

export function volumeRow(site: Site, volume: Volume): Row {
  const { volid, type, format, bytes, created, owner, parent, backup } = volume;
  return {
    volid,
    content: type,
    ...(type === 'images' && site.world.inventory.release !== '8.4' && { vtype: volumeTypeOf(volume) }),
    format,
    size: bytes,
    // Proxmox passes on the text that LVM prints.
    ctime: site.volumes.storage(volume.storage).type === 'lvmthin' ? String(created) : created,
    ...(owner === undefined ? {} : { vmid: owner }),
    ...(backup && { vmid: backup.vmid, subtype: 'qemu' }),
    ...(parent === undefined ? {} : { parent: parent.slice(parent.indexOf(':') + 1) }),
  };
}

/**
 * What the guest agent reports about its interfaces: loopback, then one for each NIC with its address from cloud-init
 * and an IPv6 address derived from its MAC. The real provider waits for an address outside 127.0.0.0/8.
 */
export function guestInterfaces(site: Site, vm: Vm): Row[] {
  const { nics, ipConfigs } = hardwareOf(vm, site);
  const address = (cidr: string): Row => {
    const [ip = '', prefix = '32'] = cidr.split('/');
    return { 'ip-address': ip, 'ip-address-type': isIPv4(ip) ? 'ipv4' : 'ipv6', prefix: Number(prefix) };
  };
  const loopback = { name: 'lo', 'hardware-address': '00:00:00:00:00:00', 'ip-addresses': [address('127.0.0.1/8')] };
  const others = nics.map(({ mac }, index) => ({
    name: `eth${index}`,
    'hardware-address': mac.toLowerCase(),
    'ip-addresses': [...(ipConfigs[index] ? [ipConfigs[index].address] : []), ownIpv6(mac)].map(address),
  }));
  return [loopback, ...others];
}

function ownIpv6(mac: string): string {
  return `fd00::${mac.toLowerCase().replaceAll(':', '').match(/.{4}/g)?.join(':')}/64`;
}
