import { hasAllOf } from '../clients/proxmox/firewall.js';
import { readHaRules } from '../clients/proxmox/haRules.js';
import { ProxmoxError } from '../clients/proxmox/request.js';
import { isSameAccessEntry, type Memberships, type VmMemberships } from '../clients/proxmox/memberships.js';
import type { Clock } from '../runtime/contract/contract.js';
import type { Step } from '../step/step.js';
import { fenced, requireLease, recordProgress } from '../lease/rolloutLease.js';
import { messageOf, onError } from '../runtime/errors.js';
import { until, type PollResult } from '../runtime/time/waiting.js';
import { restoreNotes } from './notes.js';
import { followId } from './otherId.js';
import { plannedVm } from './plannedVm.js';
import { retry } from '../runtime/time/retry.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutVm } from '../runtime/findings/subject.js';
import { withoutTarget } from '../preflight/rules/proxmox/privileges.js';

/** Seconds. The HA manager reads its configuration every 10 s. */
const HA_LETS_GO = 120;
/** Seconds. Proxmox looks for due replication jobs every minute, and runs one at a time. */
const REPLICATION_ENDS = 900;
/** Proxmox may hold a lock for some seconds. A lasting refusal is only reported: the node itself is healthy. */
const TRIES = 3;
const BETWEEN_TRIES = 10_000;
const TEMPORARY = /\block\b|timeout|quorum|quorate/;

/**
 * Call right before the VM is deleted. Proxmox drops its pool, access entries and firewall with it, and refuses to delete a VM
 * that is an HA resource or replicated. The lease keeps these settings until they are restored on the next VM.
 * @returns whether it has waited for the end of a replication, which takes minutes.
 */
export async function endMemberships(step: Step): Promise<boolean> {
  const { memberships } = step.session.proxmox;
  const { vmId } = step.node;
  const earlier = forVm((await requireLease(step)).progress.memberships, vmId);
  // An interrupted run may have removed some already: those are only in the lease.
  const now = await memberships.read(vmId);
  const jobs = new Map([...(earlier?.replication ?? []), ...(now.replication ?? [])].map((job) => [job.id, job]));
  const saved: Memberships = { ...earlier, ...now, ...(jobs.size > 0 && { replication: [...jobs.values()] }) };
  // A new VM that is rolled back may have got only a part of its firewall.
  if (earlier?.firewall && !hasAllOf(earlier.firewall, now.firewall)) saved.firewall = earlier.firewall;
  if (Object.keys(saved).length === 0) return false;
  await recordProgress(step, { memberships: saved });
  await fenced(step, () => memberships.end(vmId, saved));
  await waitUntilReleased(memberships, vmId, saved, { ...step.ctx, report: step.report });
  if (!earlier) step.report(`saved for its next VM: ${inWords(saved)}`);
  return now.replication !== undefined;
}

/**
 * Call after `end`. Otherwise the HA manager would restart the VM while it is being deleted, or Proxmox would refuse to
 * delete it. @throws Refusal.
 */
export async function waitUntilReleased(
  memberships: VmMemberships,
  vmId: number,
  { ha, replication }: Memberships,
  { clock, signal, report }: { clock: Clock; signal: AbortSignal; report: (message: string) => void },
): Promise<void> {
  const wait = (seconds: number, next: string, look: () => Promise<PollResult<void>>): Promise<void> =>
    until({
      clock,
      signal,
      timeout: seconds * 1000,
      every: 2_000,
      look,
      onWaiting: (text) => report(`waiting: ${text}`),
      onTimeout: ({ waiting }) => {
        const message = `VM ${vmId} cannot be deleted yet, because ${waiting} after ${seconds} s.`;
        throw refusalsAbout('proxmox')('step-timed-out', {
          ...aboutVm(vmId),
          message,
          remedy: { fix: next, next: 'retry' },
        });
      },
    });
  if (ha)
    await wait(HA_LETS_GO, 'find out why on a Proxmox host: ha-manager status', async () =>
      (await memberships.isManaged(vmId)) ? { waiting: 'the HA manager has not released the VM' } : { done: undefined },
    );
  const areDeleted = async (): Promise<PollResult<void>> => {
    const jobs = (await memberships.readAll([vmId])).get(vmId)?.replication;
    if (!jobs) return { done: undefined };
    return {
      waiting: `Proxmox has not deleted the replicated disks on ${jobs.map(({ target }) => target).join(', ')}`,
    };
  };
  const next = `find out why on the host of the VM: pvesr status\n${withoutTarget(vmId)}`;
  if (replication) await wait(REPLICATION_ENDS, next, areDeleted);
}

/** Call when the node is back in service, in this run or a later one. */
export async function restoreMemberships(step: Step): Promise<void> {
  const { memberships, notes, vmIds } = (await requireLease(step)).progress;
  if (notes !== undefined) await restoreNotes(step, notes);
  const saved = forVm(memberships, step.node.vmId);
  if (saved) await restoreSaved(step, saved);
  await followId(step, vmIds);
}

