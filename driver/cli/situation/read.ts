import { existsSync } from 'node:fs';
import type { ApiServers } from '@prox-ops/operations/clients/apiServers';
import { ProxmoxClient, ProxmoxError } from '@prox-ops/operations/clients/proxmox/client';
import { readLeaseRecord, type RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import { isHeld } from '@prox-ops/operations/preflight/lease';
import { onError } from '@prox-ops/operations/runtime/errors';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { connectCluster, proxmoxToken, savedEtcd } from '../../engine/access';
import type { ReadableStack } from '../../engine/directRead';
import { clusterPorts } from '../../engine/ports';
import { readState, type StackState } from '../../engine/state';
import { SECRETS_TYPE } from '../../engine/stateEntries';
import { RecordFile } from '../../features/rebuild/record';
import { namesInProgress } from '../../rollout/common/namesInProgress';
import { portsOr } from '../../stack/ports';
import { stackConfig } from '../../stack/stackFile';

export type SituationKind = 'not built' | 'destroyed' | 'off' | 'unreachable' | 'host drained' | 'half rolled';

/** Why the cluster is not simply running, and the one command that leads on. */
export interface Situation {
  kind: SituationKind;
  /** A clause that can follow "because". */
  cause: string;
  /** The command, without `prox-ops`, and the words that introduce it. */
  next: [purpose: string, command: string];
  /** The Kubernetes API answers, so the nodes and the lease can be read. */
  answers?: true;
}

export const AFTER_DESTROY: Situation['next'] = ['To build it again, empty unless you add --snapshot FILE', 'rebuild'];

/** An API server that refuses our credentials is running. The command reports that better than "unreachable" would. */
const WRONG_CREDENTIALS = /certificate|answers 40[13]/;

/** With a short timeout: after a power cut, someone waits for the answer. */
const ports = portsOr({ proxmox: (endpoint: string, token: string) => new ProxmoxClient(endpoint, token, 5_000) });

/**
 * Recognises the situation of the cluster. A running cluster costs two requests to Kubernetes, and none to Proxmox.
 * @returns undefined if the cluster runs, also while another run is at work in it.
 * @throws CommandError if the stack file, the state or the credentials cannot be read.
 */
export async function readSituation(stack: ReadableStack): Promise<Situation | undefined> {
  const [config, state] = await readStack(stack);
  if (!state.isBuilt()) return withoutCluster(stack, config, state);
  const { apiServers, kubernetes } = await connectCluster(stack, config);
  const trouble = await apiTrouble(apiServers, config);
  if (trouble === undefined) {
    const lease = await readLeaseRecord(kubernetes, config.rollout.leaseNamespace);
    const { clock, deps } = clusterPorts(stack);
    const isAtWork = isHeld(lease, clock.now(), (holder) => deps.processes.gone(holder));
    if (lease?.host !== undefined) return drainedHost(lease.host, lease);
    const unfinished = isAtWork ? undefined : halfRolled(namesInProgress(lease, state.halfReplacedNodes()));
    return unfinished && { ...unfinished, answers: true };
  }
  if (WRONG_CREDENTIALS.test(trouble)) return undefined;
  // The only control plane is off, or has no etcd, until its replacement is finished.
  const { controlPlanes, first } = planCluster(config);
  const isReplaced = savedEtcd(stack, config) !== undefined || state.halfReplacedNodes().includes(first.name);
  if (controlPlanes.length === 1 && isReplaced) return halfRolled([first.name]);
  return withoutApi(stack, config, trouble);
}

/** The same from the state alone, without a request to the cluster or to Proxmox. */
export async function recordedSituation(stack: ReadableStack): Promise<Situation | undefined> {
  const [config, state] = await readStack(stack);
  return state.isBuilt() ? halfRolled(state.halfReplacedNodes()) : withoutCluster(stack, config, state);
}

/** @param running the command that runs. It is not advised to itself. */
export function situationText({ cause, next }: Situation, running?: string): string {
  return `${cause.charAt(0).toUpperCase()}${cause.slice(1)}.${next[1] === running ? '' : ` ${nextText({ next })}`}`;
}

export function nextText({ next: [purpose, command] }: Pick<Situation, 'next'>): string {
  return `${purpose}: ${proxOps(command)}`;
}

/** In a power cut, the key of sops may be out of reach. */
function readStack(stack: ReadableStack): Promise<[StackConfig, StackState]> {
  return Promise.all([stackConfig(stack, { runsSops: false }), readState(stack)]);
}

function withoutCluster(stack: ReadableStack, { cluster, nodes }: StackConfig, state: StackState): Situation {
  const subject = `the cluster ${cluster.name}`;
  const hasSecrets = state.resources().some(({ type }) => type === SECRETS_TYPE);
  const hasVms = Object.entries(nodes).some(([name, { metal }]) => !metal && state.hasVm(name));
  if (hasSecrets && existsSync(new RecordFile(stack.workspace.workDir, stack.name).path))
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

/** Undefined if an API server is ready. The other requests of the client would retry for 40 seconds. */
async function apiTrouble(apiServers: ApiServers, config: StackConfig): Promise<string | undefined> {
  const atEndpoint = await apiServers.notReady();
  if (atEndpoint === undefined) return undefined;
  const each = await Promise.all(planCluster(config).controlPlanes.map(({ address }) => apiServers.notReady(address)));
  return each.includes(undefined) ? undefined : atEndpoint;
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

/** Asks Proxmox why no API server answers. */
async function withoutApi(stack: ReadableStack, config: StackConfig, trouble: string): Promise<Situation> {
  const subject = `the cluster ${config.cluster.name}`;
  const unreachable = (why: string, next: Situation['next']): Situation => {
    return { kind: 'unreachable', cause: `${subject} does not answer${why}`, next };
  };
  const { controlPlanes } = planCluster(config);
  const vms = controlPlanes.filter(({ metal }) => !metal);
  if (vms.length === 0) return unreachable(` (${trouble})`, ['Check the power and the network, and then run', 'start']);
  const proxmox = ports(stack).proxmox(config.proxmox.endpoint, await proxmoxToken(stack));
  const site = await proxmox.site().catch(onError([ProxmoxError], (error) => error.message));
  if (typeof site === 'string')
    return unreachable(`, and Proxmox cannot be asked why (${site})`, [
      'Check that the hosts are on and that this machine reaches them, and then run',
      'start',
    ]);
  const guests = vms.flatMap(({ name, vmId }) =>
    site.guests.filter(({ vmid }) => vmid === vmId).map((guest) => ({ ...guest, name })),
  );
  const offline = site.hosts.filter(({ name, online }) => !online && guests.some(({ host }) => host === name));
  if (offline.length > 0)
    return unreachable(`, and Proxmox shows ${named(offline.map(({ name }) => name))} as offline`, [
      'Switch the hosts on, and then run',
      'start',
    ]);
  const stopped = guests.filter(({ running }) => !running).map(({ name }) => name);
  if (stopped.length === controlPlanes.length)
    return { kind: 'off', cause: `${subject} is off`, next: ['To start it', 'start'] };
  if (stopped.length > 0)
    return unreachable(`, and Proxmox shows ${named(stopped)} as stopped`, ['To start all nodes', 'start']);
  const gone = vms.filter(({ vmId }) => !guests.some(({ vmid }) => vmid === vmId)).map(({ name }) => name);
  const why = gone.length > 0 ? `, and Proxmox has no VM for ${named(gone)}` : ', although its control planes run';
  return unreachable(`${why} (${trouble})`, ['To see what fails', 'health']);
}
