import { existsSync } from 'node:fs';
import { readLeaseRecord, type RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import { isHeld } from '@prox-ops/operations/preflight/rules/cluster/lease';
import { tryRead, type UnreadFact, valueOf } from '@prox-ops/operations/runtime/read';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named, capitalized } from '@prox-ops/operations/runtime/words';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { connectCluster, proxmoxToken, savedEtcd } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { clusterPorts } from '../../engine/access/ports';
import { readState, type StackState } from '../../engine/state/state';
import { SECRETS_TYPE } from '../../engine/state/stateEntries';
import { RecordFile } from '../../features/rebuild/record';
import { namesInProgress } from '../../rollout/common/namesInProgress';
import { stackConfig } from '../../stack/stackFile';
import { type Diagnosed, firstCause } from '@prox-ops/operations/diagnosis/cause';
import { restoredText } from '@prox-ops/operations/diagnosis/quorum';
import { apiTrouble } from '@prox-ops/operations/diagnosis/readFacts';
import { causesOfUpgrade, diagnoseCluster } from '../../plan/drift/compareNow';
import { causeLines } from '../../show/findings';

export type SituationKind = 'not built' | 'destroyed' | 'off' | 'unreachable' | 'host drained' | 'half rolled';

/** Why the cluster is not simply running, and the one command that leads on. */
export interface Situation {
  kind: SituationKind;
  /** A clause that can follow "because". */
  cause: string;
  /** The command, without `prox-ops`, and the words that introduce it. Absent: `causes` have the ways out. */
  next?: [purpose: string, command: string];
  /** Why the cluster is unreachable, or why a run has not finished. */
  causes?: Diagnosed[];
  /** A further sentence. */
  note?: string;
  /** The Kubernetes API answers, so the nodes and the lease can be read. */
  answers?: true;
}

export const AFTER_DESTROY: NonNullable<Situation['next']> = [
  'To build it again, empty unless you add --snapshot FILE',
  'rebuild',
];

/** With a short timeout: after a power cut, someone waits for the answer. */
/** Milliseconds for a request to Proxmox. */
const PATIENCE = 5_000;

/**
 * Recognises the situation of the cluster. A running cluster costs two requests to Kubernetes, and none to Proxmox.
 * @param explains false if the caller diagnoses an unreachable cluster itself.
 * @returns undefined if the cluster runs, also while another run is at work in it.
 * @throws CommandError if the stack file, the state or the credentials cannot be read.
 */
export async function readSituation(stack: ReadableStack, explains = true): Promise<Situation | undefined> {
  const [config, state] = await readStack(stack);
  if (!state.isBuilt()) return withoutCluster(stack, config, state);
  const { apiServers, kubernetes } = await connectCluster(stack, config);
  const { controlPlanes, first } = planCluster(config);
  const trouble = await apiTrouble(
    apiServers,
    controlPlanes.map(({ address }) => address),
  );
  if (trouble === undefined) {
    const lease = await readLeaseRecord(kubernetes, config.rollout.leaseNamespace);
    const { clock, deps } = clusterPorts(stack);
    const isAtWork = isHeld(lease, clock.now(), (holder) => deps.processes.gone(holder));
    if (lease?.host !== undefined) return drainedHost(lease.host, lease);
    const unfinished = isAtWork ? undefined : halfRolled(namesInProgress(lease, state.halfReplacedNodes()));
    if (!unfinished) return undefined;
    const causes = lease?.inProgress.some(({ installBoot }) => installBoot) ? await causesOfUpgrade(stack) : [];
    // Another `roll` would not finish such a node.
    return {
      ...(causes.length > 0 ? { kind: unfinished.kind, cause: unfinished.cause, causes } : unfinished),
      answers: true,
    };
  }
  // The only control plane is off, or has no etcd, until its replacement is finished.
  const isReplaced = savedEtcd(stack, config) !== undefined || state.halfReplacedNodes().includes(first.name);
  if (controlPlanes.length === 1 && isReplaced && trouble.status === undefined) return halfRolled([first.name]);
  return withoutApi(stack, config, trouble, explains);
}

/** `readSituation` from the state alone, without a request to the cluster or to Proxmox. */
export async function recordedSituation(stack: ReadableStack): Promise<Situation | undefined> {
  const [config, state] = await readStack(stack);
  return state.isBuilt() ? halfRolled(state.halfReplacedNodes()) : withoutCluster(stack, config, state);
}

