import { omit } from 'es-toolkit/object/omit';
import { type Firewall, readFirewall, restoreFirewall } from './firewall.js';
import { machines } from './guests.js';
import { ProxmoxError } from './request.js';
import type { ProxmoxWriter } from './writer.js';

type Options = Record<string, string | number>;

/**
 * Settings outside of a VM's configuration that refer to its id. Proxmox removes them when it deletes the VM, or
 * refuses to delete the VM because of them. Backup jobs are not included, because they keep the id. Plain JSON.
 */
export interface Memberships {
  /** Options of its HA resource. HA rules for the resource are kept. */
  ha?: Options;
  /** Replication jobs, each with its id. */
  replication?: Options[];
  pool?: string;
  /** Entries of the access control list for only this VM. */
  access?: AccessEntry[];
  firewall?: Firewall;
}

export interface AccessEntry {
  type: 'user' | 'group' | 'token';
  ugid: string;
  roleid: string;
  propagate: 0 | 1;
}

/** What a VM loses when it is deleted. */
export type VmMemberships = Pick<ProxmoxMemberships, keyof ProxmoxMemberships>;

export class ProxmoxMemberships {
  constructor(private readonly api: ProxmoxWriter) {}

  async read(vmId: number): Promise<Memberships> {
    const [all, vms] = await Promise.all([this.readAll([vmId]), machines(this.api)]);
    const vm = vms.find(({ vmid }) => vmid === vmId);
    const firewall = vm && (await readFirewall(this.api, vm));
    return { ...all.get(vmId), ...(firewall && { firewall }) };
  }

  /** Reads several VMs with the same number of requests, and so without their firewalls. */
  async readAll(vmIds: readonly number[]): Promise<Map<number, Memberships>> {
    const [resources, jobs, entries, guests] = await Promise.all([
      this.api.call<Options[]>('GET', '/cluster/ha/resources'),
      this.api.call<Options[]>('GET', '/cluster/replication'),
      this.api.call<(AccessEntry & { path: string })[]>('GET', '/access/acl'),
      this.api.call<{ vmid: number; pool?: string }[]>('GET', '/cluster/resources?type=vm'),
    ]);
    const membershipsOf = (vmId: number): Memberships => {
      const ha = resources.find(({ sid }) => sid === `vm:${vmId}`);
      const replication = jobs.filter(({ guest }) => guest === vmId).map((job) => omit(job, SET_BY_PROXMOX));
      const access = entries.filter(({ path }) => path === `/vms/${vmId}`);
      const pool = guests.find(({ vmid }) => vmid === vmId)?.pool;
      return {
        ...(ha && { ha: omit(ha, ['digest', 'type', 'errors']) }),
        ...(replication.length > 0 && { replication }),
        ...(pool !== undefined && { pool }),
        ...(access.length > 0 && {
          access: access.map(({ type, ugid, roleid, propagate }) => ({ type, ugid, roleid, propagate })),
        }),
      };
    };
    return new Map(vmIds.map((vmId) => [vmId, membershipsOf(vmId)]));
  }

  /**
   * Removes the memberships that prevent the deletion of the VM. Safe to repeat. A replication job stays until Proxmox has
   * deleted its copies, within minutes.
   */
  async end(vmId: number, { ha, replication = [] }: Memberships): Promise<void> {
    const now = (await this.readAll([vmId])).get(vmId) ?? {};
    if (ha && now.ha) await this.removeHa(`/cluster/ha/resources/vm:${vmId}`);
    // With `force`, the copies would stay on the target. The next VM could not be replicated, and HA would boot the old disk.
    for (const { id } of replication)
      if (now.replication?.some((job) => job.id === id)) await this.api.call('DELETE', `/cluster/replication/${id}`);
  }

  /** Whether the HA manager still controls the VM. It stops some seconds after its resource was removed. */
  async isManaged(vmId: number): Promise<boolean> {
    return (await this.haStatus()).some(({ sid }) => sid === `vm:${vmId}`);
  }

  /**
   * Whether HA may start the VM if it stops. The manager takes an order to stop some seconds after the request. The VM's
   * host learns of it later still, and restarts the VM until then.
   */
  async isKeptRunning(vmId: number): Promise<boolean> {
    const { request_state: wanted, crm_state: state } =
      (await this.haStatus()).find(({ sid }) => sid === `vm:${vmId}`) ?? {};
    return wanted === 'started' || (wanted === 'stopped' && (state === 'started' || state === 'request_stop'));
  }

