import { fluxCheck } from '../../systems/flux/index.js';
import { podsBeforeCheck } from '../../checks/pods.js';
import type { Kubernetes } from '../../clients/kubernetes.js';
import type { Node } from '../../clients/kubernetesObjects.js';
import { type Baseline, baselineOf } from '../../cluster/baseline.js';
import { type CheckContext, newRound } from '../../cluster/check.js';
import { orUndefined } from '../../runtime/errors.js';
import { workloadOf } from '../../workloads/objects.js';
import { ownersOf } from '../../workloads/operators.js';
import { isWorking, type ServedByNode } from '../../workloads/served.js';
import { isKeptRunning } from '../../workloads/unready.js';

/** On one Node. `start` may run on another machine than `shutdown`, and a shutdown has neither the state nor the lease. */
const ANNOTATION = 'prox-ops.io/before-shutdown';

/** What `start` expects of the cluster. */
export interface ShutdownRecord {
  /** Of the Node that has the record. Each workload that had a Ready pod must have one again. */
  served: ServedByNode;
  boot: string | undefined;
  baseline: Baseline;
}

/** Records what works before a shutdown. @param signal the shutdown has begun, so the pods may be stopping. */
export async function writeShutdownRecord(ctx: CheckContext, signal: AbortSignal): Promise<void> {
  const { kubernetes } = ctx.session;
  const round = newRound(ctx);
  const [nodes, pods, results] = await Promise.all([
    round.view.nodes(),
    round.view.pods(),
    Promise.all([podsBeforeCheck, fluxCheck].map(async (check) => ({ check, result: await check.run(round) }))),
  ]);
  const node = nodes.find(recordOn) ?? nodes[0];
  if (!node || signal.aborted) return;
  const boot = node.status?.nodeInfo?.bootID;
  const found = recordOn(node);
  // A repeated shutdown finds only what the first one has left running.
  const first = found?.boot === boot ? found : undefined;
  const working = pods.filter((pod) => isKeptRunning(pod) && isWorking(pod, ctx.clock.now()));
  const workloads = { ...first?.served.workloads, ...Object.fromEntries(working.map((pod) => [workloadOf(pod), 1])) };
  const owners = { ...first?.served.owners, ...ownersOf(working) };
  const served = { node: node.metadata.name, from: '', workloads, owners, daemons: [], devices: {}, drivers: [] };
  const record: ShutdownRecord = { served, boot, baseline: first?.baseline ?? baselineOf(results) };
  await annotate(kubernetes, served.node, JSON.stringify(record));
}

/** Undefined after a power cut. */
export async function readShutdownRecord(kubernetes: Kubernetes): Promise<ShutdownRecord | undefined> {
  return (await kubernetes.list<Node>('/api/v1/nodes'))?.map(recordOn).find(Boolean);
}

export function removeShutdownRecord(kubernetes: Kubernetes, { served }: ShutdownRecord): Promise<unknown> {
  return annotate(kubernetes, served.node, null);
}

function recordOn({ metadata }: Node): ShutdownRecord | undefined {
  const text = metadata.annotations?.[ANNOTATION];
  return text === undefined ? undefined : orUndefined(() => JSON.parse(text) as ShutdownRecord);
}

function annotate(kubernetes: Kubernetes, node: string, value: string | null): Promise<unknown> {
  return kubernetes.patch(`/api/v1/nodes/${node}`, { metadata: { annotations: { [ANNOTATION]: value } } });
}