/** @param running the command that runs. It is not advised to itself. */
export function situationText(situation: Situation, running?: string): string {
  const { cause, next, note } = situation;
  const isRunning = next !== undefined && next[1] === running;
  const sentences = [`${capitalized(cause)}.`, note, !isRunning && nextText(situation)];
  return sentences.filter(Boolean).join(' ');
}

export function nextText({ next, causes = [] }: Pick<Situation, 'next' | 'causes'>): string {
  return next ? `${next[0]}: ${proxOps(next[1])}` : causeLines(causes).join('\n');
}

/** In a power cut, the key of sops may be out of reach. */
function readStack(stack: ReadableStack): Promise<[StackConfig, StackState]> {
  return Promise.all([stackConfig(stack, { runsSops: false }), readState(stack)]);
}

function withoutCluster(stack: ReadableStack, { cluster, nodes }: StackConfig, state: StackState): Situation {
  const subject = `the cluster ${cluster.name}`;
  const hasSecrets = state.resources().some(({ type }) => type === SECRETS_TYPE);
  const hasVms = Object.entries(nodes).some(([name, { metal }]) => !metal && state.hasVm(name));
  const record = new RecordFile(stack.workspace.workDir, stack.name);
  // Before a rebuild has begun, all VMs are left over from the teardown.
  if (hasSecrets && existsSync(record.path) && !(hasVms && record.peek()?.begun === false))
    return { kind: 'destroyed', cause: `${subject} is not rebuilt yet`, next: ['To rebuild it', 'rebuild'] };
  // A teardown leaves the credentials in the outputs. A first build has none before the bootstrap.
  if (hasSecrets && state.hasCredentials() && !state.isBootstrapped())
    return hasVms
      ? { kind: 'destroyed', cause: `${subject} is partly destroyed`, next: ['To delete the rest', 'destroy'] }
      : { kind: 'destroyed', cause: `${subject} is destroyed`, next: AFTER_DESTROY };
  return hasVms
    ? { kind: 'not built', cause: `${subject} is only partly built`, next: ['To finish it', 'up'] }
    : { kind: 'not built', cause: `${subject} is not built yet`, next: ['To build it', 'up'] };
}

function drainedHost(host: string, { inProgress }: RolloutLease): Situation {
  const isComplete = inProgress.every(({ step }) => step === 'shutdown');
  const nodes = inProgress.map(({ node }) => node);
  return {
    kind: 'host drained',
    cause: `the host ${host} is ${isComplete ? 'drained' : 'partly drained'}, with ${named(nodes)} out of service`,
    next: ['When the work on that host is done', `host resume ${host}`],
    answers: true,
  };
}

function halfRolled(nodes: string[]): Situation | undefined {
  if (nodes.length === 0) return undefined;
  const cause = `an earlier run has not finished ${named(nodes)}, which may be out of service`;
  return { kind: 'half rolled', cause, next: ['To finish its work', 'roll'] };
}

async function withoutApi(
  stack: ReadableStack,
  config: StackConfig,
  trouble: UnreadFact,
  explains: boolean,
): Promise<Situation> {
  const subject = `the cluster ${config.cluster.name}`;
  const cause = `${subject} ${trouble.status === undefined ? 'does not answer' : 'refuses the credentials'}`;
  const client = clusterPorts(stack).proxmox(config.proxmox.endpoint, await proxmoxToken(stack), PATIENCE);
  const proxmox = await tryRead(() => client.site());
  const { controlPlanes } = planCluster(config);
  const mayBeOff = controlPlanes.every(({ vmId }) =>
    valueOf(proxmox)?.guests.some((one) => one.vmid === vmId && !one.running),
  );
  if (!explains && !mayBeOff) return { kind: 'unreachable', cause };
  const { causes, facts } = await diagnoseCluster(stack, 'causes', { kubernetes: trouble, proxmox });
  return controlPlanes.every(({ name }) => firstCause(causes, name)?.cause.kind === 'vm stopped')
    ? { kind: 'off', cause: `${subject} is off`, note: restoredText(facts), next: ['To start it', 'start'] }
    : { kind: 'unreachable', cause, causes };
}
