import { isIdFree } from '../clients/proxmox/ids.js';
import { readHaRules } from '../clients/proxmox/haRules.js';
import { type BackupJob, readBackupJobs } from '../clients/proxmox/memberships.js';
import { ProxmoxError } from '../clients/proxmox/request.js';
import { fenced, recordProgress, requireLease } from '../lease/rolloutLease.js';
import { messageOf, onError } from '../runtime/errors.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { type Step, successorOf } from '../step/step.js';
import { deletesVm } from '../runtime/contract/nodeChange.js';

/*
 * Backup jobs and HA rules name a VM by its id. While a node changes its id, its jobs name both, because the change may
 * still be aborted or rolled back.
 */

/**
 * Call before a node leaves. Safe to repeat.
 * @param isLastChance no step may run between the deletion of this VM and the next one, whose id may still be edited.
 * @throws Refusal if a backup job would miss the next VM.
 */
export async function announceNextId(step: Step, isLastChance = false): Promise<void> {
  const { node, ctx, session } = step;
  const next = successorOf(step).vmId;
  if (node.metal || !deletesVm(ctx.change) || (next === node.vmId && !isLastChance)) return;
  const { vmIds: earlier = [] } = (await requireLease(step)).progress;
  const vmIds = [...new Set([...earlier, node.vmId, next])];
  if (vmIds.length > earlier.length) await recordProgress(step, { vmIds });
  if (next === node.vmId) return;
  for (const job of await readBackupJobs(session.proxmox.writer, vmIds)) {
    if (job.vmIds.includes(next)) continue;
    const answer = await setIds(step, job, [...job.vmIds, next]);
    if (answer === undefined) continue;
    throw refusalsAbout('proxmox')('privileges-missing', {
      object: `backup job ${job.id}`,
      message: `${node.name} would lose its backups, because the backup job ${job.id} names VM ${node.vmId}, and Proxmox has refused to add VM ${next} (${answer}).`,
      remedy: { fix: `on a Proxmox host: ${settingIds(job, [...job.vmIds, next])}` },
    });
  }
}

/** Call when the node is back in service, after it has got its HA resource again. @param vmIds those that it had, or was to get. */
export async function followId(step: Step, vmIds: number[] = []): Promise<void> {
  const { writer, memberships } = step.session.proxmox;
  const { vmId } = step.node;
  const former = vmIds.filter((id) => id !== vmId);
  if (former.length === 0) return;
  // A guest that has such an id by now must not lose its own backups.
  const free = (await Promise.all(former.map(async (id) => ((await isIdFree(writer, id)) ? [id] : [])))).flat();
  for (const job of await readBackupJobs(writer, former)) {
    const wanted = [...new Set([...job.vmIds.filter((id) => !free.includes(id)), vmId])];
    const refusal = wanted.join() === job.vmIds.join() ? undefined : await setIds(step, job, wanted);
    if (refusal === undefined) step.report(`the backup job ${job.id} covers VM ${vmId}`);
    else
      step.report(
        `the backup job ${job.id} was not corrected (${refusal}). Run on a Proxmox host: ${settingIds(job, wanted)}`,
        'left to do',
      );
  }
  const now = await memberships.readAll([vmId, ...former]);
  if (now.get(vmId)?.ha) for (const id of former) if (!now.get(id)?.ha) await followInHaRules(step, id);
}

async function followInHaRules(step: Step, former: number): Promise<void> {
  const { writer } = step.session.proxmox;
  for (const { rule, type = '', resources } of await readHaRules(writer, former)) {
    const sids = resources.split(',').map((sid) => (sid === `vm:${former}` ? `vm:${step.node.vmId}` : sid));
    const query = new URLSearchParams({ type, resources: [...new Set(sids)].join(',') });
    const refusal = await put(step, `/cluster/ha/rules/${encodeURIComponent(rule)}?${query.toString()}`);
    if (refusal !== undefined)
      step.report(
        `the HA rule ${rule} still names VM ${former}: give it VM ${step.node.vmId} (${refusal})`,
        'left to do',
      );
  }
}

function setIds(step: Step, { id }: BackupJob, vmIds: number[]): Promise<string | undefined> {
  return put(step, `/cluster/backup/${encodeURIComponent(id)}?vmid=${vmIds.join(',')}`);
}

/** @returns why it has failed, if it has. */
function put(step: Step, path: string): Promise<string | undefined> {
  const send = (): Promise<unknown> => step.session.proxmox.writer.call('PUT', path);
  return fenced(step, send).then(() => undefined, onError([ProxmoxError], messageOf));
}

function settingIds({ id }: BackupJob, vmIds: number[]): string {
  return `pvesh set /cluster/backup/${id} --vmid ${vmIds.join(',')}`;
}
