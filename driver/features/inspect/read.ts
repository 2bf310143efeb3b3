import {
  KubernetesError,
  KubernetesUnreachable,
  type Kubernetes,
  type Query,
} from '@prox-ops/operations/clients/kubernetes';
import { fewAtOnce } from '@prox-ops/operations/clients/askNodes';
import { holds, talosAddress, type Node, type KubeObject } from '@prox-ops/operations/clients/kubernetesObjects';
import { LinstorClient, linstorTransport } from '@prox-ops/operations/systems/linstor/client/index';
import { ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { type Session } from '@prox-ops/operations/clients/session';
import { TalosError } from '@prox-ops/operations/clients/talos';
import { UnexpectedOutput } from '@prox-ops/operations/clients/talosOutput';
import { isBroken } from '@prox-ops/operations/cluster/nodes';
import { readCluster } from '@prox-ops/operations/preflight/clusterFacts';
import type { KubernetesState, ClusterSnapshot } from '@prox-ops/operations/preflight/snapshot';
import type { Clock, ClusterAccess, Settings } from '@prox-ops/operations/runtime/contract/contract';
import { DEFAULT_SETTINGS } from '@prox-ops/operations/runtime/contract/settings';
import { onError } from '@prox-ops/operations/runtime/errors';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { parseApiPath } from '@prox-ops/operations/clients/apiPath';
import type { ApiPath } from '@prox-ops/operations/clients/permissions';
import { pinnedToolImage } from '../../../tools/pins';
import { readImage } from '../../plan/machines/image';
import { CommandError } from '../../run/exit';
import { Findings } from '../adopt/findings';
import { CONTROLLER, readLinstor } from '../adopt/liveLinstor';
import type { OmniEvidence } from '../adopt/omni';
import { mostCommon } from '../adopt/properties';
import { newRound } from '@prox-ops/operations/cluster/check';

export type Clients = Pick<Session, 'kubernetes' | 'talos' | 'apiServers'>;

export interface InspectedNode {
  name: string;
  role: 'controlplane' | 'worker';
  address: string;
  talos: string;
  kubernetes: string;
  ready: boolean;
}

/** Something that could not be checked. */
export interface Gap {
  what: string;
  why: string;
  /** `plan` would not pass without it. */
  essential: boolean;
}

export interface LiveCluster {
  /** In the order of a rollout. */
  nodes: InspectedNode[];
  snapshot: ClusterSnapshot;
  state: KubernetesState;
  settings: Settings;
  linstorController?: { namespace: string; selector: string };
  /** Cannot write. It adds to `refused`. */
  kubernetes: Kubernetes;
  refused: DeniedAccess;
  gaps: Gap[];
}

/** Without one of these, the preflight would report problems that do not exist. */
const BASIC = /^(nodes|pods|namespaces|persistent\w+|(storageclasses|csinodes)\.storage\..*|\w+\.(apps|policy))$/;

class NoProxmox extends ProxmoxClient {
  override site(): Promise<never> {
    return Promise.reject(new Error('not asked'));
  }
}

/** The snapshot of a plan, for a cluster without a stack file. @throws CommandError if Kubernetes cannot be read. */
export async function readLiveCluster(clients: Clients, clock: Clock): Promise<LiveCluster> {
  const refused: DeniedAccess = { kinds: new Set(), dryRuns: false };
  const kubernetes = readOnly(clients.kubernetes, refused);
  const nodes = await readNodes(clients.kubernetes);
  const gaps: Gap[] = [];
  const findings = new Findings();
  const found = await readLinstor(kubernetes, undefined, findings);
  for (const problem of findings.problems) gaps.push({ what: 'The volumes in LINSTOR', why: problem, essential: true });
  const { namespace = '', clientSecret, pools = [] } = found ?? {};
  const linstor = found && { namespace, selector: CONTROLLER, ...(clientSecret !== undefined && { clientSecret }) };
  const settings: Settings = {
    ...DEFAULT_SETTINGS,
    probeImage: pinnedToolImage('agnhost'),
    linstorGuardEnabled: findings.problems.length === 0,
    linstorStoragePool: mostCommon(pools) ?? DEFAULT_SETTINGS.linstorStoragePool,
  };
  const notReady = async (address?: string): Promise<string | undefined> => {
    const why = await clients.apiServers.notReady(address);
    // The kubeconfig may have been made for a proxy in front of the API servers.
    if (why === undefined || !(await clients.apiServers.refuses?.(address))) return why;
    gaps.push({ what: `The API server at ${address}`, why: `this kubeconfig is not for it: ${why}`, essential: false });
    return undefined;
  };
  const session: Session = {
    kubernetes,
    talos: clients.talos,
    apiServers: { ...clients.apiServers, notReady },
    proxmox: new NoProxmox('', ''),
    ...(linstor && { linstor: new LinstorClient(linstorTransport(kubernetes, linstor)) }),
  };
  const access: ClusterAccess = {
    // The session has the credentials.
    ...{ clusterName: '', kubeconfig: '', talosconfig: '', proxmoxEndpoint: '', proxmoxToken: '' },
    controlPlanes: controlPlanesOf(nodes),
  };
  const snapshot = await readCluster(newRound({ session, access, settings, clock }), {});
  const basic = [...refused.kinds].filter((kind) => BASIC.test(kind));
  if (basic.length > 0) throw mayNotList(basic);
  if ('trouble' in snapshot.kubernetes)
    throw new CommandError(`Could not read the cluster from the Kubernetes API: ${snapshot.kubernetes.trouble}`);
  const state = snapshot.kubernetes.value;
  const linstorController = linstor && { linstorController: { namespace, selector: CONTROLLER } };
  return { nodes, snapshot, state, settings, ...linstorController, kubernetes, refused, gaps };
}

/** What Talos does not show to these credentials is left out. `adopt` reads it as an administrator. */
export function withOmniEvidence(
  talos: Clients['talos'],
  { nodes, snapshot }: LiveCluster,
): Promise<(InspectedNode & OmniEvidence)[]> {
  const unread = onError([TalosError, UnexpectedOutput], () => undefined);
  return fewAtOnce(nodes, async (node) => {
    // A machine that has not answered would only cost more timeouts.
    const disks = snapshot.disks?.[node.name];
    if (!disks || disks.isUnread) return node;
    const configuration = await talos.machineConfiguration(node.address).catch(unread);
    const { kernelArgs = [] } = (await readImage(talos, node.address).catch(unread)) ?? {};
    const addresses = (await talos.specs(node.address, 'addresses').catch(unread)) ?? [];
    const links = addresses.map(({ linkName }) => ({ name: String(linkName) }));
    return { ...node, documents: documentsOf(configuration ?? ''), kernelArgs, links };
  });
}

export function controlPlanesOf(nodes: InspectedNode[]): string[] {
  return nodes.filter(({ role }) => role === 'controlplane').map(({ address }) => address);
}

/** Broken nodes come last: the first node of a rollout is excused, because its replacement may repair it. */
async function readNodes(kubernetes: Kubernetes): Promise<InspectedNode[]> {
  const all = (await kubernetes.list<Node>('/api/v1/nodes').catch(explainFailure)) ?? [];
  const rank = (node: Node): number => (isBroken(node) ? 2 : Number(described(node).role === 'worker'));
  const byName = (a: Node, b: Node): number => a.metadata.name.localeCompare(b.metadata.name, 'en', { numeric: true });
  const nodes = all.toSorted((a, b) => rank(a) - rank(b) || byName(a, b)).map(described);
  if (nodes.some(({ talos }) => talos !== '')) return nodes;
  throw new CommandError('No node of this cluster runs Talos. Choose another cluster with --context or --kubeconfig.');
}

function described(node: Node): InspectedNode {
  const { metadata, status } = node;
  return {
    name: metadata.name,
    role: metadata.labels?.['node-role.kubernetes.io/control-plane'] === undefined ? 'worker' : 'controlplane',
    address: talosAddress({ status }) ?? metadata.name,
    talos: /^Talos \((v[^)]+)\)/.exec(status?.nodeInfo?.osImage ?? '')?.[1] ?? '',
    kubernetes: status?.nodeInfo?.kubeletVersion ?? '',
    ready: holds(node, 'Ready'),
  };
}

