import { mappingIn } from './mappings.js';
import { parseProperties } from './property-string.js';
import type { Site } from './site.js';
import { ownDrives } from './vm/drives.js';
import { isTemplate, nameOf, type Config, type Vm } from './vm/model.js';
import { takesDisks } from './volumes.js';

/* The parts that a VM needs of its host. Each is a phrase such as `the bridge vmbr0 on odin`. */

function part(kind: string, name: string | number, host: string): string {
  return `the ${kind} ${name} on ${host}`;
}

/** What the hosts have now. */
export function partsOf(site: Site): Set<string> {
  const parts = site.hosts.all().flatMap(({ name: host, bridges, usb = [], dir = [] }) => {
    const storages = site.volumes.on(host).filter(takesDisks);
    const pci = site.mappings
      .all()
      .flatMap(({ id, map }) => (map.some((device) => parseProperties(device, 'id').node === host) ? id : []));
    const names = {
      template: site.vms.on(host).flatMap((vm) => (isTemplate(vm) ? vm.vmid : [])),
      storage: storages.map(({ name }) => name),
      volume: storages.flatMap(({ name }) => site.volumes.list(name, host)).map(({ volid }) => volid),
      bridge: bridges,
      'pci mapping': pci.filter((id) => site.absentDevices.problem(host, 'pci', id) === undefined),
      'usb mapping': usb.filter((id) => site.absentDevices.problem(host, 'usb', id) === undefined),
      'dir mapping': dir.filter((id) => site.absentDevices.problem(host, 'dir', id) === undefined),
    };
    return Object.entries(names).flatMap(([kind, all]) => all.map((name) => part(kind, name, host)));
  });
  return new Set(parts);
}

/** What a clone needs. A source that is an ordinary VM is no part. */
export function partsOfClone(site: Site, sourceId: number, host: string, storage?: string): string[] {
  const source = site.vms.on(host).find(({ vmid }) => vmid === sourceId);
  return [
    ...(source && !isTemplate(source) ? [] : [part('template', sourceId, host)]),
    ...ownDrives(source?.config ?? {}).map(({ drive }) => part('volume', drive.file, host)),
    ...(storage === undefined ? [] : [part('storage', storage, host)]),
  ];
}

/** Emits the parts that these options name for a VM, and that its host lacks. For volumes that it owns, only the storage counts. */
export function noteOptions(site: Site, vm: Vm, options: Config): void {
  const { vmid, host } = vm;
  const disks = ownDrives(options).flatMap(({ drive: { file } }) => {
    const [storage = '', volume] = file.split(':');
    const owner = /vm-(\d+)-/.exec(volume ?? '')?.[1] ?? String(vmid);
    if (volume === undefined) return [];
    return [part('storage', storage, host), ...(owner === String(vmid) ? [] : [part('volume', file, host)])];
  });
  const devices = Object.entries(options).flatMap(([key, value]) => {
    const mapping = mappingIn(key, value);
    const bridge = /^net\d+$/.test(key) ? parseProperties(value, 'model').bridge : undefined;
    if (bridge !== undefined) return part('bridge', bridge, host);
    return mapping ? part(`${mapping.type} mapping`, mapping.id, host) : [];
  });
  noteLacks(site, { vmid, name: nameOf(vm) }, [...disks, ...devices]);
}

export function noteLacks(site: Site, vm: { vmid: number; name: string }, needed: string[]): void {
  if (needed.length === 0) return;
  const present = partsOf(site);
  const missing = [...new Set(needed)].filter((one) => !present.has(one));
  if (missing.length > 0) site.world.events.emit({ type: 'vm.lacks', ...vm, missing });
}
