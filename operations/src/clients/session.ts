import { createHash } from 'node:crypto';
import type { ClusterAccess, Clock } from '../runtime/contract/contract.js';
import { messageOf } from '../runtime/errors.js';
import { apiServersOf, apiServerUrl, type ApiServers } from './apiServers.js';
import { identityFrom } from './identity.js';
import { KubernetesClient, type Kubernetes } from './kubernetes.js';
import { type Linstor, LinstorClient, linstorTransport } from '../systems/linstor/client/index.js';
import { ProxmoxClient, type Proxmox } from './proxmox/client.js';
import { TalosCli, type Talos } from './talos.js';

/** The clients of one cluster. */
export interface Session {
  kubernetes: Kubernetes;
  apiServers: ApiServers;
  /** `links` is needed only in a cluster with Multus. */
  talos: Talos & Partial<Pick<TalosCli, 'links'>>;
  proxmox: Proxmox;
  /** Absent: the cluster has no LINSTOR. */
  linstor?: Linstor;
  /** Whether the Kubernetes identity is from the environment. It may belong to another cluster by mistake. */
  givenIdentity?: boolean;
}

/** One provider process handles the steps of many nodes, so they share clients and connections. */
const sessions = new Map<string, Promise<Session>>();

/**
 * The clients for `access`, shared by all steps of this process. A Kubernetes identity from the environment replaces
 * the administrator's.
 * @param patient whether to retry if the Kubernetes API does not answer. False if the cluster may be gone.
 * @throws Error if no kubeconfig is available.
 */
export async function connect(
  access: ClusterAccess,
  clock: Clock,
  { patient = access.down !== true } = {},
): Promise<Session> {
  const identity = identityFrom(process.env);
  // The key does not contain the secrets.
  const key = createHash('sha256').update(JSON.stringify({ access, identity, patient })).digest('hex');
  const known = sessions.get(key);
  if (known) return known;
  const opened = open(access, clock, identity, patient);
  sessions.set(key, opened);
  // Do not cache a failure: the control plane may be up for the next step.
  opened.catch(() => sessions.delete(key));
  return opened;
}

async function open(
  access: ClusterAccess,
  clock: Clock,
  identity: string | undefined,
  patient: boolean,
): Promise<Session> {
  const talos = new TalosCli(access.talosconfig);
  let { kubeconfig } = access;
  const admin = async (): Promise<string> => (kubeconfig ||= await kubeconfigFromTalos(talos, access.controlPlanes));
  const fallbacks = patient ? access.controlPlanes.map(apiServerUrl) : [];
  const kubernetes = new KubernetesClient(identity ?? (await admin()), clock, patient ? undefined : 0, fallbacks);
  const asAdmin = identity === undefined ? undefined : (text: string) => new KubernetesClient(text, clock);
  const apiServers = apiServersOf(kubernetes, talos, admin, asAdmin);
  const proxmox = new ProxmoxClient(access.proxmoxEndpoint, access.proxmoxToken);
  const givenIdentity = identity !== undefined;
  const linstor = access.linstor && new LinstorClient(linstorTransport(kubernetes, access.linstor));
  return { kubernetes, apiServers, talos, proxmox, ...(linstor && { linstor }), givenIdentity };
}

/** Some steps run without a kubeconfig in their inputs. Then the first control plane that answers creates one. */
function kubeconfigFromTalos(talos: Talos, controlPlanes: string[]): Promise<string> {
  const ask = (address: string) => talos.kubeconfig(address);
  return firstAnswer(controlPlanes, ask, 'No control plane gave a kubeconfig: ');
}

/** The answer of the first control plane that gives one. @throws Error with the errors of all after `expected`. */
export async function firstAnswer<T>(
  controlPlanes: string[],
  ask: (address: string) => Promise<T>,
  expected = '',
): Promise<T> {
  const errors: string[] = [];
  for (const address of controlPlanes) {
    try {
      return await ask(address);
    } catch (error) {
      errors.push(messageOf(error));
    }
  }
  throw new Error(`${expected}${errors.join('; ') || 'the stack has no control planes'}`);
}
