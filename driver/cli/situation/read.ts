import { existsSync } from 'node:fs';
import { readLeaseRecord, type RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import { tryRead, type UnreadFact, valueOf } from '@prox-ops/operations/runtime/read';
import type { FindingWith, WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { command, commandAfter } from '@prox-ops/operations/runtime/findings/ways';
import { named, capitalized } from '@prox-ops/operations/runtime/words';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { proxmoxToken, savedEtcd } from '../../engine/access/access';
import type { ReadableStack } from '../../engine/state/directRead';
import { clusterPorts, isActive } from '../../engine/access/ports';
import type { StackState } from '../../engine/state/state';
import { SECRETS_TYPE } from '../../engine/state/stateEntries';
import { RecordFile } from '../../features/rebuild/record';
import { namesInProgress } from '../../rollout/common/namesInProgress';
import { type Diagnosed, firstCause } from '@prox-ops/operations/diagnosis/cause';
import type { DiagnosisFacts } from '@prox-ops/operations/diagnosis/facts';
import { restoredText } from '@prox-ops/operations/diagnosis/quorum';
import { causesOfUnfinished } from '../../plan/drift/compareNow';
import { causeLines } from '../../show/findings';
import type { StackView } from '../../engine/view';
import { diagnoseCluster } from '../../plan/drift/compare';

export type SituationKind = 'not built' | 'destroyed' | 'off' | 'unreachable' | 'host drained' | 'half rolled';

/** The finding that says why the cluster is not simply running. Its `found` is a clause that can follow "because". */
export type SituationFinding = FindingWith<'found'> & {
  kind: SituationKind;
  /** Why the cluster is unreachable, or why a run has not finished. Then they have the ways out. */
  causes?: Diagnosed[];
  /** What the diagnosis of an unreachable cluster has read. */
  facts?: DiagnosisFacts;
  /** The Kubernetes API answers, so the nodes and the lease can be read. */
  answers?: true;
};

export function situation(kind: SituationKind, clause: string, next?: WayOut): SituationFinding {
  const message = `${capitalized(clause)}.`;
  return {
    kind,
    severity: 'blocker',
    topic: 'reachability',
    object: 'the cluster',
    found: clause,
    message,
    ...(next && { next }),
  };
}

export function wayAfterDestroy(): WayOut {
  return command('build it again, empty unless you add --snapshot FILE', 'rebuild');
}

/** In a power cut, the key of sops may be out of reach. */
const WITHOUT_SOPS = { runsSops: false };
/** Milliseconds for a request to Proxmox. They are few, because after a power cut someone waits for the answer. */
const PATIENCE = 5_000;

/**
 * Recognises the situation of the cluster. A running cluster costs two requests to Kubernetes, and none to Proxmox.
 * @param explains false if the caller diagnoses an unreachable cluster itself.
 * @returns undefined if the cluster runs, also while another run is at work in it.
 * @throws CommandError if the stack file, the state or the credentials cannot be read.
 */
export async function readSituation(view: StackView, explains = true): Promise<SituationFinding | undefined> {
  const { stack } = view;
  const { config, state } = await view.configAndState(WITHOUT_SOPS);
  if (!state.isBuilt()) return withoutCluster(stack, config, state);
  const cluster = await view.cluster();
  const { controlPlanes, first } = planCluster(config);
  const trouble = await cluster.apiTrouble(controlPlanes.map(({ address }) => address));
  if (trouble === undefined) {
    const lease = await cluster.once(readLeaseRecord, cluster.session.kubernetes, config.rollout.leaseNamespace);
    const isAtWork = isActive(stack, lease);
    if (lease?.host !== undefined) return drainedHost(lease.host, lease);
    const unfinished = isAtWork ? undefined : halfRolled(namesInProgress(lease, state.halfReplacedNodes()));
    if (!unfinished) return undefined;
    const causes = lease?.inProgress.some(({ installBoot }) => installBoot) ? await causesOfUnfinished(stack) : [];
    // Another `roll` would not finish such a node.
    return {
      ...(causes.length > 0 ? { ...situation('half rolled', unfinished.found), causes } : unfinished),
      answers: true,
    };
  }
  // The only control plane is off, or has no etcd, until its replacement is finished.
  const isReplaced = savedEtcd(stack, config) !== undefined || state.halfReplacedNodes().includes(first.name);
  if (controlPlanes.length === 1 && isReplaced && trouble.status === undefined) return halfRolled([first.name]);
  return withoutApi(view, config, trouble, explains);
}

/** `readSituation` from the state alone, without a request to the cluster or to Proxmox. */
export async function recordedSituation(view: StackView): Promise<SituationFinding | undefined> {
  const { stack } = view;
  const { config, state } = await view.configAndState(WITHOUT_SOPS);
  return state.isBuilt() ? halfRolled(state.halfReplacedNodes()) : withoutCluster(stack, config, state);
}

/** @param running the command that runs. It is not advised to itself. */
export function situationText(found: SituationFinding, running?: string): string {
  const isRunning = running !== undefined && found.next?.command?.slice(1).join(' ') === running;
  return [found.message, !isRunning && nextText(found)].filter(Boolean).join(' ');
}

export function nextText({ next, causes = [] }: SituationFinding): string {
  return next?.text ?? causeLines(causes).join('\n');
}

function withoutCluster(stack: ReadableStack, { cluster, nodes }: StackConfig, state: StackState): SituationFinding {
  const subject = `the cluster ${cluster.name}`;
  const hasSecrets = state.resources().some(({ type }) => type === SECRETS_TYPE);
  const hasVms = Object.entries(nodes).some(([name, { metal }]) => !metal && state.hasVm(name));
  const record = new RecordFile(stack.workspace.workDir, stack.name);
  // Before a rebuild has begun, all VMs are left over from the teardown.
  if (hasSecrets && existsSync(record.path) && !(hasVms && record.peek()?.begun === false))
    return situation('destroyed', `${subject} is not rebuilt yet`, command('rebuild it', 'rebuild'));
  // A teardown leaves the credentials in the outputs. A first build has none before the bootstrap.
  if (hasSecrets && state.hasCredentials() && !state.isBootstrapped())
    return hasVms
      ? situation('destroyed', `${subject} is partly destroyed`, command('delete the rest', 'destroy'))
      : situation('destroyed', `${subject} is destroyed`, wayAfterDestroy());
  return hasVms
    ? situation('not built', `${subject} is only partly built`, command('finish it', 'up'))
    : situation('not built', `${subject} is not built yet`, command('build it', 'up'));
}

function drainedHost(host: string, { inProgress }: RolloutLease): SituationFinding {
  const isComplete = inProgress.every(({ step }) => step === 'shutdown');
  const nodes = inProgress.map(({ node }) => node);
  const clause = `the host ${host} is ${isComplete ? 'drained' : 'partly drained'}, with ${named(nodes)} out of service`;
  const next = commandAfter('When the work on that host is done', 'host', 'resume', host);
  return { ...situation('host drained', clause, next), answers: true };
}

function halfRolled(nodes: string[]): SituationFinding | undefined {
  if (nodes.length === 0) return undefined;
  const cause = `an earlier run has not finished ${named(nodes)}, which may be out of service`;
  return situation('half rolled', cause, command('finish its work', 'roll'));
}

async function withoutApi(
  view: StackView,
  config: StackConfig,
  trouble: UnreadFact,
  explains: boolean,
): Promise<SituationFinding> {
  const subject = `the cluster ${config.cluster.name}`;
  const cause = `${subject} ${trouble.status === undefined ? 'does not answer' : 'refuses the credentials'}`;
  const { stack } = view;
  const client = clusterPorts(stack).proxmox(config.proxmox.endpoint, await proxmoxToken(stack), PATIENCE);
  const proxmox = await tryRead(() => client.site());
  const { controlPlanes } = planCluster(config);
  const mayBeOff = controlPlanes.every(({ vmId }) =>
    valueOf(proxmox)?.guests.some((one) => one.vmid === vmId && !one.running),
  );
  if (!explains && !mayBeOff) return situation('unreachable', cause);
  const { causes, facts } = await diagnoseCluster(view, 'causes', { kubernetes: trouble, proxmox });
  const isOff = controlPlanes.every(({ name }) => firstCause(causes, name)?.cause.kind === 'vm stopped');
  if (!isOff) return { ...situation('unreachable', cause), causes, facts };
  // Such as a host that lacks the memory.
  const obstacle = causes.find(({ cause: { kind }, next }) => kind === 'vm stopped' && !next.command);
  const off = situation('off', `${subject} is off`, obstacle?.next ?? command('start it', 'start'));
  return { ...off, message: `${off.message} ${restoredText(facts)}`.trim() };
}
