import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { machines } from '@prox-ops/operations/clients/proxmox/guests';
import { ownerByTag, withOwnershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { checkDeletion } from '@prox-ops/operations/deletion/check';
import { type DoomedVm, vmText } from '@prox-ops/operations/deletion/doomed';
import { deletionRefusal } from '@prox-ops/operations/deletion/refusal';
import { ignoreProxmoxError } from '@prox-ops/operations/preflight/rules/storage/dataDisks';
import {
  type Consent,
  type Contents,
  type ConfirmedDeletions,
  isMore,
} from '@prox-ops/operations/runtime/contract/consent';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { ended, capitalized } from '@prox-ops/operations/runtime/words';
import type { Stack } from '@pulumi/pulumi/automation';
import {
  type Deletion,
  doomedVm,
  hasLostOwnershipTag,
  vmHasOtherAddress,
  isWantedTemplate,
  ownVms,
  witnessesOf,
} from '../engine/vms/doomed';
import { ownerIn } from '../engine/state/owner';
import { HEALTH_GATE_TYPE, type StackState, type StateResource, VM_TYPE } from '../engine/state/state';
import { nodeOfResource } from '../run/urn';
import { permissionsOf } from './permissions';
import { isOnlyDeleted, type Plan } from './rollPlan';
import { isUsersChange } from '../engine/pulumi/changes';
import { doubtText, type InterruptedCreation } from '../engine/vms/interruptedCreations';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { person } from '@prox-ops/operations/runtime/findings/ways';
import { concerns, aboutVm } from '@prox-ops/operations/runtime/findings/subject';
import { OTHER_TEMPLATE_IDS } from '@prox-ops/operations/preflight/rules/proxmox/proxmox';

type Planned = Pick<Plan, 'nodes' | 'changes'>;

const { blocker, warning } = findingsAbout('proxmox');

/** Asks about each VM that this plan may delete. The guard of each asks again, right before its deletion. */
export function readDeletions(stack: Stack, state: StackState, plan: Planned): Promise<Deletion[]> {
  const permissions = permissionsOf({ ...plan, remaining: [] });
  const deleted = plan.changes.filter(
    ({ type, ops }) => type === VM_TYPE && ops.some((op) => /^(delete|replace)/.test(op)),
  );
  const isDoomed = ({ urn, parent }: StateResource): boolean => {
    const node = nodeOfResource(urn, parent);
    if (node === undefined) return deleted.some((change) => change.urn === urn);
    return [permissions[node]?.upTo, permissions[node]?.inRollback].includes('delete');
  };
  return askAbout(stack, state, ownVms(state).filter(isDoomed), ({ node }) => {
    if (!node) return 'nothing';
    if (!state.isBuilt()) return 'member';
    const isAdded = plan.nodes.some(({ name, action }) => name === node.name && action === 'add');
    // The leave steps check what any other node holds.
    return isAdded && !state.ofNode(node.name).some(({ type }) => type === HEALTH_GATE_TYPE) ? 'unknown' : 'data';
  });
}

/** The same for the VMs of these nodes, in a run without a plan. */
export function askAboutNodes(stack: Stack, state: StackState, names: string[], atMost: Contents): Promise<Deletion[]> {
  const vms = ownVms(state).filter(({ urn, parent }) => names.includes(nodeOfResource(urn, parent) ?? ''));
  return askAbout(stack, state, vms, () => atMost);
}

async function askAbout(
  stack: Stack,
  state: StackState,
  entries: StateResource[],
  limitOf: (vm: DoomedVm) => Contents,
): Promise<Deletion[]> {
  const owner = ownerIn(state);
  if (entries.length === 0 || owner === undefined) return [];
  const witnesses = await witnessesOf(stack, state);
  const rows = (await machines(witnesses.api).catch(ignoreProxmoxError)) ?? [];
  const found = await fewAtOnce(entries, async (entry): Promise<Deletion | undefined> => {
    const vm = doomedVm(state, entry);
    const atMost = limitOf(vm);
    const { tags } = rows.find(({ vmid }) => vmid === vm.vmId) ?? {};
    // The plan of a large cluster would ask each of its machines once more.
    if (atMost === 'data' && ownerByTag(tagsIn(tags), owner, vm.vmId) === 'ours')
      return { vm, atMost, verdict: { whose: { is: 'tagged', because: 'it has the ownership tag of this cluster' } } };
    const verdict = await checkDeletion(vm, witnesses, atMost === 'data' ? 'owner' : 'all');
    const isElsewhere =
      verdict.whose.is === 'unproven' && verdict.live && vmHasOtherAddress(entry.inputs, verdict.live);
    if (!hasLostOwnershipTag(entry, verdict) && !isElsewhere) return { vm, atMost, verdict };
    // Otherwise the next run lets the state forget it.
    if (!vm.node && !(await isWantedTemplate(stack, vm.vmId))) return undefined;
    const tagged = withOwnershipTag(tagsIn(verdict.live?.config.tags), owner, vm.vmId).join(';');
    return {
      vm,
      atMost,
      verdict,
      tagCommand: `on ${verdict.live?.row.node}: qm set ${vm.vmId} --tags ${shellWord(tagged)}`,
    };
  });
  return found.filter((one) => one !== undefined);
}

function isUnreachableTemplate({ vm, verdict }: Deletion): boolean {
  return vm.kind === 'template' && verdict.whose.is === 'unanswered';
}

/** The last changes of a run. One update deletes all unused templates and images, so they stay while one is out of reach. */
export function withoutLeftovers(remaining: Plan['remaining'], deletions: Deletion[]): Plan['remaining'] {
  if (!deletions.some(isUnreachableTemplate)) return remaining;
  return remaining.filter((change) => !isOnlyDeleted(change) || change.node !== undefined || isUsersChange(change));
}

/**
 * Whether an update of the whole stack has left only those. The engine deletes last, so all its other changes have succeeded.
 * @param failure the findings of its error.
 */
export function hasLeftOnlyLeftovers({ remaining, deletions }: Plan, failure: readonly Finding[]): boolean {
  const isRefused = (one: Deletion): boolean =>
    isUnreachableTemplate(one) &&
    failure.some((finding) => finding.code === 'vm-not-deletable' && concerns(finding, aboutVm(one.vm.vmId)));
  return deletions.some(isRefused) && !remaining.some(isOnlyDeleted);
}

/** The nodes that have joined a cluster although the state does not know it. */
export function lateNodes(deletions: Deletion[]): NonNullable<DoomedVm['node']>[] {
  return deletions.flatMap((one) => (isLate(one) ? (one.vm.node ?? []) : []));
}

function isLate({ atMost, verdict: { holds } }: Deletion): boolean {
  return atMost === 'unknown' && holds?.hasJoined === true;
}

/** The deletions that the user confirms: only what the plan has shown. */
export function confirmedDeletionsIn(deletions: Deletion[]): ConfirmedDeletions {
  return Object.fromEntries(deletions.map((one) => [one.vm.vmId, consentTo(one)]));
}

/** Whether a plan has a doubt about a VM that the confirmed one did not show. */
export function needsMoreConsent(next: Pick<Plan, 'deletions'>, confirmed: Pick<Plan, 'deletions'>): boolean {
  const shown = (confirmed.deletions ?? []).map(doubtText);
  return (next.deletions ?? []).map(doubtText).some((doubt) => doubt !== '' && !shown.includes(doubt));
}

function consentTo({ verdict: { whose, holds }, atMost, tagCommand }: Deletion): Consent {
  const isEmpty = atMost !== 'data' && (holds?.is ?? 'nothing') === 'nothing';
  const isShownUntagged = ['proven', 'unproven'].includes(whose.is) && tagCommand === undefined;
  return { holds: isEmpty ? 'nothing' : atMost, ...(isShownUntagged && { unmarked: true }) };
}

/** A blocker for each VM that must stay, and a warning for each whose deletion the user must confirm without proof. */
export function deletionFindings(deletions: Deletion[], interruptedVms: InterruptedCreation[] = []): Finding[] {
  const others = deletions.filter(({ vm }) => !interruptedVms.some((one) => one.vm.vmId === vm.vmId));
  return others.flatMap((deletion): Finding | [] => {
    const { vm, verdict, atMost } = deletion;
    const { whose, holds } = verdict;
    const about = { ...(vm.node && { node: vm.node.name }), object: vmText(vm) };
    if (isLate(deletion))
      return warning('node-joined-late', {
        ...about,
        message: `${vm.node?.name} has joined the cluster after its run had ended: ${ended(holds?.because ?? '')}`,
        next: person('Its VM is not deleted as half built. The next run records the join, and then plans again.'),
      });
    const refusal = deletionRefusal(vm, verdict, consentTo(deletion));
    // It must not keep the nodes of a dead host from getting another one.
    if (refusal && isUnreachableTemplate(deletion))
      return warning('vm-not-deletable', {
        ...about,
        message: refusal.message,
        next: person(capitalized(refusal.remedy)),
      });
    // A host that is offline has its own finding, and the guard refuses what is still unanswered by then.
    if (whose.is === 'unanswered' && atMost !== 'unknown' && atMost !== 'member') return [];
    // The next run lets the state forget that template. The comparison of a joined node has its own finding.
    if (whose.is === 'foreign' && (!vm.node || atMost === 'data')) return [];
    if (refusal)
      return blocker('vm-not-deletable', {
        ...about,
        message: refusal.message,
        next: person(capitalized(wayOut(deletion) ?? refusal.remedy)),
      });
    const doubt = doubtText(deletion);
    return doubt === '' ? [] : warning('vm-unproven', { ...about, message: `This run deletes ${vmText(vm)}.${doubt}` });
  });
}

/** Undefined: that of the refusal fits. */
function wayOut({ vm, verdict: { holds }, atMost, tagCommand }: Deletion): string | undefined {
  if (tagCommand !== undefined && vm.node)
    return (
      `its address is not the one that prox-ops gave it. If it is the VM of ${vm.node.name}, give it its ownership tag, ${tagCommand}\n` +
      `Otherwise, give that VM another id, or ${vm.node.name} another vmId in the stack file`
    );
  if (tagCommand !== undefined)
    return `if it is the template of this cluster, give it its ownership tag back, ${tagCommand}\nOtherwise, ${OTHER_TEMPLATE_IDS}`;
  if (!vm.node || !holds || !isMore(holds.is, atMost)) return undefined;
  if (holds.is === 'unasked') return 'try again when Kubernetes answers';
  return `undo that edit of the stack file, and let the node finish its join: ${proxOps('up')}\nThen make the edit again, and run ${proxOps('roll')}`;
}
