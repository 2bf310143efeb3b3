import { readEtcdState } from '@prox-ops/operations/clients/etcdState';
import type { TalosCli } from '@prox-ops/operations/clients/talos';
import { withDataDisk } from '@prox-ops/operations/dataDisk/custody';
import { LOST_STATE } from '@prox-ops/operations/runtime/findings/runbooks';
import type { EngineEvent, Stack } from '@pulumi/pulumi/automation';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { type ClusterPlan, planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { clusterAccess } from '../../engine/access/access';
import { ClusterProgress } from '../../rollout/node/clusterProgress';
import { Blocked, CommandError, ExitCode } from '../../run/exit';
import { preview, update } from '../../engine/pulumi/engine';
import type { RunNode } from '../../run/runLog';
import { forgetOutputs } from '../../engine/access/stackSecrets';
import { type RunSession, stage } from '../../run/session';
import { HEALTH_GATE_TYPE, readState, type StackState } from '../../engine/state/state';
import { fingerprint } from '../secrets/bundle';
import { checkIdentity } from './identity';
import type { OldAccess, RebuildRecord } from './record';
import { recordInstalledAddOns } from '../../engine/repairs/installedAddOns';
import { recordBootstrap } from '../../engine/repairs/repairs';
import { credentialsIn } from '../../engine/repairs/unfinishedBuild';
import { recoverCluster } from './recovery';
import { describeSnapshot } from './snapshot';
import { awaitWorkloads, reportStorage } from './workloads';
import { permissionsUpTo } from '../../plan/permissions';
import { requireProgram } from '../../rollout/guards/otherProgram';
import { talosOf, proxmoxOf } from '../../engine/access/clients';
import { clusterPorts } from '../../engine/access/ports';
import { StackView } from '../../engine/view';
import { isConfigured } from '../firstBuild/survey';
import type { RebuildOptions } from './options';

/** Nodes that are missing or incomplete in the state. */
export function missingNodes(state: StackState, plan: ClusterPlan): RunNode[] {
  const isComplete = (node: string) =>
    state.ofNode(node).some(({ type, urn }) => type === HEALTH_GATE_TYPE && state.exists(urn));
  return plan.nodes
    .filter(({ name }) => !isComplete(name) || !state.hasVm(name))
    .map(({ name, role, release }) => ({ name, role, to: release.talos }));
}

/** The credentials of the destroyed cluster. A teardown leaves them in the outputs of the stack. */
function oldAccess(state: StackState): OldAccess {
  const outputs = state.outputs();
  const text = (name: string): string | undefined => {
    const value: unknown = outputs[name];
    return typeof value === 'string' ? value : undefined;
  };
  return { kubeconfig: text('kubeconfig'), talosconfig: text('talosconfig') };
}

/**
 * Refuses to build a second cluster next to one that an unfinished teardown left running: both would have the same
 * name, CAs and addresses.
 * @throws CommandError that names the machines with an etcd member.
 */
async function refuseOldMembers(
  { stack, config }: RebuildOptions,
  state: StackState,
  talosconfig: string | undefined,
): Promise<void> {
  if (talosconfig === undefined || state.isBootstrapped()) return;
  const plan = planCluster(config);
  const talos = clusterPorts(stack).talos(talosconfig);
  const answers = await Promise.all(plan.controlPlanes.map(({ address }) => runsEtcd(talos, address)));
  const running = plan.controlPlanes.filter((_, index) => answers[index]).map(({ name }) => name);
  if (running.length === 0) return;
  throw new Blocked(
    `etcd of this cluster still runs on ${running.join(', ')}. If the cluster is in use and only its ` +
      `state was lost: ${LOST_STATE}. If a destroy was interrupted: ${proxOps('destroy')}`,
  );
}

/** An etcd without quorum lists no members, so Talos is asked about its state, too. */
async function runsEtcd(talos: TalosCli, address: string): Promise<boolean> {
  const isRunning = async (): Promise<boolean> => (await readEtcdState(talos, address)).phase === 'running';
  return talos
    .etcdMembers(address)
    .then(() => true, isRunning)
    .catch(() => false);
}

/** Builds the missing nodes with the existing secrets. Resumes an interrupted run. Call `reconcile` first. */
export async function rebuild(options: RebuildOptions, session: RunSession): Promise<ExitCode> {
  const { stack, config, record } = options;
  const { log, runId, holder, signal } = session;
  const plan = planCluster(config);
  const state = await readState(stack, ExitCode.blocked);
  const nodes = missingNodes(state, plan);
  const saved = await saveRecord(options, state, nodes);
  log.emit({ type: 'run.started', runId, command: 'rebuild', stack: stack.name, holder, nodes });
  if (options.snapshot) log.progress(`restoring etcd from ${describeSnapshot(options.snapshot)}`);
  try {
    await build(options, state, nodes, saved.kept, session);
    const ok = await checkRebuilt(options, saved, session);
    // The old credentials are no longer needed. The event log has the checks that failed.
    record.remove();
    return ok ? ExitCode.ok : ExitCode.outOfService;
  } catch (error) {
    if (!signal.aborted) throw error;
    throw new CommandError(`Stopped. To continue, run this again: ${proxOps('rebuild')}`, ExitCode.interrupted);
  }
}

/** Saves the old credentials before the first update overwrites them, and what is needed to resume this run. */
async function saveRecord(options: RebuildOptions, state: StackState, nodes: RunNode[]): Promise<RebuildRecord> {
  const { stack, config, held, record, snapshot } = options;
  const caFingerprint = fingerprint(held.bundle);
  const known = record.read(caFingerprint);
  const { kubeconfig, talosconfig } = known?.talosconfig === undefined ? oldAccess(state) : known;
  // etcd may already run from an interrupted rebuild, before the state has its bootstrap.
  const resumes = known?.begun === true;
  if (!resumes) await refuseOldMembers(options, state, talosconfig ?? credentialsIn(state).talosconfig);
  const made = known?.made ?? [];
  const added = nodes.map(({ name }) => name).filter((name) => !made.includes(name));
  const saved: RebuildRecord = {
    v: 1,
    authority: caFingerprint,
    begun: true,
    since: resumes ? known.since : Date.now(),
    made: [...made, ...added],
    kept: [...(known?.kept ?? []), ...(await keptDataDisks(stack, config, added))],
    kubeconfig,
    talosconfig,
    ...(snapshot && { snapshot: { file: snapshot.file, sha256: snapshot.contents.sha256 } }),
  };
  record.write(saved);
  return saved;
}

/** Those of the nodes whose data disks exist. Ask before their VMs are created: a new disk looks the same. */
async function keptDataDisks(stack: Stack, config: StackConfig, nodes: string[]): Promise<string[]> {
  const { writer: api } = await proxmoxOf(stack, config);
  const users = planCluster(config)
    .nodes.filter(({ name, hardware }) => nodes.includes(name) && hardware.dataDisk !== undefined)
    .map(({ name: node, vmId, host, dataDisks }) => ({
      cluster: config.cluster.name,
      node,
      vmId,
      host,
      slots: dataDisks.map(({ slot }) => slot),
    }));
  const ownDisks = nodes.filter((name) => config.nodes[name]?.metal?.dataDisks.length);
  return [...(await withDataDisk(api, users)), ...ownDisks];
}

async function build(
  options: RebuildOptions,
  state: StackState,
  nodes: RunNode[],
  kept: string[],
  session: RunSession,
): Promise<void> {
  const { stack, config, policyPacks, snapshot, consents } = options;
  const { log, signal } = session;
  const progress = new ClusterProgress(log, nodes, 'health', kept);
  const onEvent = (event: EngineEvent): void => progress.add(event);
  const missing = nodes.map(({ name }) => name);
  // A correction of the stack file may replace a node that an interrupted rebuild has only begun.
  const permissions = {
    ...permissionsUpTo(Object.keys(config.nodes), 'configure'),
    ...permissionsUpTo(missing, 'delete'),
  };
  requireProgram(stack, options.programDigest, 'its first update', 'rebuild');
  if (snapshot && nodes.length > 0)
    await recoverCluster({ ...options, state, snapshot: snapshot.file, permissions, onEvent }, session);
  else await adoptBootstrap(options, state, log.reconciled);
  if (!snapshot) await previewCharts(options, session);
  requireProgram(stack, options.programDigest, 'its last update', 'rebuild');
  const what = {
    ...consents,
    run: { runId: session.runId },
    permissions,
    onEvent,
    signal,
    message: 'prox-ops rebuild',
    policyPacks,
  };
  await stage(log, 'cluster', () => update(stack, what, log.reconciled));
  await recordInstalledAddOns(new StackView(stack), log.reconciled);
}

/** A preview loads the charts that an empty etcd gets. So a missing one stops the rebuild before its first VM. */
async function previewCharts({ stack, config }: RebuildOptions, session: RunSession): Promise<void> {
  const { cilium, gitops, bootstrap } = planCluster(config).addons;
  if (!(cilium || gitops || bootstrap) || (await readState(stack)).isBootstrapped()) return;
  await preview(stack, { run: { runId: session.runId, preview: { planOnly: true } }, signal: session.signal });
}

/**
 * If a run was killed right after it bootstrapped etcd, the state has no bootstrap, and the provider would try again
 * and fail. This adds the bootstrap to the state.
 */
async function adoptBootstrap(
  { stack, config }: RebuildOptions,
  state: StackState,
  report: (what: string) => void,
): Promise<void> {
  const { first } = planCluster(config);
  if (state.isBootstrapped() || !isConfigured(first.name, state)) return;
  if (!(await runsEtcd(await talosOf(stack), first.address))) return;
  report(`a killed run already bootstrapped etcd on ${first.name}: added to the state`);
  await recordBootstrap(stack, first, { report });
}

/** Checks the identity, health and volumes of the rebuilt cluster. Runs all checks, also after a failure. */
async function checkRebuilt(options: RebuildOptions, saved: RebuildRecord, session: RunSession): Promise<boolean> {
  const { stack, config } = options;
  const { log } = session;
  forgetOutputs(stack);
  const access = await clusterAccess(stack, config);
  const ports = clusterPorts(stack);
  const sameIdentity = await stage(log, 'identity', () => checkIdentity(options, access, saved, session));
  const healthy = await stage(log, 'workloads', () => awaitWorkloads(ports, access, config, session));
  const volumesComplete = await reportStorage(ports, access, config, saved, session);
  return sameIdentity && healthy && volumesComplete;
}
