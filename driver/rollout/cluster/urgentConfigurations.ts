import { holds } from '@prox-ops/operations/clients/kubernetesObjects';
import type { ClusterSnapshot } from '@prox-ops/operations/preflight/snapshot';
import { valueOf } from '@prox-ops/operations/runtime/read';
import { nodesIn } from '@prox-ops/operations/storage/apis';
import { OUTSIDE_KINDS } from '@prox-ops/operations/runtime/findings/causeKinds';
import { until } from '@prox-ops/operations/runtime/time/waiting';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { withNext } from '@prox-ops/operations/runtime/words';
import type { ResourceChange } from '../../engine/pulumi/changes';
import { UpdateError } from '../../engine/pulumi/engine';
import { CONFIGURATION_TYPE } from '../../engine/state/state';
import { clusterPorts, isActive } from '../../engine/access/ports';
import { diagnoseCluster } from '../../plan/drift/compare';
import type { Plan } from '../../plan/rollPlan';
import type { RolloutContext } from '../../plan/rolloutContext';
import { leaseIn } from '../common/lease';
import type { Request } from '../common/request';
import { type Run, type Session, withPermissions } from '../common/run';
import { applyUpdate } from '../common/update';
import { permissionsUpTo } from '../../plan/permissions';
import { StackView } from '../../engine/view';

/**
 * Finds and logs new machine configurations of nodes that are not healthy or in progress. They may fix what blocks other
 * nodes, or what a node in progress waits for. All others are applied last, so that a mistake reaches one node first.
 */
export function urgentConfigurations(
  { remaining }: Pick<Plan, 'remaining'>,
  context: Pick<RolloutContext, 'snapshot' | 'causes'>,
  { stack, log }: Pick<Session, 'stack' | 'log'>,
  { nodes }: Pick<Request, 'nodes'>,
): ResourceChange[] {
  const { snapshot } = context;
  const lease = leaseIn(context);
  if ('unbuilt' in snapshot || isActive(stack, lease)) return [];
  const needy = [
    ...(lease?.inProgress ?? []).map(({ node }) => node),
    ...unhealthyNodes(snapshot),
    ...waitingNodes(context.causes),
  ];
  const isUrgent = (name: string): boolean => (nodes?.includes(name) ?? true) && needy.includes(name);
  const urgent = remaining.filter(
    ({ type, node }) => type === CONFIGURATION_TYPE && node !== undefined && isUrgent(node),
  );
  if (urgent.length > 0)
    log.progress(
      'the new machine configuration is applied first, because it may cure a node that is not healthy or not finished',
      namesOf(urgent),
    );
  return urgent;
}

/** Those whose machines wait for something outside. Only Talos shows them, so they are known without the Kubernetes API. */
export function waitingNodes(causes: RolloutContext['causes'] = []): string[] {
  return causes.flatMap(({ cause: { kind, node = [] } }) => (OUTSIDE_KINDS.some((one) => one === kind) ? node : []));
}

function unhealthyNodes({ kubernetes, storageApis, apiServers = [] }: ClusterSnapshot): string[] {
  const nodes = valueOf(kubernetes)?.nodes ?? [];
  return [
    ...nodes.filter((node) => !holds(node, 'Ready')).map(({ metadata }) => metadata.name),
    ...apiServers.flatMap(({ node = [] }) => node),
    ...nodesIn(storageApis, 'unconnectedNodes'),
  ];
}

/**
 * A node that cannot be configured does not stop the rollout: a step that needs it fails later, with a better message.
 * @returns whether all were applied.
 */
export async function configureFirst(run: Run, urgent: ResourceChange[]): Promise<boolean> {
  if (urgent.length === 0) return false;
  const { log, signal } = run;
  const message = `prox-ops roll: configure ${namesOf(urgent)}`;
  const onlyNodes = urgent.flatMap(({ node = [] }) => node);
  const confirmed = withPermissions(run, permissionsUpTo(onlyNodes, 'configure'));
  try {
    await applyUpdate(confirmed, {
      targets: urgent.map(({ urn }) => urn),
      run: { scope: { onlyNodes } },
      message,
      signal,
    });
    log.noteChange();
    return true;
  } catch (error) {
    if (!(error instanceof UpdateError)) throw error;
    log.progress(error.message, namesOf(urgent));
    return false;
  }
}

/** @returns why the rollout is blocked, and what to do next. Undefined if machines that waited work now: then plan again. */
export async function configureBlocked(
  run: Run,
  context: Pick<RolloutContext, 'config' | 'causes'>,
  urgent: ResourceChange[],
  blocked: string,
): Promise<string | undefined> {
  if (!(await configureFirst(run, urgent))) return blocked;
  const waiting = waitingNodes(context.causes).filter((name) => urgent.some(({ node }) => node === name));
  if (waiting.length > 0 && (await comeUp(run, waiting, context.config.rollout.nodeReadyTimeout))) return undefined;
  return withNext(
    `${blocked}\nSince then, ${namesOf(urgent)} got a new machine configuration, which may fix this.`,
    proxOps('roll'),
    ' ',
  );
}

/** Whether these nodes and the Kubernetes API work within that many seconds. */
export function comeUp({ stack, log, signal }: Session, names: string[], seconds: number): Promise<boolean> {
  return until({
    clock: clusterPorts(stack).clock,
    signal,
    timeout: seconds * 1000,
    every: 10_000,
    look: async () => {
      const { facts, causes } = await diagnoseCluster(new StackView(stack));
      const down = causes.find(({ cause }) => cause.isDown && names.includes(cause.node ?? ''));
      if (down) return { waiting: `waiting for ${down.node} to finish its boot` };
      return 'value' in facts.kubernetes ? { done: true } : { waiting: 'waiting for the Kubernetes API' };
    },
    onWaiting: (text) => log.progress(text),
    onTimeout: () => false,
  });
}

function namesOf(changes: ResourceChange[]): string {
  return changes.map(({ node }) => node).join(', ');
}
