import { allowsContent } from '@prox-ops/operations/clients/proxmox/inventory';
import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import type { ResourceRow, ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { optionParts, tagsIn, uuidIn } from '@prox-ops/operations/clients/proxmox/options';
import {
  type GuestConfig,
  readConfig,
  readSnapshotNames,
  readStorages,
  readVolumes,
  type StorageRow,
  type VolumeRow,
} from '@prox-ops/operations/clients/proxmox/reads';
import { askSource, type Evidence, type Guest, noEvidence, type StorageVolume } from './evidence';
import { ATTACHED, fileIn, volumeOwnerId } from '@prox-ops/operations/dataDisk/holder';

/** Reads every host, guest and job of the Proxmox cluster. Changes nothing and never throws. */
export async function gatherProxmox(proxmox: ProxmoxClient): Promise<Evidence> {
  const found = noEvidence();
  if (proxmox.endpoint === '') return found;
  const rows = (await askSource(found, 'the cluster', () => proxmox.get<ResourceRow[]>('/cluster/resources'))) ?? [];
  const hosts = rows.filter(({ type }) => type === 'node');
  for (const { vmid, type } of rows)
    if (vmid !== undefined && (type === 'qemu' || type === 'lxc')) found.guests.add(vmid);
  await Promise.all([
    askSource(found, 'the token', () => assertSeesAllGuests(proxmox)),
    ...hosts.map((row) => gatherHost(found, proxmox, row)),
    gatherJobs(found, proxmox, '/cluster/replication'),
    gatherJobs(found, proxmox, '/cluster/backup'),
  ]);
  await gatherStorages(found, proxmox, hosts);
  return found;
}

/** Proxmox omits guests that the token has no permission for, and these may own volumes. */
async function assertSeesAllGuests(proxmox: ProxmoxClient): Promise<void> {
  const path = '/access/permissions?path=/vms';
  const privileges = (await proxmox.get<Record<string, Record<string, number> | undefined>>(path))['/vms'];
  // 1 means that the permission also applies to everything below the path.
  if (privileges?.['VM.Audit'] === 1) return;
  throw new Error('the API token may not see all guests. Give it the permission VM.Audit on /vms, with propagation');
}

async function gatherHost(found: Evidence, proxmox: ProxmoxClient, { node, status }: ResourceRow): Promise<void> {
  if (status !== 'online') {
    found.unknown.push(`the host ${node} is ${status ?? 'not online'}`);
    return;
  }
  for (const type of ['qemu', 'lxc'] as const) {
    const rows = (await askSource(found, node, () => proxmox.get<ProxmoxRow[]>(`/nodes/${node}/${type}`))) ?? [];
    for (const row of rows) await gatherGuest(found, proxmox, { ...row, node, type });
  }
}

/** A replication job has one `guest`, and a backup job lists several in `vmid`. */
async function gatherJobs(found: Evidence, proxmox: ProxmoxClient, path: string): Promise<void> {
  const jobs = (await askSource(found, path, () => proxmox.get<{ guest?: number; vmid?: string }[]>(path))) ?? [];
  const ids = jobs.flatMap(({ guest, vmid }) => guest ?? (vmid ?? '').split(',').map(Number));
  for (const id of ids) if (id) found.jobs.add(id);
}

/** Reads a guest, and the volumes in its configuration and snapshots. */
async function gatherGuest(found: Evidence, proxmox: ProxmoxClient, guest: ProxmoxRow): Promise<void> {
  found.guests.add(guest.vmid);
  const config = await askSource(found, `guest ${guest.vmid}`, () => readConfig(proxmox, guest));
  noteAttached(found, config ?? {});
  if (config) found.machines.push(guestOf(guest, config));
  // A snapshot may need volumes that are no longer in the guest's configuration.
  const snapshot = `a snapshot of guest ${guest.vmid}`;
  for (const name of (await askSource(found, snapshot, () => readSnapshotNames(proxmox, guest))) ?? [])
    noteAttached(found, (await askSource(found, snapshot, () => readConfig(proxmox, guest, name))) ?? {});
}

/**
 * Every value that looks like a volume counts. A disk may belong to a guest with another id, or be listed as unused.
 * Snippets are in `cicustom` (`user=local:snippets/x.yaml,network=...`) and `hookscript`.
 */
function noteAttached(found: Evidence, config: GuestConfig): void {
  const values = Object.values(config).filter((value) => typeof value === 'string');
  for (const part of values.flatMap((value) => value.split(','))) {
    const volid = /^(?:[\w-]+=)?([\w.-]+:\S+)$/.exec(part)?.[1];
    if (volid !== undefined) found.attached.add(volid);
  }
}

function guestOf({ vmid: vmId, node: host, name = '', template }: ProxmoxRow, config: GuestConfig): Guest {
  const created = optionParts(config['meta'])['ctime'];
  const pci = Object.keys(config).flatMap((slot) => {
    const mapping = /^hostpci\d+$/.test(slot) ? optionParts(config[slot])['mapping'] : undefined;
    return mapping === undefined ? [] : [[slot, mapping] as const];
  });
  const owners = Object.keys(config).flatMap((key) =>
    ATTACHED.test(key) ? (volumeOwnerId(fileIn(config[key])) ?? []) : [],
  );
  const usesDisksOf = owners.filter((owner) => owner !== vmId);
  return {
    vmId,
    host,
    ...(usesDisksOf.length > 0 && { usesDisksOf }),
    name: config.name || config.hostname || name,
    template: template === 1,
    uuid: uuidIn(config['smbios1']) ?? '',
    description: config.description ?? '',
    tags: tagsIn(config.tags),
    protected: config.protection === 1,
    ...(pci.length > 0 && { pci: Object.fromEntries(pci) }),
    ...(created !== undefined && { created: Number(created) }),
  };
}

const CONTENTS = ['images', 'snippets', 'import', 'iso'] as const;

/** One request at a time, and none to a storage that has failed: each one that hangs occupies a worker of Proxmox. */
async function gatherStorages(found: Evidence, proxmox: ProxmoxClient, hosts: ResourceRow[]): Promise<void> {
  const failed = new Set<string>();
  for (const { node: host } of hosts.filter(({ status }) => status === 'online'))
    for (const row of (await askSource(found, host, () => readStorages(proxmox, host))) ?? []) {
      // The content of a disabled storage cannot be read or deleted.
      if (row.enabled === 0 || failed.has(row.storage)) continue;
      if (!(await gatherVolumes(found, proxmox, host, row)) && row.shared === 1) failed.add(row.storage);
    }
}

/** @returns whether the storage has answered. */
async function gatherVolumes(found: Evidence, proxmox: ProxmoxClient, host: string, row: StorageRow): Promise<boolean> {
  const { storage, content: holds = '' } = row;
  for (const content of CONTENTS.filter((name) => allowsContent(holds, name))) {
    const all = await askSource(found, `storage ${storage} on ${host}`, () =>
      readVolumes(proxmox, host, storage, content),
    );
    if (!all) return false;
    for (const listed of all) {
      const volume = volumeOf(listed, host, row);
      if (content === 'images') noteImage(found, volume, listed);
      else found.files.push({ ...volume, content });
    }
  }
  return true;
}

function noteImage(found: Evidence, volume: StorageVolume, { volid, vmid, parent }: VolumeRow): void {
  if (parent !== undefined) found.bases.add(`${volume.storage}:${parent}`);
  // For a linked clone, `base-9000-disk-0/vm-105-disk-0`, the last part has its id.
  const vmId = Number(volumeOwnerId(volid) ?? vmid);
  if (Number.isInteger(vmId)) found.images.push({ ...volume, vmId });
}

function volumeOf({ volid, size = 0, ctime }: VolumeRow, host: string, { storage, shared }: StorageRow): StorageVolume {
  return { volid, storage, host, shared: shared === 1, size, ...(ctime !== undefined && { created: Number(ctime) }) };
}
