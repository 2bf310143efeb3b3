import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { checkDeletion, furtherDisks, type DeletionVerdict, type Witnesses } from '@prox-ops/operations/deletion/check';
import type { DoomedVm } from '@prox-ops/operations/deletion/doomed';
import { type StateEntry } from '../../engine/state/deployment';
import { isUnfinishedVm } from '../../engine/vms/begunVms';
import { doomedVm } from '../../engine/vms/doomed';
import { StackState, VM_TYPE } from '../../engine/state/state';

/** A VM or template of the state, compared with Proxmox. */
export interface VmOfState {
  urn: string;
  vmId: number;
  name: string;
  /** The host in the state. */
  host: string;
  template: boolean;
  /** It has a disk that it was not made with. That goes to another VM before this one is deleted. */
  ownsDisks: boolean;
  /**
   * ours: will be deleted. gone: no longer exists. foreign: another machine has its id. moved: ours, but on another
   * host. unknown: its host does not answer.
   */
  found: 'ours' | 'gone' | 'foreign' | 'moved' | 'unknown';
  /** Why, for the user. */
  evidence: string;
  /** It has no ownership tag. */
  isUntagged?: true;
  /** Its machine has other CAs than the state, so only a user who names it can delete it. */
  hasOtherCas?: true;
}

type Site = Pick<ProxmoxSite, 'guests' | 'hosts'>;

/** Asks the deletion check about every VM of the cluster in a state. Reads only. */
export function checkVmsOfState(resources: StateEntry[], witnesses: Witnesses, site: Site): Promise<VmOfState[]> {
  const state = new StackState({ version: 3, deployment: { resources } });
  // The engine has already deleted VMs with a pending replacement.
  const vms = state
    .resources()
    .filter(({ type, pendingReplacement }) => type === VM_TYPE && pendingReplacement !== true);
  return fewAtOnce(vms, async (entry): Promise<VmOfState> => {
    const vm = doomedVm(state, entry);
    if (isUnfinishedVm(state, entry)) vm.isHalfMade = true;
    const host = String(entry.inputs.nodeName);
    // For a host that is offline, the cluster's list shows the last known VMs.
    const where = site.guests.find(({ vmid }) => vmid === vm.vmId)?.host ?? host;
    const verdict: DeletionVerdict = site.hosts.some(({ name, online }) => name === where && online)
      ? await checkDeletion(vm, witnesses, 'owner')
      : { whose: { is: 'unanswered', because: `${where} does not answer` } };
    return describeVmOfState({ urn: entry.urn, vm, verdict }, host);
  });
}

const FOUND: Partial<Record<DeletionVerdict['whose']['is'], VmOfState['found']>> = {
  gone: 'gone',
  foreign: 'foreign',
  unanswered: 'unknown',
};

/** @param host where the state has the VM. */
export function describeVmOfState(
  { urn, vm, verdict }: { urn: string; vm: DoomedVm; verdict: DeletionVerdict },
  host: string,
): VmOfState {
  const { whose, live } = verdict;
  const found = FOUND[whose.is] ?? (live?.row.node === host ? 'ours' : 'moved');
  return {
    ...{ urn, vmId: vm.vmId, name: vm.name ?? '', host, template: vm.kind === 'template', found },
    ownsDisks: live !== undefined && furtherDisks(vm, live.config).length > 0,
    evidence: found === 'moved' ? `it has moved from ${host} to ${live?.row.node}` : whose.because,
    ...(found === 'ours' && whose.is !== 'tagged' && { isUntagged: true }),
    ...(whose.is === 'other authorities' && { hasOtherCas: true }),
  };
}
