import type { Diagnosed } from '../diagnosis/cause.js';
import { causesOf } from '../diagnosis/causes.js';
import { listedFacts, listedMembers, type Lists, type Member, kubernetesNodeOf } from '../diagnosis/facts.js';
import { GATES, type GatedChange, type ChangeRequirement } from '../diagnosis/gates.js';
import { isBroken } from '../cluster/nodes.js';
import { valueOf } from '../runtime/read.js';
import {
  getsNewVm,
  isDrained,
  replacesVm,
  type WithAction,
  effectsOf,
  isVmGone,
} from '../runtime/contract/nodeChange.js';
import { type NodeChange, type PreflightRequest, followsStackFile, keepsConfiguration } from './request.js';

/* What the gates get from a preflight: the causes, and what each change needs. */

/**
 * What is broken now. `known` is a diagnosis that the caller has made already, as the driver does with Pulumi's state. The lists
 * add the causes that it lacks, such as those of a node that was added manually. Without `known`, they are the only source.
 */
export function causesIn(
  lists: Lists,
  known: readonly Diagnosed[] | undefined,
  { changes = [], settings }: Partial<Pick<PreflightRequest, 'changes' | 'settings'>>,
): Diagnosed[] {
  // That diagnosis has judged the VMs. The lists would only guess a node's VM from its name.
  const listed = known ? { ...lists, proxmox: undefined } : lists;
  const members = listedMembers(listed, settings?.goneNodes).map((member) => withVm(member, listed, changes));
  // Only the state shows that an etcd member should have a Node.
  const found = causesOf(listedFacts(listed, members)).filter(({ cause }) => cause.kind !== 'unregistered');
  if (!known) return found;
  // `known` has the causes of the whole cluster. A node whose known cause blocks other nodes needs no second cause.
  const isKnown = ({ node, cause }: Diagnosed): boolean =>
    node === undefined ||
    known.some((one) => one.node === node && (one.cause.kind === cause.kind || GATES[one.cause.kind].others));
  return [...known, ...found.filter((cause) => !isKnown(cause))];
}

/** A VM that only has the node's name may be another one, so it only explains a node that is broken anyway. */
function withVm(member: Member, lists: Lists, changes: NodeChange[]): Member {
  const change = changes.find((one) => one.name === member.name && effectsOf(one).vm !== 'created');
  if (change && !change.metal && lists.proxmox && !member.isGone)
    return { ...member, vm: { vmId: change.vmId, host: change.vm.host ?? change.host ?? '' }, nextHost: change.host };
  return isBroken(kubernetesNodeOf(lists, member)) ? member : { ...member, vm: undefined };
}

/** @param unfinished the nodes that are out of service. */
export function gatedChanges(
  request: PreflightRequest,
  proxmox: Lists['proxmox'],
  unfinished: string[],
): GatedChange[] {
  const { changes, updates = [] } = request;
  const ofNodes = changes.map((change): GatedChange => {
    const { name, vmId, host } = change;
    const isOut = unfinished.includes(name);
    const guest = valueOf(proxmox)?.guests.find(({ vmid }) => vmid === vmId);
    return {
      name,
      does: gatedAction(change),
      // A node that is out of service must return, and its steps ask for the rest.
      needs: needsOf(change).filter((need) => !isOut || need === 'same node' || need === 'same address'),
      isOut: isOut || isVmGone(change),
      isUnfinished: isOut && !isVmGone(change),
      movesHost: guest !== undefined && guest.host !== host,
    };
  });
  // Updates without a drain, like a new tag, come last. So one that cannot be made must not keep another node from its new VM.
  const last = changes.every((one) => effectsOf(one).vm === 'kept')
    ? updates.filter(({ name }) => !unfinished.includes(name))
    : [];
  return [...ofNodes, ...last.map((update): GatedChange => ({ ...update, does: 'apply' }))];
}

export function gatedAction(change: WithAction): NonNullable<GatedChange['does']> {
  switch (change.action) {
    case 'apply':
    case 'kubernetes':
    case 'add':
    case 'remove':
      return change.action;
    default:
      return effectsOf(change).vm === 'kept' ? 'drain' : 'replace';
  }
}

function needsOf(change: NodeChange): ChangeRequirement[] {
  // A reboot, a host drain and a rollback in place ignore the stack file. The gates block such commands by name, not by what they need.
  if (!followsStackFile(change)) return [];
  const needs: Record<ChangeRequirement, boolean> = {
    host: isDrained(change),
    vm: effectsOf(change).vm === 'kept',
    // Other hardware may be what lets its VM start.
    machine: effectsOf(change).vm === 'kept' && !keepsConfiguration(change),
    'vm start': change.action === 'restart',
    outside: change.edits.every((edit) => edit === 'image') && change.action !== 'remove' && isDrained(change),
    'same node': effectsOf(change).vm === 'kept' && change.action !== 'apply',
    'same address': change.action !== 'remove' && (change.vm.address ?? change.address) === change.address,
    deletion: replacesVm(change) && !change.metal,
    'new vm': getsNewVm(change) && !change.metal,
  };
  return (Object.keys(needs) as ChangeRequirement[]).filter((need) => needs[need]);
}
