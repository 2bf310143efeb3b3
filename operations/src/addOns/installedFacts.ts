import type { V1Node, V1Secret } from '@kubernetes/client-node';
import type { Clock } from '../runtime/contract/contract.js';
import { type ClusterContents, isReady } from './firstGitOps.js';
import type { AdminRequest } from './firstManifest.js';
import { type FirstRelease, type HelmRevision, revisionOf } from './firstRelease.js';
import { retry } from '../runtime/time/retry.js';

/** What a cluster has of the add-ons. Each function throws if the API does not answer. */
export interface InstalledFacts extends Pick<ClusterContents, 'objects'> {
  helmRevisions(release: FirstRelease): Promise<HelmRevision[]>;
  /** Also true while no node is Ready, for example right after etcd was restored. */
  hasHadPodNetwork(): Promise<boolean>;
  /** In any namespace. @param app its label `k8s-app`. */
  hasDaemonSet(app: string): Promise<boolean>;
}

/** One per second. An API server that has just started asks for patience while it fills its caches. */
const ATTEMPTS = 15;

export function installedFacts(send: AdminRequest, clock: Clock): InstalledFacts {
  /** Empty if the cluster does not know the kind. */
  async function list<Item>(path: string, query: Record<string, string> = {}): Promise<Item[]> {
    const ask = (): ReturnType<AdminRequest> => send(`${path}?${new URLSearchParams(query).toString()}`);
    const pause = { clock, ms: 1000 };
    const { status, text } = await retry(ask, { attempts: ATTEMPTS, ifResult: (one) => one.status === 429, pause });
    if (status === 200) return (JSON.parse(text) as { items: Item[] }).items;
    if (status === 404) return [];
    throw new Error(`Kubernetes answered ${path} with ${status}.`);
  }
  return {
    helmRevisions: async ({ name, namespace }) => {
      const labelSelector = `owner=helm,name=${name}`;
      return (await list<V1Secret>(`/api/v1/namespaces/${namespace}/secrets`, { labelSelector })).map(revisionOf);
    },
    hasHadPodNetwork: async () => {
      if ((await list<V1Node>('/api/v1/nodes')).some(isReady)) return true;
      const fieldSelector = 'spec.hostNetwork=false,status.podIP!=';
      return (await list('/api/v1/pods', { fieldSelector, limit: '1' })).length > 0;
    },
    hasDaemonSet: async (app) =>
      (await list('/apis/apps/v1/daemonsets', { labelSelector: `k8s-app=${app}` })).length > 0,
    objects: async ({ group, version, plural }) => {
      const items = await list<{ metadata: { name: string } }>(`/apis/${group}/${version}/${plural}`);
      return items.map(({ metadata }) => metadata.name);
    },
  };
}