/** The node may have another id now, and a stranger its earlier one. */
function forVm(saved: Memberships | undefined, vmId: number): Memberships | undefined {
  if (!saved) return undefined;
  const { ha, replication } = saved;
  return {
    ...saved,
    ...(ha && { ha: { ...ha, sid: `vm:${vmId}` } }),
    ...(replication && {
      replication: replication.map((job) => ({ ...job, id: String(job['id']).replace(/^\d+/, String(vmId)) })),
    }),
  };
}

async function restoreSaved(step: Step, saved: Memberships): Promise<void> {
  const { memberships } = step.session.proxmox;
  const restore = (): Promise<string[]> => memberships.restore(step.node.vmId, saved);
  const refused = await retry(() => fenced(step, restore), {
    attempts: TRIES,
    ifResult: (refusals) => refusals.some((text) => TEMPORARY.test(text)),
    pause: { clock: step.ctx.clock, ms: BETWEEN_TRIES, signal: step.ctx.signal },
  });
  const restored = inWords(refused.length === 0 ? saved : inBoth(saved, await memberships.read(step.node.vmId)));
  if (restored !== '') step.report(`set again in Proxmox: ${restored}`);
  for (const command of refused)
    step.report(`Proxmox refused a setting of the old VM. Run on a Proxmox host: ${command}`, 'left to do');
}

/** Call when the machine joins, in case `NewFirewall` could not read the lease. `restoreMemberships` reports refusals. */
export async function restoreFirewallFirst(step: Step, { firewall }: Memberships = {}): Promise<void> {
  if (firewall && (await plannedVm(step)))
    await fenced(step, () => step.session.proxmox.memberships.restore(step.node.vmId, { firewall }));
}

function inBoth({ ha, replication = [], pool, access = [], firewall }: Memberships, now: Memberships): Memberships {
  return {
    ...(ha && now.ha && { ha }),
    replication: replication.filter(({ id }) => now.replication?.some((job) => job.id === id)),
    ...(pool !== undefined && pool === now.pool && { pool }),
    access: access.filter((entry) => now.access?.some((other) => isSameAccessEntry(entry, other))),
    ...(firewall && hasAllOf(firewall, now.firewall) && { firewall }),
  };
}

/** A backup job that still names a deleted VM fails on every run. */
export async function reportBackupJobs(step: Step): Promise<void> {
  const { vmId } = step.node;
  // Such a job may be meant for a guest that has taken the id.
  if (await step.session.proxmox.vm(vmId)) return;
  for (const job of await step.session.proxmox.memberships.backupJobs(vmId))
    step.report(`Proxmox backup job ${job} still names VM ${vmId}: remove it there`, 'left to do');
}

/**
 * Call when the VM of a removed node is gone. Its HA rules were kept until now, in case it stayed. Proxmox refuses every edit of
 * a rule that names a VM without HA.
 */
export async function leaveHaRules(step: Step): Promise<void> {
  const { writer, memberships } = step.session.proxmox;
  const { vmId } = step.node;
  // A token without Sys.Audit sees no HA at all.
  const rules = await readHaRules(writer, vmId).catch(onError([ProxmoxError], () => []));
  // Another VM may have the id by now.
  if (rules.length === 0 || (await memberships.readAll([vmId])).get(vmId)?.ha) return;
  for (const { rule, type = '', resources } of rules) {
    const others = resources.split(',').filter((sid) => sid !== `vm:${vmId}`);
    const path = `/cluster/ha/rules/${encodeURIComponent(rule)}`;
    const query = new URLSearchParams({ type, resources: others.join(',') });
    // A rule that keeps VMs together or apart needs two.
    const isEmpty = others.length < (type === 'resource-affinity' ? 2 : 1);
    const send = (): Promise<unknown> =>
      isEmpty ? writer.call('DELETE', path) : writer.call('PUT', `${path}?${query.toString()}`);
    const refusal = await fenced(step, send).then(() => undefined, onError([ProxmoxError], messageOf));
    if (refusal !== undefined)
      step.report(`the HA rule ${rule} still names VM ${vmId}: remove it there (${refusal})`, 'left to do');
    else
      step.report(
        isEmpty ? `deleted the HA rule ${rule}, which has no effect without it` : `removed from the HA rule ${rule}`,
      );
  }
}

function inWords({ ha, replication = [], pool, access = [], firewall }: Memberships): string {
  return [
    ...(ha ? ['HA resource'] : []),
    ...replication.map(({ id }) => `replication job ${id}`),
    ...(pool === undefined ? [] : [`pool ${pool}`]),
    ...access.map(({ ugid, roleid }) => `role ${roleid} of ${ugid}`),
    ...(firewall ? ['firewall'] : []),
  ].join(', ');
}
