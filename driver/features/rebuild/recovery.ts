import { KubernetesError, KubernetesUnreachable } from '@prox-ops/operations/clients/kubernetes';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { endRestoredRollout, type Leftovers } from '@prox-ops/operations/etcd/afterSnapshotRestore';
import { recoverEtcd } from '@prox-ops/operations/etcd/recoverEtcd';
import { Refusal } from '@prox-ops/operations/runtime/findings/refusal';
import { stepSettings } from '@prox-ops/operations/runtime/contract/settings';
import { type PollResult, notResponding, until, WaitTimeout } from '@prox-ops/operations/runtime/time/waiting';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { ended, withNext } from '@prox-ops/operations/runtime/words';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { planCluster, targetOf } from '../../../config/plan';
import { type Permissions, preview, update } from '../../engine/pulumi/engine';
import { NODE_READY_TYPE, type StackState } from '../../engine/state/state';
import { recordBootstrap } from '../../engine/repairs/repairs';
import { Blocked, CommandError, ExitCode, failAs } from '../../run/exit';
import { CLUSTER_TARGETS } from '../../run/urn';
import { type RunSession, stage } from '../../run/session';
import { talosOf } from '../../engine/access/clients';
import { clusterPorts } from '../../engine/access/ports';
import type { RebuildOptions } from './options';

interface RecoveryOptions extends Omit<RebuildOptions, 'snapshot'> {
  /** As it is now. */
  state: StackState;
  /** Path of the snapshot. */
  snapshot: string;
  permissions: Permissions;
  onEvent: (event: EngineEvent) => void;
}

const retry = (): string => `To continue, run the same command again: ${proxOps('rebuild')}`;

/**
 * Builds the machines, restores etcd from a snapshot on the first control plane, adds the bootstrap to the state, and
 * cleans up operations that were in progress when the snapshot was taken. Safe to repeat.
 * @throws CommandError if etcd does not start from the snapshot. It never bootstraps an empty etcd instead.
 */
export async function recoverCluster(options: RecoveryOptions, session: RunSession): Promise<void> {
  const { stack } = options;
  const { log } = session;
  if (!options.state.isBootstrapped()) {
    await stage(log, 'machines', () => buildMachines(options, session));
    await stage(log, 'etcd from the snapshot', () => restoreEtcd(options, session));
    await recordBootstrap(stack, planCluster(options.config).first, { report: log.reconciled });
  }
  await stage(log, 'clean-up of restored objects', () => cleanUpRestored(options, session));
}

/**
 * Builds everything below Kubernetes. Policies check the whole cluster first: a partial one would violate some of them.
 */
async function buildMachines(options: RecoveryOptions, session: RunSession): Promise<void> {
  const { stack, state, policyPacks, permissions, consents, onEvent } = options;
  const { signal } = session;
  // This update would delete existing nodes, because it leaves them out.
  if (state.resources().some(({ type }) => type === NODE_READY_TYPE))
    throw new Blocked(
      withNext(
        'The stack still has nodes of a cluster, so etcd cannot be restored from a snapshot.',
        proxOps('destroy'),
        ' ',
      ),
    );
  // If an earlier run has already restored etcd, the lease of the rollout in the snapshot must not stop this.
  await preview(stack, {
    run: { runId: session.runId, preview: { planOnly: true }, scope: { restoresEtcd: true } },
    policyPacks,
    signal,
  });
  const run = { runId: session.runId, scope: { beforeKubernetes: true } };
  // The user's own resources may need Kubernetes.
  await update(
    stack,
    { ...consents, targets: CLUSTER_TARGETS, run, permissions, onEvent, signal, message: 'prox-ops rebuild: machines' },
    session.log.reconciled,
  );
}

async function restoreEtcd({ stack, config, snapshot }: RecoveryOptions, { log, signal }: RunSession): Promise<void> {
  const node = targetOf(planCluster(config).first);
  const talos = await talosOf(stack);
  const { clock } = clusterPorts(stack);
  const { etcdTimeout, nodeReadyTimeout } = stepSettings(config);
  try {
    const timeout = Math.max(etcdTimeout, nodeReadyTimeout);
    await recoverEtcd({ ...node, talos, snapshot, timeout, clock, signal, report: log.progress });
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    const message = `${error.message} No empty etcd was bootstrapped.`;
    throw new CommandError(
      error.advice === undefined ? `${message} ${retry()}` : withNext(message, error.advice, ' '),
      ExitCode.outOfService,
      error.findings,
    );
  }
}

/**
 * Waits for the API server. Reads the kubeconfig from the machine: one from the environment may be of another cluster.
 */
async function cleanUpRestored({ stack, config }: RecoveryOptions, { log, signal }: RunSession): Promise<void> {
  const { leaseNamespace, nodeReadyTimeout } = stepSettings(config);
  const { nodes, first } = planCluster(config);
  const talos = await talosOf(stack);
  const { clock, kubernetes: clientFor } = clusterPorts(stack);
  const expected = { nodes: nodes.map(({ name }) => name), leaseNamespace };
  const look = async (): Promise<PollResult<Leftovers>> => {
    try {
      const kubernetes = clientFor(await talos.kubeconfig(first.address), 0);
      return { done: await endRestoredRollout(kubernetes, expected) };
    } catch (error) {
      if ([KubernetesError, KubernetesUnreachable, TalosError].some((kind) => error instanceof kind))
        return notResponding('the Kubernetes API', error);
      throw error;
    }
  };
  const onWaiting = (): void => log.progress('waiting for the Kubernetes API');
  const waiting = { clock, signal, timeout: nodeReadyTimeout * 1000, every: 2_000, look, onWaiting };
  const noStart = (why: string): string => `Kubernetes does not start on the restored etcd: ${ended(why)} ${retry()}`;
  const { cleaned, toDecide } = await until(waiting).catch(failAs([WaitTimeout], ExitCode.outOfService, noStart));
  cleaned.forEach(log.reconciled);
  for (const message of toDecide) log.emit({ type: 'notice', subject: 'snapshot', message });
}
