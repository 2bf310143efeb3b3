import type { Call, Route } from '../http/router.js';
import { splitList } from '../property-string.js';
import { isDrive, ownDrives, parseDrive } from '../vm/drives.js';
import { bridgeNeeds, keyNeeds, mappingNeeds, optionNeeds } from './options.js';

const VM = '/nodes/{node}/qemu/{vmid}';
const CONTENT = '/nodes/{node}/storage/{storage}/content';
const CONFIGURE =
  'VM.Config.Disk|VM.Config.CDROM|VM.Config.CPU|VM.Config.Memory|VM.Config.Network|VM.Config.HWType|VM.Config.Options|' +
  'VM.Config.Cloudinit';

/**
 * Required privileges of each call, as `/path Privilege`. Calls that are not listed require none. Among these are the
 * calls that only an owner makes: backups, snapshots, a host's power and bridges. Any token may play the owner.
 */
const NEEDS: Record<string, string[]> = {
  [`GET ${VM}/config`]: ['/vms/{vmid} VM.Audit'],
  [`GET ${VM}/pending`]: ['/vms/{vmid} VM.Audit'],
  [`GET ${VM}/snapshot`]: ['/vms/{vmid} VM.Audit'],
  [`GET ${VM}/status/current`]: ['/vms/{vmid} VM.Audit'],
  [`PUT ${VM}/config`]: [`/vms/{vmid} ${CONFIGURE}`],
  [`POST ${VM}/config`]: [`/vms/{vmid} ${CONFIGURE}`],
  [`PUT ${VM}/cloudinit`]: ['/vms/{vmid} VM.Config.Cloudinit'],
  [`POST ${VM}/status/start`]: ['/vms/{vmid} VM.PowerMgmt'],
  [`POST ${VM}/status/stop`]: ['/vms/{vmid} VM.PowerMgmt'],
  [`POST ${VM}/status/shutdown`]: ['/vms/{vmid} VM.PowerMgmt'],
  [`POST ${VM}/status/reboot`]: ['/vms/{vmid} VM.PowerMgmt'],
  [`POST ${VM}/status/reset`]: ['/vms/{vmid} VM.PowerMgmt'],
  [`POST ${VM}/status/suspend`]: ['/vms/{vmid} VM.PowerMgmt'],
  [`POST ${VM}/status/resume`]: ['/vms/{vmid} VM.PowerMgmt'],
  [`PUT ${VM}/unlink`]: ['/vms/{vmid} VM.Config.Disk'],
  [`GET ${VM}/agent/network-get-interfaces`]: ['/vms/{vmid} VM.GuestAgent.Audit|VM.GuestAgent.Unrestricted'],
  [`POST ${VM}/agent/ping`]: ['/vms/{vmid} VM.GuestAgent.Audit|VM.GuestAgent.Unrestricted'],
  [`DELETE ${VM}`]: ['/vms/{vmid} VM.Allocate'],
  [`POST ${VM}/template`]: ['/vms/{vmid} VM.Allocate'],
  [`POST ${VM}/migrate`]: ['/vms/{vmid} VM.Migrate'],
  [`PUT ${VM}/resize`]: ['/vms/{vmid} VM.Config.Disk'],
  [`POST ${VM}/move_disk`]: ['/vms/{vmid} VM.Config.Disk'],
  [`POST ${VM}/clone`]: ['/vms/{vmid} VM.Clone'],
  [`GET ${CONTENT}`]: ['/storage/{storage} Datastore.Audit|Datastore.AllocateSpace'],
  [`GET /nodes/{node}/storage/{storage}/status`]: ['/storage/{storage} Datastore.Audit|Datastore.AllocateSpace'],
  [`POST ${CONTENT}`]: ['/storage/{storage} Datastore.AllocateSpace'],
  [`DELETE ${CONTENT}/{volume*}`]: ['/storage/{storage} Datastore.Allocate'],
  'POST /nodes/{node}/storage/{storage}/download-url': ['/storage/{storage} Datastore.AllocateTemplate'],
  'POST /storage': ['/storage Datastore.Allocate'],
  'PUT /storage/{storage}': ['/storage Datastore.Allocate'],
  'DELETE /storage/{storage}': ['/storage Datastore.Allocate'],
  'GET /nodes/{node}/status': ['/nodes/{node} Sys.Audit'],
  'GET /nodes/{node}/dns': ['/nodes/{node} Sys.Audit'],
  'GET /nodes/{node}/hardware/pci': ['/ Sys.Audit|Sys.Modify'],
  'GET /cluster/status': ['/ Sys.Audit'],
  'GET /cluster/backup': ['/ Sys.Audit'],
  'POST /cluster/backup': ['/ Sys.Modify'],
  'PUT /cluster/backup/{id}': ['/ Sys.Modify'],
  'GET /cluster/ha/resources': ['/ Sys.Audit'],
  'GET /cluster/ha/resources/{sid}': ['/ Sys.Audit'],
  'GET /cluster/ha/groups/{group}': ['/ Sys.Audit'],
  'GET /cluster/ha/rules': ['/ Sys.Audit'],
  'GET /cluster/ha/status/current': ['/ Sys.Audit'],
  'PUT /cluster/ha/rules/{rule}': ['/ Sys.Console'],
  'DELETE /cluster/ha/rules/{rule}': ['/ Sys.Console'],
  'POST /cluster/ha/resources': ['/ Sys.Console'],
  'DELETE /cluster/ha/resources/{sid}': ['/ Sys.Console'],
  'POST /cluster/ha/resources/{sid}/migrate': ['/ Sys.Console'],
  'POST /pools': ['/pool/{poolid} Pool.Allocate'],
  'PUT /pools': ['/pool/{poolid} Pool.Allocate'],
  'GET /pools/{poolid}': ['/pool/{poolid} Pool.Audit'],
  'PUT /pools/{poolid}': ['/pool/{poolid} Pool.Allocate'],
  'DELETE /pools/{poolid}': ['/pool/{poolid} Pool.Allocate'],
};

