import type { Memberships } from '../clients/proxmoxMemberships.js';
import { waitFor, type Step } from '../lifecycle/step.js';
import { fenced, requireLease, recordProgress } from '../lease/rolloutLease.js';

/** Seconds. The HA manager reads its configuration every 10 s. */
const HA_LETS_GO = 120;
/** Proxmox may hold a lock for some seconds. A lasting refusal is only reported: the node itself is healthy. */
const TRIES = 3;
const BETWEEN_TRIES = 10_000;

/**
 * Call right before the VM is deleted. Proxmox drops its pool and access entries with it, and refuses to delete a VM
 * that is an HA resource or replicated. The lease keeps these settings until they are restored on the next VM with the
 * same id.
 */
export async function endMemberships(step: Step): Promise<void> {
  const { memberships } = step.session.proxmox;
  const { vmId } = step.node;
  const { progress } = await requireLease(step);
  // An interrupted run may have removed some already: those are only in the lease.
  const saved: Memberships = { ...progress.memberships, ...(await memberships.read(vmId)) };
  if (Object.keys(saved).length === 0) return;
  await recordProgress(step, { memberships: saved });
  await fenced(step, () => memberships.end(vmId, saved));
  if (saved.ha) await waitForHaRelease(step);
  step.report(`saved for its next VM: ${inWords(saved)}`);
}

/** Otherwise the HA manager would restart the VM while it is being deleted. */
async function waitForHaRelease(step: Step): Promise<void> {
  const { memberships } = step.session.proxmox;
  await waitFor<boolean>(step, {
    timeout: HA_LETS_GO,
    look: async () =>
      (await memberships.isManaged(step.node.vmId)) ? { waiting: 'the HA manager to release the VM' } : { done: true },
  });
}

/** Call when the node is back in service, in this run or a later one. */
export async function restoreMemberships(step: Step): Promise<void> {
  const saved = (await requireLease(step)).progress.memberships;
  if (!saved) return;
  const restore = (): Promise<string[]> => step.session.proxmox.memberships.restore(step.node.vmId, saved);
  let refused = await fenced(step, restore);
  for (let left = TRIES - 1; left > 0 && refused.length > 0; left--) {
    await step.ctx.clock.delay(BETWEEN_TRIES, step.ctx.signal);
    refused = await fenced(step, restore);
  }
  step.report(`restored in Proxmox: ${inWords(saved)}`);
  for (const command of refused) step.report(`Proxmox refused to restore a setting. Run on a Proxmox host: ${command}`);
}

/** A backup job that still names a deleted VM fails on every run. */
export async function reportBackupJobs(step: Step): Promise<void> {
  const { vmId } = step.node;
  for (const job of await step.session.proxmox.memberships.backupJobs(vmId))
    step.report(`Proxmox backup job ${job} still names VM ${vmId}: remove it there`);
}

function inWords({ ha, replication = [], pool, access = [] }: Memberships): string {
  return [
    ...(ha ? ['HA resource'] : []),
    ...replication.map(({ id }) => `replication job ${id}`),
    ...(pool === undefined ? [] : [`pool ${pool}`]),
    ...access.map(({ ugid, roleid }) => `role ${roleid} of ${ugid}`),
  ].join(', ');
}
