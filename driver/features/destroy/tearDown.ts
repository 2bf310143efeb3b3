import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { refuseSnapshots } from '@prox-ops/operations/dataDisk/handOver';
import { Refusal, withRemedy } from '@prox-ops/operations/runtime/findings/refusal';
import type { EngineEvent, Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { dependenciesOf, plain, type StateEntry } from '../../engine/state/deployment';
import { type Consents, destroy } from '../../engine/pulumi/engine';
import { changeDependencies, recordDeleted } from '../../engine/repairs/repairs';
import { SECRETS_TYPE } from '../../engine/state/stateEntries';
import { ClusterProgress } from '../../rollout/node/clusterProgress';
import { reconcile } from '../../engine/repairs/reconcile';
import { Blocked, ExitCode, failAs } from '../../run/exit';
import type { RunNode } from '../../run/runLog';
import type { RunSession } from '../../run/session';
import { ownerIn } from '../../engine/state/owner';
import { dataVmsIn } from './dataVms';
import { type VmOfState, describeVmOfState, checkVmsOfState } from './machines';
import { danglingSettings, removeMemberships, waitForLocks } from './proxmoxSettings';
import { hasProxmox } from '../../../config/nodes/metal';
import { witnessesOf } from '../../engine/vms/doomed';
import { findInterruptedCreations } from '../../engine/vms/interruptedCreations';
import { otherCaFindings } from '../../engine/access/otherCas';
import { GUARD_TYPE, guardOf, readState, type StackState } from '../../engine/state/state';
import { splitUrn } from '../../run/urn';
import { proxmoxOf } from '../../engine/access/clients';
import { withoutReferences, isUsersEntry } from '../../engine/state/usersEntries';
import { isUsersObject } from '../../engine/state/usersResources';
import { usersScope } from './usersResources';
import { clusterPorts } from '../../engine/access/ports';

export interface TeardownPlan {
  /** From which it was made. */
  state: StackState;
  machines: VmOfState[];
  /** For the event log, with the releases that they run. */
  nodes: RunNode[];
  scope: Scope;
  /** Hosts that do not answer. Resources on them are kept. */
  unreachableHosts: string[];
  /** The VMs that own data disks. A teardown keeps them. */
  dataVms: ProxmoxRow[];
  /** The resources of the user's own program, without those that exist only in the state. */
  ofUser: Record<'deleted' | 'kept', StateEntry[]>;
}

/**
 * Finds out what a teardown would delete. Reads only.
 * @throws CommandError if Proxmox does not answer, or another machine has the id of a VM.
 */
export async function planTeardown(stack: Stack, config: StackConfig): Promise<TeardownPlan> {
  const proxmox = await proxmoxOf(stack, config);
  const noAnswer = 'Proxmox does not answer, so no VM can be deleted.';
  const [site, rows] = await Promise.all([proxmox.site(), proxmox.list()]).catch(
    failAs([ProxmoxError], ExitCode.blocked, (why) => `${noAnswer}\n${why}`),
  );
  const state = await readState(stack);
  const resources = state.wholeStack();
  const machines = await checkVmsOfState(resources, await witnessesOf(stack, state), site);
  refuseForeign(machines);
  for (const { name: node, vmId, host } of machines.filter(({ found, ownsDisks }) => found === 'ours' && ownsDisks))
    await refuseSnapshots(proxmox.writer, { node, vmId, host }, 'which that VM owns').catch((error: unknown) => {
      throw error instanceof Refusal ? new Blocked(withRemedy(error), error.findings) : error;
    });
  const unreachableHosts = config.proxmox.hosts
    .map(({ name }) => name)
    .filter((name) => !site.hosts.some((host) => host.name === name && host.online));
  const { deleted, kept } = scopeOf(resources, (resource) => keepReason(resource, machines, unreachableHosts));
  const scope = { deleted, kept: kept.filter(({ urn }) => splitUrn(urn).type !== GUARD_TYPE) };
  const objects = resources.filter(isUsersObject);
  const ofUser = {
    deleted: objects.filter(({ urn }) => deleted.includes(urn)),
    kept: objects.filter(({ urn }) => !deleted.includes(urn)),
  };
  const dataVms = dataVmsIn(rows, config.cluster.name, ownerIn(state));
  return { state, machines, nodes: runNodes(config, state), unreachableHosts, scope, ofUser, dataVms };
}

/**
 * The machines of a plan as the user must see them: with those whose creation was interrupted, and with those whose CAs
 * were rotated.
 */
export async function shownMachines(
  stack: Stack,
  { state, machines, unreachableHosts }: TeardownPlan,
): Promise<VmOfState[]> {
  const [interruptedVms, rotated] = await Promise.all([
    unreachableHosts.length === 0 ? findInterruptedCreations(stack, state, { teardown: {} }) : [],
    otherCaFindings(stack, state),
  ]);
  const withOtherCas = (machine: VmOfState): VmOfState =>
    machine.hasOtherCas || !rotated.some(({ node = '' }) => state.ofNode(node).some(({ urn }) => urn === machine.urn))
      ? machine
      : { ...machine, hasOtherCas: true, evidence: 'its machine has other CAs than the state' };
  const unlisted = interruptedVms.flatMap(({ urn, ...one }) =>
    urn === undefined || machines.some((machine) => machine.urn === urn) ? [] : [{ urn, ...one }],
  );
  return [
    ...machines.map(withOtherCas),
    ...unlisted.map((one) => describeVmOfState(one, one.verdict.live?.row.node ?? '')),
  ];
}

function refuseForeign(machines: VmOfState[]): void {
  const foreign = machines.filter(({ found }) => found === 'foreign');
  if (foreign.length === 0) return;
  const lines = foreign.map(({ vmId, name, evidence }) => `  VM ${vmId} is not ${name} of this cluster: ${evidence}`);
  throw new Blocked(["Another machine has the id of one of the stack's VMs.", ...lines].join('\n'));
}

/** Keeps the Talos secrets, protected resources, and resources on hosts that do not answer. */
function keepReason(resource: StateEntry, machines: VmOfState[], unreachableHosts: string[]): string | undefined {
  if (resource.type === SECRETS_TYPE && !isUsersEntry(resource)) return 'the Talos secrets';
  if (resource.protect === true) return 'protected';
  const machine = machines.find(({ urn }) => urn === resource.urn || guardOf(urn) === resource.urn);
  if (machine?.found === 'unknown' || machine?.found === 'moved') return machine.evidence;
  // Deleting an image or template on a host that does not answer would fail and stop the whole teardown.
  const { nodeName } = plain(resource.inputs ?? {}) as { nodeName?: unknown };
  const onUnreachableHost = resource.type.startsWith('proxmoxve:') && unreachableHosts.includes(String(nodeName));
  return onUnreachableHost ? `${String(nodeName)} does not answer` : undefined;
}

/**
 * Deletes the resources that `planTeardown` selects. Safe to repeat.
 * @throws UpdateError when a step fails. Run it again to continue.
 */
export async function tearDown(
  stack: Stack,
  config: StackConfig,
  session: RunSession,
  consents: Consents,
): Promise<TeardownPlan> {
  const { log, signal, runId } = session;
  const before = await planTeardown(stack, config);
  if (before.unreachableHosts.length === 0)
    await reconcile({ stack, log, signal, teardown: consents.confirmedDeletions ?? {} });
  await recordDeletedVms(stack, before.machines, log.reconciled);
  const plan = await planTeardown(stack, config);
  if (plan.scope.deleted.length === 0) return plan;
  const vmIds = deletedVms(plan);
  const proxmox = await proxmoxOf(stack, config);
  const wait = { clock: clusterPorts(stack).clock, signal, report: (text: string) => log.progress(text) };
  await waitForLocks(proxmox, vmIds, wait);
  if (hasProxmox(config)) await removeMemberships(proxmox.memberships, vmIds, wait);
  const progress = new ClusterProgress(log, plan.nodes, 'delete VM');
  const onEvent = (event: EngineEvent): void => progress.add(event);
  const what = { targets: plan.scope.deleted, cluster: config.cluster.name, run: { runId } };
  await detachFromDeleted(stack, plan.scope.deleted, log.reconciled);
  await destroy(stack, { ...what, ...consents, onEvent, signal, message: 'prox-ops destroy' }, log.reconciled);
  for (const message of await danglingSettings(proxmox, vmIds))
    log.emit({ type: 'notice', subject: 'Proxmox', message });
  // A VM that owned its data disk has got a holder by now.
  return { ...plan, dataVms: (await planTeardown(stack, config)).dataVms };
}

/** The engine refuses to delete what a resource that stays refers to. */
export async function detachFromDeleted(
  stack: Stack,
  deleted: string[],
  report: (what: string) => void,
): Promise<void> {
  const isDeleted = (urn: string): boolean => deleted.includes(urn);
  const detach = (all: StateEntry[]): StateEntry[] =>
    all.map((entry) =>
      isUsersEntry(entry) && !isDeleted(entry.urn) ? withoutReferences(entry, isDeleted, all) : entry,
    );
  const entries = (await readState(stack)).wholeStack();
  if (detach(entries).some((entry, index) => entry !== entries[index]))
    await changeDependencies(stack, { report }, detach);
}

/** The ids of the VMs and templates that a teardown deletes. */
export function deletedVms({ machines, scope }: TeardownPlan): number[] {
  return machines.filter(({ found, urn }) => found === 'ours' && scope.deleted.includes(urn)).map(({ vmId }) => vmId);
}

/** Removes VMs that no longer exist from the state. The provider would fail to delete them. */
async function recordDeletedVms(stack: Stack, machines: VmOfState[], report: (what: string) => void): Promise<void> {
  const gone = machines.filter(({ found }) => found === 'gone');
  if (gone.length === 0) return;
  await recordDeleted(stack, gone, { report });
  for (const { vmId, name, evidence } of gone) report(`VM ${vmId} (${name}) no longer exists: ${evidence}`);
}

/** All nodes, as the event log shows them for a teardown. */
function runNodes(config: StackConfig, state: StackState): RunNode[] {
  return planCluster(config).nodes.map(({ name, role }) => ({
    name,
    role,
    from: state.releaseOf(name)?.talos,
    to: 'destroyed',
  }));
}

/** @returns why a resource must be kept; undefined: it is deleted. */
type KeepReason = (resource: StateEntry) => string | undefined;

interface Scope {
  /** URNs of the resources to delete. */
  deleted: string[];
  /** Resources to keep, with the reason. Resources that these depend on are not listed. */
  kept: { urn: string; why: string }[];
}

/** Like `selectResources`, for a whole stack. The resources of the user that stay as planned are not listed as kept. */
export function scopeOf(resources: StateEntry[], keepReason: KeepReason): Scope {
  const ofCluster = resources.filter((entry) => !isUsersEntry(entry));
  const users = usersScope(resources, selectResources(ofCluster, keepReason).deleted);
  const { deleted, kept } = selectResources(users.entries, (entry) =>
    users.kept.has(entry.urn) ? 'it is not part of the cluster' : keepReason(entry),
  );
  return { deleted, kept: kept.filter(({ urn }) => !users.kept.has(urn)) };
}

/**
 * Selects the resources to delete. Parents, providers and dependencies of a kept resource are kept too: the engine
 * refuses to delete them.
 */
export function selectResources(resources: StateEntry[], keepReason: KeepReason): Scope {
  const known = new Map(resources.map((resource) => [resource.urn, resource]));
  const reasons = resources.flatMap((resource) => {
    const why = keepReason(resource);
    return why === undefined ? [] : [{ urn: resource.urn, why }];
  });
  const keptUrns = new Set<string>();
  const keep = (urn: string): void => {
    if (keptUrns.has(urn)) return;
    keptUrns.add(urn);
    const resource = known.get(urn);
    if (resource) for (const needed of dependenciesOf(resource)) keep(needed);
  };
  for (const { urn } of reasons) keep(urn);
  return { deleted: resources.map(({ urn }) => urn).filter((urn) => !keptUrns.has(urn)), kept: reasons };
}