/** Privileges that a call requires because of its parameters. */
const BY_PARAMETERS: Record<string, (call: Call) => string[]> = {
  'POST /nodes/{node}/qemu': ({ params: { raw } }) => [
    `/vms/${raw.vmid} VM.Allocate`,
    ...(raw.start === '1' ? [`/vms/${raw.vmid} VM.PowerMgmt`] : []),
    ...optionNeeds(raw.vmid ?? '', optionsOf(raw)),
  ],
  [`PUT ${VM}/config`]: changeNeeds,
  [`POST ${VM}/config`]: changeNeeds,
  [`POST ${VM}/clone`]: cloneNeeds,
  [`POST ${VM}/move_disk`]: moveNeeds,
  'GET /nodes/{node}/query-url-metadata': networkNeeds,
  'POST /nodes/{node}/storage/{storage}/download-url': networkNeeds,
};

/** @throws PveError 403 for the first privilege that the caller lacks. */
export function demandPrivileges(route: Route, call: Call): void {
  const key = `${route.method} ${route.path}`;
  const named = { ...call.params.raw, ...call.vars };
  const fixed = (NEEDS[key] ?? []).map((need) => need.replaceAll(/\{(\w+)\}/g, (_, name: string) => named[name] ?? ''));
  for (const need of fixed) call.site.access.demand(call.user, need);
  for (const need of BY_PARAMETERS[key]?.(call) ?? []) call.site.access.demand(call.user, need);
}

function optionsOf(raw: Record<string, string>): Record<string, string> {
  const own = [
    'archive',
    'vmid',
    'pool',
    'start',
    'force',
    'unique',
    'storage',
    'bwlimit',
    'delete',
    'digest',
    'skiplock',
  ];
  return Object.fromEntries(Object.entries(raw).filter(([key]) => !own.includes(key)));
}

/** Removing an option requires the same privileges as setting it. A drive that is not set is ignored. */
function changeNeeds({ site, vars, params: { raw } }: Call): string[] {
  const vmid = vars.vmid ?? '';
  const config = site.vms.find(Number(vmid))?.config ?? {};
  const removed = splitList(raw.delete ?? '').filter((key) => !isDrive(key) || config[key] !== undefined);
  return [...removed.flatMap((key) => keyNeeds(vmid, key, config[key])), ...optionNeeds(vmid, optionsOf(raw))];
}

