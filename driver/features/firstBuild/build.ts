import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { type NodePlan, planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { destroy, UpdateError, type UpdateOptions, waitForStackLock } from '../../engine/pulumi/engine';
import { endUpdates } from '../../engine/pulumi/engineCommand';
import { clusterPorts } from '../../engine/access/ports';
import { forgetBootstrap, loosenDependencies, recordBootstrap } from '../../engine/repairs/repairs';
import { readState } from '../../engine/state/state';
import { targetedUpdate } from '../../engine/pulumi/targets';
import { isOnlyDeleted } from '../../plan/rollPlan';
import type { Run, Session } from '../../rollout/common/run';
import { contextOf } from '../../rollout/common/update';
import { nodeLog } from '../../rollout/node/procedureRun';
import { CommandError, ExitCode } from '../../run/exit';
import { BuildWatch } from './buildWatch';
import { type FirstBuildClients, firstBuildClients, type JoinProgress, readJoinProgress } from './machines';
import type { PlannedBuild } from './planBuild';
import { hasUnrecordedEtcd, isConfigured } from './survey';
import { losesBegunVm } from '@prox-ops/operations/runtime/contract/nodeChange';

/** Updates the whole stack. */
type Update = (options: Pick<UpdateOptions, 'replace' | 'run' | 'onEvent'>) => Promise<void>;

/** Runs the update of `up`, with what new nodes need before and during it. */
export async function build(run: Run, config: StackConfig, planned: PlannedBuild, update: Update): Promise<void> {
  const { stack, log } = run;
  const { plan, first } = planned;
  const added = plan.nodes.filter(({ action }) => action === 'add');
  if (added.length === 0) return update({});
  for (const { name } of added.filter(losesBegunVm))
    log.notice(name, 'Its half-built VM will be deleted, and the node gets a new one.');
  if (first?.etcd === 'empty') await clearForBootstrap(run, config, planned);
  if (first?.etcd === 'runs') await recordRunningEtcd(run, config);
  const state = await readState(stack);
  const blank = added.filter((node) => losesBegunVm(node) || !(node.metal || isConfigured(node.name, state)));
  const replace = added.flatMap(({ forced }) => forced ?? []);
  const options = {
    ...(replace.length > 0 && { replace }),
    ...(first?.etcd === 'empty' && { run: { scope: { beforeBootstrap: blank.map(({ name }) => name) } } }),
  };
  await watched(run, config, planned, async (onEvent) => {
    try {
      await update({ ...options, onEvent });
    } catch (error) {
      if (!(error instanceof UpdateError) || run.signal.aborted) throw error;
      // A machine may have accepted the bootstrap of an earlier run, and have started etcd since the plan.
      const controlPlanes = planCluster(config).controlPlanes.map(({ name }) => name);
      const kept = controlPlanes.filter((name) => !blank.some((one) => one.name === name));
      if (!(await hasUnrecordedEtcd(stack, config, await readState(stack), kept))) throw error;
      await recordRunningEtcd(run, config);
      await update({ onEvent });
    }
  });
}

async function recordRunningEtcd({ stack, log }: Session, config: StackConfig): Promise<void> {
  const [state, { first }] = [await readState(stack), planCluster(config)];
  if (state.isBootstrapped() || !isConfigured(first.name, state)) return;
  await recordBootstrap(stack, first, { report: log.reconciled });
  log.reconciled('an earlier run has bootstrapped etcd: recorded in the state');
}

/** The engine deletes removed nodes last. By then they would have joined etcd, and taken memory from the others. */
async function clearForBootstrap(run: Run, { cluster }: StackConfig, { plan }: PlannedBuild): Promise<void> {
  const { stack, log, signal, consents } = run;
  if ((await readState(stack)).isBootstrapped()) {
    await forgetBootstrap(stack, { report: log.reconciled });
    log.reconciled('etcd will be bootstrapped again, because no control plane that stays has its data');
  }
  const removed = plan.nodes.filter(({ action, metal }) => action === 'remove' && !metal);
  if (removed.length === 0) return;
  for (const { name } of removed)
    log.notice(name, 'Its half-built VM will be deleted, because the stack file no longer has this node.');
  const { targets, loosened } = targetedUpdate((await readState(stack)).wholeStack(), {
    targets: removed.flatMap(({ urns }) => urns),
    deleted: plan.changes.filter(isOnlyDeleted).map(({ urn }) => urn),
    mayLackOthers: false,
  });
  if (loosened.size > 0) await loosenDependencies(stack, loosened, { report: log.reconciled });
  await destroy(stack, { targets, cluster: cluster.name, run: contextOf(run), signal, ...consents }, log.reconciled);
  log.noteChange();
}

async function watched(
  { stack, log, signal }: Session,
  config: StackConfig,
  { plan, changes, first }: PlannedBuild,
  update: (onEvent: (event: EngineEvent) => void) => Promise<void>,
): Promise<void> {
  const { nodes, endpoint } = planCluster(config);
  let machines: FirstBuildClients | undefined;
  const ask = async (node: NodePlan): Promise<JoinProgress> =>
    readJoinProgress({
      ...(machines ??= await firstBuildClients(stack, config, await readState(stack))),
      node,
      cluster: config.cluster,
      endpoint,
    });
  const added = nodes.filter((node) => plan.nodes.some(({ name, action }) => name === node.name && action === 'add'));
  const shown = added.map(({ name, release }) => ({ name, to: release.talos }));
  const procedure = nodeLog(log, shown, 'added', [changes.length, changes.length + added.length]);
  const watch = new BuildWatch(added, first === undefined, {
    log,
    procedure,
    clock: clusterPorts(stack).clock,
    diagnose: ask,
  });
  const over = new AbortController();
  // After Ctrl-C, the engine would wait for each step's timeout.
  const endIfStopped = (): void => {
    if (signal.aborted && watch.onlyWaits) endUpdates();
  };
  signal.addEventListener('abort', endIfStopped, { signal: over.signal });
  watch.start(over.signal);
  try {
    signal.throwIfAborted();
    await update((event) => {
      watch.add(event);
      endIfStopped();
    });
    watch.end(true);
  } catch (error) {
    watch.end(false);
    if (signal.aborted) {
      // A run in another container could not prove that the engine with this lock is gone.
      await waitForStackLock(stack, () => undefined);
      const next = `The build was stopped. To continue, also after a correction: ${proxOps('up')}`;
      throw new CommandError([...watch.lastWords(), next].join('\n'), ExitCode.interrupted);
    }
    const next = `The build is not finished. Correct the cause, then continue it: ${proxOps('up')}`;
    if (error instanceof UpdateError) error.message = [error.message, ...watch.lastWords(), next].join('\n');
    throw error;
  } finally {
    over.abort();
  }
}
