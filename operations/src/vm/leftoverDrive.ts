import { machines, type ResourceRow } from '../clients/proxmox/guests.js';
import { readConfig, readStorages, type VolumeRow } from '../clients/proxmox/reads.js';
import { type Api, fileIn, otherUser } from '../dataDisk/holder.js';
import { ignoreProxmoxError } from '../preflight/rules/storage/dataDisks.js';
import type { Clock } from '../runtime/contract/contract.js';
import { messageOf } from '../runtime/errors.js';
import { retry } from '../runtime/time/retry.js';
import { MIB } from '../runtime/sizes.js';

/*
 * The cloud-init drive is the only volume of a VM with a fixed name, so only its leftover keeps Proxmox from creating the next
 * VM with that id. It holds no data: Proxmox writes it again whenever the VM starts. Leftover disks are for `orphans`.
 */

/** Bytes. The drive has 4 MiB, which a storage may round up. */
const LARGEST = 32 * MIB;
/** Ceph refuses to delete an image for 30 s after its VM was killed. */
const TRIES = 10;
const BETWEEN_TRIES = 10_000;

class NotDeleted extends Error {}

/** A VM that is about to be created. */
export interface VmWithDrive {
  name: string;
  vmId: number;
  host: string;
  /** Of its cloud-init drive. */
  storage: string;
  /** See `NodeInRun`. A host that is lost deletes nothing, so no task proves whose drive it is. */
  hadDrive?: boolean | undefined;
}

/**
 * Changes nothing, so a preview can ask while the old VM still runs.
 * @returns our own leftover in the place of the VM's cloud-init drive. @throws Error if that volume is not provably ours.
 */
export async function findLeftoverDrive(api: Api, vm: VmWithDrive): Promise<string | undefined> {
  const drive = await driveOf(api, vm);
  if (!drive) return undefined;
  const rows = await machines(api);
  const present = rows.find(({ vmid }) => vmid === vm.vmId);
  const config = present ? await readConfig(api, present).catch(ignoreProxmoxError) : {};
  if (!config || Object.values(config).some((option) => fileIn(option) === drive.volid)) return undefined;
  const user = await otherUser(api, rows, vm, drive.volid);
  const doubt = user ? `VM ${user.row.vmid} uses it` : await doubtAbout(api, vm, drive);
  if (doubt === undefined) return drive.volid;
  throw new Error(
    `${vm.name} cannot get a new VM, because ${drive.volid} exists already. It was not deleted, because ${doubt}. ` +
      `If nothing needs it, run on ${vm.host}: pvesm free ${drive.volid}`,
  );
}

/**
 * Call right before the VM is created, when its id is free.
 * @returns the volume that was deleted. @throws Error if it is not provably ours, or Proxmox does not delete it.
 */
export async function removeLeftoverDrive(api: Api, vm: VmWithDrive, clock: Clock): Promise<string | undefined> {
  const { name, host, storage } = vm;
  const remove = async (): Promise<string | undefined> => {
    const volume = await findLeftoverDrive(api, vm);
    if (volume === undefined) return undefined;
    await api
      .task(host, 'DELETE', `/nodes/${host}/storage/${storage}/content/${encodeURIComponent(volume)}`)
      .catch((error: unknown) => {
        throw new NotDeleted(
          `${name} cannot get a new VM, because Proxmox does not delete the old cloud-init drive: ${messageOf(error)}. ` +
            `Run on ${host}: pvesm free ${volume}`,
          { cause: error },
        );
      });
    return volume;
  };
  const pause = { clock, ms: BETWEEN_TRIES };
  return retry(remove, { attempts: TRIES, ifError: (error) => error instanceof NotDeleted, pause });
}

/** One broken image keeps Ceph from listing a pool, although VMs can still be created there. So an error is no obstacle. */
async function driveOf(api: Api, { vmId, host, storage }: VmWithDrive): Promise<VolumeRow | undefined> {
  const path = `/nodes/${host}/storage/${storage}/content?content=images&vmid=${vmId}`;
  const volumes = await api.call<VolumeRow[]>('GET', path).catch(ignoreProxmoxError);
  return volumes?.find(({ volid }) => new RegExp(`[:/]vm-${vmId}-cloudinit(\\.qcow2)?$`).test(volid));
}

async function doubtAbout(
  api: Api,
  vm: VmWithDrive,
  { volid, size = Infinity }: VolumeRow,
): Promise<string | undefined> {
  if (size > LARGEST) return 'it is larger than a cloud-init drive and may hold data';
  const { shared = 1 } = (await readStorages(api, vm.host)).find(({ storage }) => storage === vm.storage) ?? {};
  // VM ids are only unique within one Proxmox cluster.
  if (shared === 0 || vm.hadDrive === true || (await wasLeftByDeletion(api, vm.vmId, volid))) return undefined;
  return `it may belong to another Proxmox cluster that uses ${vm.storage}`;
}

/** The task that deletes a VM logs each volume that it could not remove. That proof outlasts a killed run and `destroy`. */
async function wasLeftByDeletion(api: Api, vmId: number, volume: string): Promise<boolean> {
  const hosts = (await api.call<ResourceRow[]>('GET', '/nodes')).filter(({ status }) => status === 'online');
  for (const { node } of hosts) {
    const tasks = `/nodes/${node}/tasks`;
    const deletions = await api.call<{ upid: string }[]>('GET', `${tasks}?vmid=${vmId}&typefilter=qmdestroy&limit=5`);
    for (const { upid } of deletions) {
      const log = await api
        .call<{ t: string }[]>('GET', `${tasks}/${encodeURIComponent(upid)}/log?limit=0`)
        .catch(ignoreProxmoxError);
      if (log?.some(({ t }) => t.includes(`Could not remove disk '${volume}'`))) return true;
    }
  }
  return false;
}
