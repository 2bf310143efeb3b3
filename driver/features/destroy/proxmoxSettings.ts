import type { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import type { VmMemberships } from '@prox-ops/operations/clients/proxmox/memberships';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { Refusal, findingsOf } from '@prox-ops/operations/runtime/findings/refusal';
import { withNext } from '@prox-ops/operations/runtime/words';
import { outwaitVmLock } from '@prox-ops/operations/clients/proxmox/locks';
import { waitUntilReleased } from '@prox-ops/operations/vm/memberships';
import {
  membershipNeeds,
  missingPrivileges,
  privilegesOn,
  type TokenAccess,
} from '@prox-ops/operations/preflight/rules/proxmox/privileges';
import { Blocked, ExitCode, failAs, CommandError } from '../../run/exit';
import { findingLines } from '../../show/findings';

/** @throws CommandError with every privilege that the API token lacks to delete these VMs. */
export function refuseUndeletable(token: TokenAccess, vmIds: number[]): void {
  const needed = vmIds.flatMap((vmId) => [
    ...privilegesOn(`/vms/${vmId}`, 'VM.Allocate'),
    // No VM returns to its pool.
    ...membershipNeeds(vmId, token.memberships.get(vmId) ?? {}, token.version).filter(
      ({ path }) => !path.startsWith('/pool/'),
    ),
  ]);
  const lines = missingPrivileges(token, needed).flatMap(findingLines);
  if (lines.length > 0) throw new Blocked(`The API token may not delete the VMs.\n${lines.join('\n')}`);
}

type Wait = Parameters<typeof waitUntilReleased>[3];

/** A backup that runs would stop the teardown half way. @throws CommandError if a lock stays. */
export async function waitForLocks(proxmox: Pick<ProxmoxClient, 'vm'>, vmIds: number[], wait: Wait): Promise<void> {
  const refuse = failAs([ProxmoxError, Refusal], ExitCode.blocked, (why) => `No VM was deleted. ${why}`);
  for (const vmId of vmIds) await outwaitVmLock(proxmox, vmId, wait).catch(refuse);
}

/**
 * Removes the VMs from HA and replication. Otherwise Proxmox powers them off but refuses to delete them.
 * @throws CommandError if Proxmox refuses. No VM is deleted then.
 */
export async function removeMemberships(memberships: VmMemberships, vmIds: number[], wait: Wait): Promise<void> {
  try {
    const found = await memberships.readAll(vmIds);
    for (const [vmId, entries] of found) await memberships.end(vmId, entries);
    for (const [vmId, entries] of found) await waitUntilReleased(memberships, vmId, entries, wait);
  } catch (error) {
    if (!(error instanceof ProxmoxError || error instanceof Refusal)) throw error;
    const message = `Could not remove the VMs from HA and replication: ${error.message}. No VM was deleted.`;
    throw new CommandError(
      withNext(message, error instanceof Refusal ? error.advice : undefined, ' '),
      ExitCode.blocked,
      findingsOf(error),
    );
  }
}

/** Backup jobs and HA rules that still name deleted VMs. They stay, because `rebuild` uses the same ids. */
export async function danglingSettings(proxmox: Pick<ProxmoxClient, 'get'>, vmIds: number[]): Promise<string[]> {
  // The VMs are gone by now, so an error must not fail the command.
  const read = (path: string): Promise<Record<string, string>[]> =>
    proxmox.get<Record<string, string>[]>(path).catch(() => []);
  const [jobs, rules] = await Promise.all([read('/cluster/backup'), read('/cluster/ha/rules')]);
  const settings = [
    ...jobs.map(({ id, vmid }) => [`backup job ${id}`, vmid]),
    ...rules.map(({ rule, resources }) => [`HA rule ${rule}`, resources?.replaceAll('vm:', '')]),
  ];
  return settings.flatMap(([setting, members = '']) => {
    const deleted = members.split(',').filter((id) => vmIds.includes(Number(id)));
    if (deleted.length === 0) return [];
    return `The ${setting} still names the deleted VM ${deleted.join(', ')}. Correct it, unless you rebuild the cluster.`;
  });
}
