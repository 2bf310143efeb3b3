import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { checkDeletion, furtherDisks, type DeletionVerdict, type Witnesses } from '@prox-ops/operations/deletion/check';
import type { DoomedVm } from '@prox-ops/operations/deletion/doomed';
import { ownerByTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { diskOfHolder } from '@prox-ops/operations/dataDisk/holder';
import type { ConfirmedDeletions } from '@prox-ops/operations/runtime/contract/consent';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { LOST_STATE } from '@prox-ops/operations/runtime/findings/runbooks';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { type StateEntry } from '../../engine/state/deployment';
import { isUnfinishedVm } from '../../engine/vms/begunVms';
import { doomedVm } from '../../engine/vms/doomed';
import { StackState, VM_TYPE } from '../../engine/state/state';
import { Blocked, StoppedBeforeChange } from '../../run/exit';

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

/** The VMs that own the data disks of this cluster. Another cluster may have the same name, so the ownership tag decides. */
export function dataVmsIn(rows: ProxmoxRow[], cluster: string, owner: string | undefined): ProxmoxRow[] {
  return rows
    .filter(({ vmid, tags }) => diskOfHolder(tagsIn(tags), cluster) && ownerByTag(tagsIn(tags), owner, vmid) === 'ours')
    .toSorted((one, other) => one.vmid - other.vmid);
}

/**
 * The deletions that the user confirms in a teardown: the VMs of its table, with all that they hold.
 * @param named the values of `--lose-vm`: names or ids.
 * @throws Blocked for a VM with other CAs that the user has not named.
 */
export function confirmedDeletionsInTeardown(machines: VmOfState[], named: string[] = []): ConfirmedDeletions {
  const words = named.flatMap((list) => list.split(',')).map((word) => word.trim());
  const isNamedBy = ({ name, vmId }: VmOfState, word: string): boolean => [name, String(vmId)].includes(word);
  const unknown = words.find((word) => !machines.some((machine) => isNamedBy(machine, word)));
  if (unknown !== undefined)
    throw new StoppedBeforeChange(`--lose-vm: expected the name or id of a VM of this stack, found '${unknown}'.`);
  const deleted = machines.filter(({ found }) => found === 'ours');
  const others = deleted.filter(({ hasOtherCas }) => hasOtherCas);
  if (others.some((machine) => !words.some((word) => isNamedBy(machine, word))))
    throw new Blocked(
      [
        'These VMs may belong to another cluster:',
        ...others.map(({ vmId, name, evidence }) => `  VM ${vmId} (${name}): ${evidence}`),
        `If this state is old or belongs to another build, see ${LOST_STATE}`,
        `If you have rotated the CAs, and want to lose these VMs: ${proxOps(`destroy --lose-vm ${shellWord(others.map(({ name }) => name).join(','))}`)}`,
      ].join('\n'),
    );
  return Object.fromEntries(
    deleted.map(({ vmId, isUntagged, hasOtherCas }) => [
      vmId,
      { holds: 'data', ...(isUntagged && { unmarked: true }), ...(hasOtherCas && { otherAuthorities: true }) },
    ]),
  );
}
