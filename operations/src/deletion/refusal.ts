import { takingNewSecrets } from '../cluster/caCertificates.js';
import { type Consent, isMore } from '../runtime/contract/consent.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { ended } from '../runtime/words.js';
import { checkDeletion, type VmWithConfig, type DeletionVerdict, type Witnesses } from './check.js';
import { type DoomedVm, vmText } from './doomed.js';
import { DEAD_HOST } from '../runtime/findings/runbooks.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutVm } from '../runtime/findings/subject.js';
import { guestPath, readGuestStatus } from '../clients/proxmox/reads.js';
import type { ProxmoxWriter } from '../clients/proxmox/writer.js';

/** Why a VM with this verdict must stay. Undefined if the confirmed plan covers all that would prevent its deletion. */
export function deletionRefusal(
  vm: DoomedVm,
  { whose, holds }: DeletionVerdict,
  consent: Consent,
): { message: string; remedy: string } | undefined {
  const kept = (why: string, because: string): string =>
    `${vmText(vm)} is not deleted, because ${why}: ${ended(because)}`;
  const plansAgain = `let prox-ops look at that VM, and ask before it deletes anything: ${proxOps('up')}`;
  if (whose.is === 'unanswered')
    return {
      message: kept('Proxmox does not show whose it is', whose.because),
      remedy: `try again when Proxmox answers. If the host of that VM never returns: ${DEAD_HOST}`,
    };
  if (whose.is === 'foreign')
    return {
      message: kept('another VM has its id now', whose.because),
      remedy:
        vm.kind === 'template' ? `let the state forget the template: ${proxOps('up')}` : 'find out whose VM it is',
    };
  if (whose.is === 'other authorities' && !consent.otherAuthorities)
    return {
      message: kept('it may belong to another cluster', whose.because),
      remedy: `${takingNewSecrets(['Talos']).text}\nIf another machine has that address, stop VM ${vm.vmId}`,
    };
  if (whose.is === 'unproven' && !consent.unmarked)
    return { message: kept('nothing proves that it belongs to this cluster', whose.because), remedy: plansAgain };
  if (!holds || !isMore(holds.is, consent.holds)) return undefined;
  const remedy = vm.node ? plansAgain : 'give that disk to another VM (Disk Action, Reassign Owner), or remove it';
  return { message: kept('it may hold data', holds.because), remedy };
}

/**
 * Call right before a VM is deleted. It waits while a task locks the VM, because Proxmox would refuse the deletion.
 * @returns where it is. Undefined if it is gone. @throws Refusal if it must stay.
 */
export async function requireDeletable(
  vm: DoomedVm,
  witnesses: Witnesses,
  consent: Consent,
): Promise<VmWithConfig | undefined> {
  const check = async (): Promise<VmWithConfig | undefined> => {
    const verdict = await checkDeletion(vm, witnesses, consent.holds === 'data' ? 'owner' : 'all');
    const refusal = deletionRefusal(vm, verdict, consent);
    if (refusal) throw refusalsAbout('proxmox')('vm-not-deletable', { ...aboutVm(vm.vmId), ...refusal });
    return verdict.live;
  };
  const live = await check();
  if (live?.config.lock === undefined) return live;
  await witnesses.api.untilUnlocked(guestPath(live.row));
  // The task may be a restore, which changes the answer.
  return check();
}

/**
 * Deletes a VM that no provider deletes.
 * @returns its host. Undefined if it was gone already. @throws Refusal if it must stay.
 */
export async function deleteVm(
  vm: DoomedVm,
  witnesses: Witnesses & { api: Pick<ProxmoxWriter, 'task'> },
  consent: Consent,
): Promise<string | undefined> {
  const { api } = witnesses;
  const live = await requireDeletable(vm, witnesses, consent);
  if (!live) return undefined;
  const { row } = live;
  const path = guestPath(row);
  if (vm.kind === 'holder') await api.call('PUT', `${path}/config?protection=0`);
  if ((await readGuestStatus(api, row)) !== 'stopped') await api.task(row.node, 'POST', `${path}/status/stop`);
  await api.task(row.node, 'DELETE', path);
  return row.node;
}
