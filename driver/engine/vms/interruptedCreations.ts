import { hasAbandonedLock, isBeingCreated } from '@prox-ops/operations/clients/proxmox/creationTasks';
import { machines, type ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { readConfig } from '@prox-ops/operations/clients/proxmox/reads';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { checkDeletion, type DeletionVerdict, type Witnesses } from '@prox-ops/operations/deletion/check';
import { type DoomedVm, vmText } from '@prox-ops/operations/deletion/doomed';
import { isPlaceholder, looksLikeOurs } from '@prox-ops/operations/deletion/identity';
import { deleteVm, deletionRefusal } from '@prox-ops/operations/deletion/refusal';
import { type ConfirmedDeletions, type Consent, NO_CONSENT } from '@prox-ops/operations/runtime/contract/consent';
import { onError } from '@prox-ops/operations/runtime/errors';
import { Refusal, withRemedy, findingsOf } from '@prox-ops/operations/runtime/findings/refusal';
import { type Finding, findingsAbout, type WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { LOST_STATE } from '@prox-ops/operations/runtime/findings/runbooks';
import type { Stack } from '@pulumi/pulumi/automation';
import { ended, capitalized } from '@prox-ops/operations/runtime/words';
import { onHost, person, withText } from '@prox-ops/operations/runtime/findings/ways';
import { readLeaseRecord } from '@prox-ops/operations/lease/leaseRecord';
import { connectKubernetes, savedEtcd } from '../access/access';
import { begunVms } from './begunVms';
import { Blocked } from '../../run/exit';
import type { StackState } from '../state/state';
import { stackConfig } from '../../stack/stackFile';
import { witnessesOf } from './doomed';
import { hasOwnershipTag } from '../state/owner';
import { wayToProxmox } from '../access/wayToProxmox';
import { proxmoxOf } from '../access/clients';

/** A VM whose creation was interrupted. begunVms.ts has the definition. */
export interface InterruptedCreation {
  /** Absent: the state has no trace of it. */
  urn?: string;
  vm: DoomedVm;
  verdict: DeletionVerdict;
  /** What the user allows at the confirmation prompt. The removal stops if the VM holds more than that. */
  consent: Consent;
  /** What a person must do or wait for before the VM can be removed. */
  obstacle?: Obstacle;
}

type Obstacle = { message: string; next: WayOut };

interface Search {
  /** Set if the whole cluster will be destroyed: the deletions that the user has confirmed for that. */
  teardown?: ConfirmedDeletions | undefined;
  /** All VMs, if the caller has read them. */
  rows?: ProxmoxRow[];
  /** The ids of the only templates to look at. A node must not wait for the lock or the task of another one. Default: all. */
  neededTemplates?: number[] | undefined;
}

const asBlocked = onError([Refusal], (error): never => {
  throw new Blocked(withRemedy(error), findingsOf(error));
});

/**
 * Finds VMs whose creation was interrupted. The state is no proof: an older copy shows running nodes as unfinished.
 * Changes nothing.
 */
export async function findInterruptedCreations(
  stack: Stack,
  state: StackState,
  search: Search = {},
): Promise<InterruptedCreation[]> {
  const { teardown, neededTemplates } = search;
  const destroys = teardown !== undefined;
  const config = await stackConfig(stack);
  // A run creates the secrets before any VM.
  if (config.proxmox.endpoint === '' || state.resources().length === 0) return [];
  const proxmox = await proxmoxOf(stack, config);
  const rows = search.rows ?? (await machines(proxmox.writer).catch(onError([ProxmoxError], () => [])));
  const begun = (await begunVms(proxmox, rows, state, config)).filter(
    ({ vm, entry }) => (entry ?? !destroys) && isNeeded(vm, neededTemplates),
  );
  if (begun.length === 0) return [];
  const { witnesses, hasCluster } = await witnessesFor(stack, state);
  const found: InterruptedCreation[] = [];
  const mayWait = async ({ kind }: DoomedVm): Promise<boolean> =>
    kind !== 'template' || destroys || neededTemplates !== undefined || !(await hasNodeOut(stack, state));
  for (const { vm, entry } of begun) {
    const consent = destroys ? (teardown[vm.vmId] ?? NO_CONSENT) : consentToRemove(hasCluster);
    const row = rows.find(({ vmid }) => vmid === vm.vmId);
    const held = row && (await heldByTask(vm, row, witnesses, mayWait).catch(onError([ProxmoxError], () => undefined)));
    const verdict = held?.verdict ?? (await checkDeletion(vm, witnesses, destroys ? 'owner' : 'all').catch(asBlocked));
    // Usually the clone had not begun. When the id belongs to another machine, creating the VM fails with that message.
    if (['gone', 'foreign'].includes(verdict.whose.is)) continue;
    // Without the state, only a VM that has never served is taken for ours.
    if (!held && (entry ? hasOwnershipTag(entry) && lacksTagOfCreation(vm, verdict) : verdict.holds?.is !== 'nothing'))
      continue;
    found.push({ ...(entry && { urn: entry.urn }), vm, verdict, consent, ...held });
  }
  return found;
}

/** See `Search.neededTemplates`. */
export function isNeeded({ kind, vmId }: Pick<DoomedVm, 'kind' | 'vmId'>, neededTemplates?: number[]): boolean {
  return kind !== 'template' || (neededTemplates?.includes(vmId) ?? true);
}

async function hasNodeOut(stack: Stack, state: StackState): Promise<boolean> {
  if (state.halfReplacedNodes().length > 0) return true;
  const config = await stackConfig(stack);
  const read = async (): Promise<number | undefined> =>
    (await readLeaseRecord(await connectKubernetes(stack, config), config.rollout.leaseNamespace))?.inProgress.length;
  return state.isBuilt() && Boolean(await read().catch(() => undefined));
}

/** The deletion check waits for a lock. That cannot help if its task has died, or if a person has unlocked a running clone. */
async function heldByTask(
  vm: DoomedVm,
  row: ProxmoxRow,
  { api, owner }: Witnesses,
  mayWait: (vm: DoomedVm) => Promise<boolean>,
): Promise<Pick<Required<InterruptedCreation>, 'verdict' | 'obstacle'> | undefined> {
  const config = await readConfig(api, row);
  if (!looksLikeOurs(vm, config, owner)) return undefined;
  const verdict: DeletionVerdict = { whose: { is: 'unproven', because: 'it is unfinished' }, live: { row, config } };
  if (await hasAbandonedLock(api, row, config)) {
    const message = `The creation of ${vmText(vm)} was interrupted, and has left the lock '${config.lock}'. No task is working on that VM, but only root may unlock it.`;
    const unlock = onHost('unlock it', row.node, ['qm', 'unlock', vm.vmId]);
    return {
      verdict,
      obstacle: { message, next: withText(unlock, 'Then run the same command again, which removes that VM.') },
    };
  }
  const isBusy =
    config.lock === undefined ? isPlaceholder(config) && (await isBeingCreated(api, row)) : !(await mayWait(vm));
  if (!isBusy) return undefined;
  const message = `${vmText(vm)} is not removed, because a task on ${row.node} may still be creating it.`;
  return { verdict, obstacle: { message, next: person('Try again when that task has ended.') } };
}

/**
 * We create each VM with the ownership tag, so a VM without it is someone else's. The exception is a clone that was interrupted
 * before its first configuration: it still has the tags of its template, or no options at all.
 */
function lacksTagOfCreation({ kind }: DoomedVm, { whose, live }: DeletionVerdict): boolean {
  const hasTagsOfTemplate = kind === 'node' && tagsIn(live?.config.tags).includes('template');
  return whose.is === 'unproven' && !hasTagsOfTemplate && !(live && isPlaceholder(live.config));
}

/** The most that a confirmed removal allows: a VM that the cluster does not know, or any unjoined VM if there is no cluster to ask. */
function consentToRemove(hasCluster: boolean): Consent {
  return { holds: hasCluster ? 'unknown' : 'unasked', unmarked: true };
}

/** While the only control plane is replaced, there is no cluster to ask. In a first build, there may be none. */
async function witnessesFor(stack: Stack, state: StackState): Promise<{ witnesses: Witnesses; hasCluster: boolean }> {
  const witnesses = await witnessesOf(stack, state);
  if (savedEtcd(stack, await stackConfig(stack)) === undefined) return { witnesses, hasCluster: state.isBuilt() };
  return { witnesses: { ...witnesses, askCluster: undefined }, hasCluster: false };
}

/** Asks once more, and deletes it. @returns what was done, for the log. @throws Blocked if it must stay. */
export async function removeInterruptedVm(
  stack: Stack,
  state: StackState,
  { vm, consent }: InterruptedCreation,
): Promise<string> {
  const { witnesses } = await witnessesFor(stack, state);
  const { writer: api } = await proxmoxOf(stack);
  const host = await deleteVm(vm, { ...witnesses, api }, consent).catch(asBlocked);
  if (host === undefined) return `${vmText(vm)} did not exist yet`;
  return `removed ${vmText(vm)} on ${host}, because its creation was interrupted`;
}

/** @throws CommandError for the first VM that is in use. */
export function refuseInUse(interruptedVms: InterruptedCreation[]): void {
  const finding = interruptedCreationFindings(interruptedVms).find(({ severity }) => severity === 'blocker');
  if (!finding) return;
  throw new Blocked(`${finding.message} ${finding.next?.text}`, [finding]);
}

/** Interrupted creations as findings of a plan. */
export function interruptedCreationFindings(interruptedVms: InterruptedCreation[]): Finding[] {
  const { blocker, warning } = findingsAbout('proxmox');
  return interruptedVms.map((one) => {
    const { vm, verdict, consent, obstacle } = one;
    const refusal = deletionRefusal(vm, verdict, consent);
    const removed = {
      message: `The creation of ${vmText(vm)} was interrupted.${doubtText(one)}`,
      next: person('A rollout removes it after you confirm.'),
    };
    const inUse = verdict.holds && {
      message: `According to the state, the creation of ${vmText(vm)} was interrupted. That VM is not removed, because it may be in use: ${ended(verdict.holds.because)}`,
      next: person(wayToFree(one)),
    };
    const wayOut = (remedy: string): string => (verdict.failure ? wayToProxmox(verdict.failure) : capitalized(remedy));
    const kept = obstacle ?? (refusal && (inUse ?? { message: refusal.message, next: person(wayOut(refusal.remedy)) }));
    return (kept ? blocker : warning)('half-made-vm', {
      ...(vm.node && { node: vm.node.name }),
      object: vmText(vm),
      ...(kept ?? removed),
    });
  });
}

/** What the confirmation prompt must say about a VM that nothing proves to be ours, or empty. Empty without a doubt. */
export function doubtText({ vm, verdict: { whose, holds } }: Pick<InterruptedCreation, 'vm' | 'verdict'>): string {
  const isUnproven = whose.is === 'unproven' && vm.isHalfMade !== true;
  const doubts = [
    ...(isUnproven ? [`belongs to this cluster (${whose.because})`] : []),
    ...(holds && holds.is !== 'nothing' ? [`is empty (${holds.because})`] : []),
  ];
  return doubts.length === 0 ? '' : ` Nothing proves that VM ${vm.vmId} ${doubts.join(', or that it ')}.`;
}

function wayToFree({ vm, verdict: { holds, live } }: InterruptedCreation): string {
  if (holds?.is === 'unasked') return 'Try again when Kubernetes answers.';
  if (holds?.is !== 'data' || holds.hasJoined)
    return `The state may be older than the cluster: restore its newest version, see ${LOST_STATE}`;
  return (
    `The next VM of ${vm.name} needs the id ${vm.vmId}. On ${live?.row.node}, give the disks that you want to keep to another VM ` +
    '(Disk Action, Reassign Owner). Once this one has nothing that you need, remove it in Proxmox.'
  );
}