/** A disk that moves to another VM stays on its storage, but its volume is renamed. */
function moveNeeds({ site, vars, params }: Call): string[] {
  const target = params.optional('target-vmid');
  const drive = parseDrive(site.vms.find(Number(vars.vmid))?.config[params.text('disk')] ?? '');
  const storage = target === undefined ? params.text('storage') : drive.file.split(':')[0];
  return [
    ...(target === undefined ? [] : [`/vms/${target} VM.Config.Disk`]),
    `/storage/${storage} Datastore.AllocateSpace`,
  ];
}

function cloneNeeds({ site, vars, params }: Call): string[] {
  const source = site.vms.find(Number(vars.vmid));
  const storages = source
    ? ownDrives(source.config).map(({ drive }) => params.optional('storage') ?? drive.file.split(':')[0]!)
    : [];
  const devices = Object.entries(source?.config ?? {}).flatMap(([key, value]) => [
    ...(/^net\d+$/.test(key) ? bridgeNeeds(value) : []),
    ...mappingNeeds(key, value),
  ]);
  return [
    `/vms/${params.text('newid')} VM.Allocate`,
    ...storages.map((storage) => `/storage/${storage} Datastore.AllocateSpace`),
    ...devices,
  ];
}

/** A download reveals something about the host's network, so it requires one of these two sets of privileges. */
function networkNeeds({ site, user, vars }: Call): string[] {
  if (site.access.may(user, `/nodes/${vars.node} Sys.AccessNetwork`)) return [];
  return ['/ Sys.Audit', '/ Sys.Modify'];
}

/** Lists that contain only the rows that the caller may see. */
const FILTERED = new Set([
  '/cluster/mapping/dir',
  '/cluster/mapping/pci',
  '/cluster/mapping/usb',
  '/cluster/replication',
  '/cluster/resources',
  '/nodes',
  '/nodes/{node}/qemu',
  '/nodes/{node}/storage',
  '/pools',
  '/storage',
]);

type Row = Record<string, string | number | undefined>;

/** Removes the rows that the caller may not see, and the resource usage of hosts that it may not audit. */
export function visible({ method, path }: Route, { site, user, params }: Call, answer: unknown): unknown {
  if (method !== 'GET' || !FILTERED.has(path) || params.optional('poolid') !== undefined) return answer;
  const may = (needed: string): boolean => site.access.may(user, needed);
  return (answer as Row[])
    .filter((row) => rowNeeds(row).every(may))
    .map((row) => {
      if (row.vmid !== undefined && !may(`/pool/${row.pool} Pool.Audit`)) return without(row, ['pool']);
      if (row.type === 'node' && !may(`/nodes/${row.node} Sys.Audit`)) return without(row, HOST_FIGURES);
      return row;
    });
}

const HOST_FIGURES = ['cpu', 'disk', 'maxcpu', 'maxdisk', 'maxmem', 'mem', 'uptime'];

function rowNeeds(row: Row): string[] {
  const vmid = row.vmid ?? row.guest;
  if (vmid !== undefined) return [`/vms/${vmid} VM.Audit`];
  // The cluster-wide list is stricter than the lists of the storages.
  const audit = row.type === 'storage' ? 'Datastore.Audit' : 'Datastore.Audit|Datastore.AllocateSpace';
  if (row.storage !== undefined) return [`/storage/${row.storage} ${audit}`];
  if (row.type === 'pci' || row.type === 'usb' || row.type === 'dir')
    return [`/mapping/${row.type}/${row.id} Mapping.Use|Mapping.Modify|Mapping.Audit`];
  const pool = row.poolid ?? row.pool;
  return pool === undefined ? [] : [`/pool/${pool} Pool.Audit`];
}

function without(row: Row, keys: string[]): Row {
  return Object.fromEntries(Object.entries(row).filter(([key]) => !keys.includes(key)));
}