function explainFailure(error: unknown): never {
  if (error instanceof KubernetesError && error.status === 403) throw mayNotList(['nodes']);
  if (!(error instanceof KubernetesError || error instanceof KubernetesUnreachable)) throw error;
  throw new CommandError(
    `Could not read the nodes from the Kubernetes API (${error.message}). Check that this works with the same kubeconfig: kubectl get nodes`,
  );
}

function mayNotList(kinds: string[]): CommandError {
  return new CommandError(
    `Nothing was checked, because this kubeconfig may not list ${kinds.sort().join(', ')}. Use one that may read the whole cluster. It needs no permission to write.`,
  );
}

/** What the credentials do not allow. */
interface DeniedAccess {
  /** Kinds that the cluster has, named as for `kubectl get`. */
  kinds: Set<string>;
  dryRuns: boolean;
}

/**
 * A client that cannot store anything. A kind that it may not read looks as if it did not exist, and is noted in
 * `refused`, so that one run can name all that is missing.
 */
export function readOnly(client: Kubernetes, refused: DeniedAccess): Kubernetes {
  const never = (path: string): Promise<never> => Promise.reject(new Error(`inspect must not write to ${path}`));
  const noting =
    (path: string) =>
    async (error: unknown): Promise<undefined> => {
      if (!isForbidden(error)) throw error;
      const { group = '', version = '', resource = path } = parseApiPath(path) ?? {};
      // RBAC also refuses kinds that are not installed. Every user may ask which groups are.
      const exists = group === '' || (await client.readAny(`/apis/${group}/${version}`).catch(() => true));
      // Only a LINSTOR controller with TLS needs a Secret, and its failure is reported.
      if (exists && resource !== 'secrets') refused.kinds.add(group === '' ? resource : `${resource}.${group}`);
      return undefined;
    };
  return {
    get: <T extends KubeObject>(path: ApiPath<'get'>) => client.get<T>(path).catch(noting(path)),
    list: <T extends KubeObject>(path: ApiPath<'list'>, query?: Query) =>
      client.list<T>(path, query).catch(noting(path)),
    readAny: (path) => client.readAny(path),
    watch: (...request) => client.watch(...request),
    openPort: (...request) => client.openPort(...request),
    dryRun: (path, body) =>
      client.dryRun(path, body).catch((error: unknown) => {
        // Admission refuses with 403, too.
        if (!isForbidden(error) || !error.explanation.includes('cannot create resource')) throw error;
        refused.dryRuns = true;
      }),
    create: never,
    replace: never,
    patch: never,
    delete: never,
  };
}

function isForbidden(error: unknown): error is KubernetesError {
  return error instanceof KubernetesError && error.status === 403;
}
