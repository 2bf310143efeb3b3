import type { ApiServers } from '../clients/apiServers.js';
import type { Kubernetes } from '../clients/kubernetes.js';
import type { KubeObject, Node, Pod, Volume, VolumeClaim } from '../clients/kubernetesObjects.js';
import type { ApiPath } from '../clients/permissions.js';
import type { ProxmoxSite } from '../clients/proxmox/inventory.js';
import type { Session } from '../clients/session.js';
import type { UnreadFact } from '../runtime/read.js';
import { type EtcdView, readEtcd } from './etcdView.js';

/**
 * The running cluster, as one pass sees it: a plan, a diagnosis, or one round of checks. Each fact is read when it is first asked
 * for, and then stays, so all rules of the pass judge the same cluster. Do not change what it returns.
 *
 * A question about an unknown fact rejects with the reason, for each caller. `tryRead` turns that into data.
 *
 * A view never sees a change. So each round of a wait gets a new one, and so does the last check before a deletion or a stop.
 */
export class ClusterView {
  private readonly facts: { question: unknown[]; answer: Promise<unknown> }[] = [];

  /**
   * @param session its clients are not part of the view: they send each request.
   * @param controlPlanes their addresses.
   * @param corrected lets a caller that knows the nodes' VMs correct the list of guests.
   */
  constructor(
    readonly session: Session,
    readonly controlPlanes: string[],
    private readonly corrected?: SiteCorrection,
  ) {}

  /** A new view of the cluster of a step. */
  static of({ session, inputs }: { session: Session; inputs: { access: { controlPlanes: string[] } } }): ClusterView {
    return new ClusterView(session, inputs.access.controlPlanes);
  }

  /** All objects of a kind. Empty if the cluster does not have that kind. */
  list<T extends KubeObject>(path: ApiPath<'list'>): Promise<T[]> {
    return this.once(listAll<T>, this.session.kubernetes, path);
  }

  nodes(): Promise<Node[]> {
    return this.list('/api/v1/nodes');
  }

  /** Undefined if Kubernetes does not list it. */
  async node(name: string): Promise<Node | undefined> {
    return (await this.nodes()).find(({ metadata }) => metadata.name === name);
  }

  pods(): Promise<Pod[]> {
    return this.list('/api/v1/pods');
  }

  claims(): Promise<VolumeClaim[]> {
    return this.list('/api/v1/persistentvolumeclaims');
  }

  volumes(): Promise<Volume[]> {
    return this.list('/api/v1/persistentvolumes');
  }

  /** Those four together. */
  async objects(): Promise<{ nodes: Node[]; pods: Pod[]; claims: VolumeClaim[]; volumes: Volume[] }> {
    const [nodes, pods, claims, volumes] = await Promise.all([
      this.nodes(),
      this.pods(),
      this.claims(),
      this.volumes(),
    ]);
    return { nodes, pods, claims, volumes };
  }

  /**
   * Undefined if an API server is ready. It answers within seconds, while a list would be retried for 40.
   * @param controlPlanes the addresses that are tried if the cluster's endpoint is not ready.
   */
  async apiTrouble(controlPlanes = this.controlPlanes): Promise<UnreadFact | undefined> {
    const { apiServers } = this.session;
    const trouble = await this.endpointTrouble();
    if (trouble === undefined) return undefined;
    const [isRefused, ...each] = await Promise.all([
      apiServers.refuses?.(),
      ...controlPlanes.map((address) => this.once(whyNotReady, apiServers, address)),
    ]);
    return each.includes(undefined) ? undefined : { trouble, ...(isRefused === true && { status: 401 }) };
  }

  /** Why the cluster's endpoint, which is usually the VIP, is not ready. */
  endpointTrouble(): Promise<string | undefined> {
    return this.once(whyNotReady, this.session.apiServers);
  }

  etcd(): Promise<EtcdView> {
    return this.once(readEtcd, this.session.talos, this.controlPlanes);
  }

  /** The hosts, storages and guests of Proxmox. */
  site(): Promise<ProxmoxSite> {
    return this.once(readSite, this.session.proxmox, this.corrected);
  }

  /** Any other fact, such as the lease or LINSTOR's replicas. `read` is called once for the same arguments. */
  once<Args extends unknown[], T>(read: (...args: Args) => Promise<T>, ...args: Args): Promise<T> {
    const question = [read, ...args];
    const known = this.facts.find(
      (fact) => fact.question.length === question.length && fact.question.every((part, at) => part === question[at]),
    );
    if (known) return known.answer as Promise<T>;
    const answer = read(...args);
    this.facts.push({ question, answer });
    return answer;
  }
}

async function listAll<T extends KubeObject>(kubernetes: Kubernetes, path: ApiPath<'list'>): Promise<T[]> {
  return (await kubernetes.list<T>(path)) ?? [];
}

type SiteCorrection = (site: ProxmoxSite) => Promise<ProxmoxSite>;

function readSite(proxmox: Session['proxmox'], corrected: SiteCorrection | undefined): Promise<ProxmoxSite> {
  return proxmox.site().then(corrected);
}

function whyNotReady(apiServers: ApiServers, address?: string): Promise<string | undefined> {
  return apiServers.notReady(address);
}
