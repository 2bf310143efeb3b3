import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { guestPath, read, readConfig, readSnapshotNames } from '@prox-ops/operations/clients/proxmox/reads';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { findSpareVm, freeUnusedKey, spareVm } from '@prox-ops/operations/dataDisk/earlierDisk';
import { onError } from '@prox-ops/operations/runtime/errors';
import { liveOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { readDisks } from './liveDisks';
import type { Live, Readers, Recorded } from './sides';

/** What Proxmox shows about the VM of a node and its disks. @throws ProxmoxError. */
export async function readVm(readers: Readers, recorded: Recorded): Promise<Live> {
  const { proxmox, rows, cluster } = readers;
  const { node } = recorded;
  if (!rows) return { vmTrouble: 'Proxmox did not list its VMs' };
  const row = rows.find(({ vmid }) => vmid === node.vmId) ?? null;
  if (row?.status === undefined) {
    const site = await proxmox.site().catch(onError([ProxmoxError], () => undefined));
    // Without a quorum, Proxmox may list only the host that answers.
    const isHostRemoved = site?.quorate === true && !site.hosts.some(({ name }) => name === (row?.node ?? node.host));
    if (row !== null || isHostRemoved) return { row, isHostRemoved };
    // The check before its next VM asks again.
    return { row, ...(await readStorage(readers, rows, recorded).catch(onError([ProxmoxError], () => ({})))) };
  }
  const vm = await proxmox.vm(node.vmId);
  if (vm?.uuid !== node.uuid.toLowerCase()) {
    const { tags, smbios1 = '' } = (vm?.config ?? {}) as { tags?: string; smbios1?: string };
    const isOurs = vm?.name === node.name && ['prox-ops', cluster].every((tag) => tagsIn(tags).includes(tag));
    // Another machine with its id has its own finding.
    return isOurs ? { row, otherUuid: smbios1 } : {};
  }
  const { config } = vm;
  const options = config && liveOptions(config, vm.vmid);
  const found = { row: { ...row, node: vm.host }, config, options };
  const [running, storage, power] = await Promise.all([
    options && row.status === 'running' ? proxmox.runningConfig(vm).then((now) => liveOptions(now, vm.vmid)) : options,
    readStorage(readers, rows, recorded, found).catch(
      onError([ProxmoxError], ({ message }) => ({ vmTrouble: message })),
    ),
    readPower(readers, found.row),
  ]);
  return { ...found, running, ...storage, ...power };
}

const RESETS: Record<string, Live['wasReset']> = { qmrestore: 'restore', qmrollback: 'rollback', qmstart: undefined };

async function readPower({ proxmox: { writer } }: Readers, row: ProxmoxRow): Promise<Live> {
  if (row.status === 'running')
    return { guestState: (await read<{ qmpstatus?: string }>(writer, `${guestPath(row)}/status/current`)).qmpstatus };
  const path = `/nodes/${row.node}/tasks?vmid=${row.vmid}&limit=20`;
  // Without the list, it is still known that the VM is off.
  const tasks = await read<{ type: string; status?: string }[]>(writer, path).catch(onError([ProxmoxError], () => []));
  const latest = tasks.find(({ type, status = '' }) => type in RESETS && /^(OK|WARNINGS)/.test(status));
  return { wasReset: latest && RESETS[latest.type] };
}

async function readStorage(
  { proxmox: { writer }, cluster }: Readers,
  rows: ProxmoxRow[],
  { node: { name, vmId, host, keepsDataDisk, dataSlots }, volumes = {} }: Recorded,
  { row, config }: Live = {},
): Promise<Live> {
  const user = { cluster, node: name, vmId, host: row?.node ?? host, slots: dataSlots };
  const live: Live = {};
  if (keepsDataDisk) live.disks = await readDisks(writer, rows, user, config, volumes);
  if (keepsDataDisk && config?.['parent'] !== undefined) live.snapshots = await readSnapshotNames(writer, user);
  if (!Object.keys(config ?? {}).some((key) => key.startsWith('unused'))) return live;
  const known = findSpareVm(rows, user);
  let id = known?.vmid ?? spareVm(user).firstId;
  while (!known && rows.some(({ vmid }) => vmid === id)) id++;
  const freeKey = freeUnusedKey(known ? await readConfig(writer, known) : {});
  return { ...live, spare: { vmId: id, exists: known !== undefined, freeKey } };
}
