import { type Check, pass, skipped } from '../cluster/check.js';
import { machines, type ProxmoxRow } from '../clients/proxmox/guests.js';
import { optionParts } from '../clients/proxmox/options.js';
import type { Api } from '../dataDisk/holder.js';
import { keyOf } from '../clients/diskSlots.js';
import { readConfig } from '../clients/proxmox/reads.js';
import type { ExpectedCluster, ExpectedNode } from './expected.js';
import { counted } from '../runtime/words.js';

/** A row of /cluster/backup. */
interface BackupJob {
  enabled?: number | string;
  /** It runs only on this host. */
  node?: string;
  all?: number | string;
  exclude?: string;
  pool?: string;
  vmid?: string | number;
}

/** Names the disks that no job covers, but never fails: their volumes may have other backups. */
export function diskBackupsCheck({
  nodes,
  backupDataDisks,
}: Pick<ExpectedCluster, 'nodes' | 'backupDataDisks'>): Check {
  return {
    id: 'disk backups',
    describe: 'a backup job of Proxmox covers each data disk',
    how: 'backup jobs of Proxmox, and the backup option of each disk',
    run: async ({ session }) => {
      const withDisks = nodes.filter(({ dataDisks = [] }) => dataDisks.length > 0);
      if (withDisks.length === 0) return skipped('no data disks');
      if (backupDataDisks === false) return skipped('proxmox.backupDataDisks is false');
      const api = session.proxmox.writer;
      const [jobs, vms] = await Promise.all([api.call<BackupJob[]>('GET', '/cluster/backup'), machines(api)]);
      const gaps = (await Promise.all(withDisks.map((node) => uncovered(api, node, vms, jobs)))).flat().join('; ');
      if (gaps === '') return pass(`a job covers the data disks of ${counted(withDisks.length, 'node')}`);
      return skipped(`no backup has the data disks of ${gaps}. Add a job for these VMs (Datacenter > Backup)`);
    },
  };
}

async function uncovered(api: Api, node: ExpectedNode, vms: ProxmoxRow[], jobs: BackupJob[]): Promise<string[]> {
  const { name, vmId, dataDisks = [] } = node;
  const vm = vms.find(({ vmid }) => vmid === vmId);
  if (!vm || !jobs.some((job) => covers(job, vm))) return [`${name} (no job for VM ${vmId})`];
  const config = await readConfig(api, vm);
  return dataDisks.map(keyOf).flatMap((key) => {
    if (config[key] === undefined) return [`${name} (${key} is not attached)`];
    return /^(0|no|off|false)$/.test(optionParts(config[key])['backup'] ?? '') ? [`${name} (${key} has backup=0)`] : [];
  });
}

function covers({ enabled = 1, node, all, exclude, pool, vmid }: BackupJob, vm: ProxmoxRow): boolean {
  const names = (ids: string | number = ''): boolean =>
    String(ids)
      .split(/[,; ]+/)
      .includes(String(vm.vmid));
  if (Number(enabled) === 0 || (node !== undefined && node !== vm.node)) return false;
  if (pool !== undefined) return pool === vm.pool;
  return vmid === undefined ? Number(all) === 1 && !names(exclude) : names(vmid);
}