  /** An HA manager that Proxmox takes for dead, by its own clock, with its resources, like `vm:100`. */
  async deadManager(): Promise<{ host: string; resources: string[] } | undefined> {
    const entries = await this.haStatus();
    const dead = entries.find(({ type, status }) => type === 'master' && status?.includes('old timestamp'));
    return dead && { host: dead.node ?? '', resources: entries.flatMap(({ sid = [] }) => sid) };
  }

  private haStatus(): Promise<
    Partial<Record<'type' | 'node' | 'status' | 'sid' | 'request_state' | 'crm_state', string>>[]
  > {
    return this.api.call('GET', '/cluster/ha/status/current');
  }

  /** Ids of the backup jobs that include it. */
  async backupJobs(vmId: number): Promise<string[]> {
    return (await readBackupJobs(this.api, [vmId])).map(({ id }) => id);
  }

  /** Safe to repeat. @returns for each refused request, the command to run manually and the error. */
  async restore(vmId: number, { ha, replication = [], pool, access = [], firewall }: Memberships): Promise<string[]> {
    const vm = firewall && (await machines(this.api)).find(({ vmid }) => vmid === vmId);
    const refused = firewall && vm ? await restoreFirewall(this.api, vm, firewall) : [];
    // Before the other read: a job that Proxmox removes between the two must count as missing.
    const jobs = replication.length > 0 ? await this.api.call<Options[]>('GET', '/cluster/replication') : [];
    const now = (await this.readAll([vmId])).get(vmId) ?? {};
    const isPresent = ({ id }: Options): boolean => now.replication?.some((job) => job.id === id) === true;
    const isMarked = ({ id }: Options): boolean => jobs.some((job) => job.id === id && 'remove_job' in job);
    const send = async (method: string, path: string, options: Options, command: string): Promise<void> => {
      const query = new URLSearchParams(options as Record<string, string>);
      await this.api.call(method, `${path}?${query.toString()}`).catch((error: unknown) => {
        if (!(error instanceof ProxmoxError) || error.status === undefined) throw error;
        refused.push(`${command} (${error.message.replace(/\?\S*/, '')})`);
      });
    };
    if (ha && !now.ha) await send('POST', '/cluster/ha/resources', ha, `ha-manager add ${ha.sid}`);
    for (const job of replication.filter((one) => !isPresent(one)))
      await send('POST', '/cluster/replication', job, `pvesr create-local-job ${job.id} ${job.target ?? ''}`);
    for (const { id } of replication.filter((job) => isPresent(job) && isMarked(job)))
      await send(
        'PUT',
        `/cluster/replication/${id}`,
        { delete: 'remove_job' },
        `pvesr update ${id} --delete remove_job`,
      );
    if (pool !== undefined && now.pool === undefined)
      await send('PUT', '/pools', { poolid: pool, vms: vmId }, `pvesh set /pools --poolid ${pool} --vms ${vmId}`);
    const missing = access.filter((entry) => !now.access?.some((other) => isSameAccessEntry(entry, other)));
    for (const { type, ugid, roleid, propagate } of missing) {
      const command = `pveum acl modify /vms/${vmId} --${type}s '${ugid}' --roles ${roleid} --propagate ${propagate}`;
      await send('PUT', '/access/acl', { path: `/vms/${vmId}`, [`${type}s`]: ugid, roles: roleid, propagate }, command);
    }
    return refused;
  }

  /** Keeps the HA rules for the resource. Before Proxmox VE 9.1, they are always kept and the option does not exist. */
  private async removeHa(path: string): Promise<void> {
    try {
      await this.api.call('DELETE', `${path}?purge=0`);
    } catch (error) {
      if (!(error instanceof ProxmoxError) || error.status !== 400) throw error;
      await this.api.call('DELETE', path);
    }
  }
}

export interface BackupJob {
  id: string;
  vmIds: number[];
}

/** The jobs that name one of these ids. A job for a pool or for all VMs names none. */
export async function readBackupJobs(api: Pick<ProxmoxWriter, 'call'>, named: number[]): Promise<BackupJob[]> {
  const rows = await api.call<{ id: string; vmid?: string | number }[]>('GET', '/cluster/backup');
  return rows
    .map(({ id, vmid = '' }) => ({ id, vmIds: (String(vmid).match(/\d+/g) ?? []).map(Number) }))
    .filter(({ vmIds }) => vmIds.some((vmId) => named.includes(vmId)));
}

/** Options of a replication job that Proxmox sets itself. */
const SET_BY_PROXMOX = ['guest', 'jobnum', 'source', 'digest', 'remove_job'];

export function isSameAccessEntry(left: AccessEntry, right: AccessEntry): boolean {
  return left.type === right.type && left.ugid === right.ugid && left.roleid === right.roleid;
}
