import { packagePath } from '../runtime/files/packagePath';
import type { V1Node } from '@kubernetes/client-node';
import type { Clock } from '../runtime/contract/contract.js';
import { until, type PollResult } from '../runtime/time/waiting.js';
import type { FirstRelease } from './firstRelease.js';
import { retry } from '../runtime/time/retry.js';
import { realClock } from '../runtime/time/clock.js';

export type GitOpsTool = 'flux' | 'argocd';

const REMOVE = 'Remove prox-ops:gitops from the stack file. That changes nothing in the cluster.';

const OWN = { owner: 'you', remedy: REMOVE, retries: true } as const;

/** The Helm releases that install the GitOps tools, with the names that their documentation uses. */
export const FIRST_GITOPS: Record<GitOpsTool, FirstRelease> = {
  flux: { name: 'flux-operator', namespace: 'flux-system', product: 'Flux', ...OWN },
  argocd: { name: 'argocd', namespace: 'argocd', product: 'Argo CD', ...OWN },
};

interface Kind {
  group: string;
  version: string;
  plural: string;
}

/** Kinds with what a tool installs in the cluster. Another path or repository there could delete all applications. */
const INSTALLED_BY: Record<GitOpsTool, Kind[]> = {
  flux: [
    { group: 'fluxcd.controlplane.io', version: 'v1', plural: 'fluxinstances' },
    { group: 'kustomize.toolkit.fluxcd.io', version: 'v1', plural: 'kustomizations' },
  ],
  argocd: [{ group: 'argoproj.io', version: 'v1alpha1', plural: 'applications' }],
};

/** What the cluster has before the installation. */
export interface ClusterContents {
  nodes(): Promise<V1Node[]>;
  /** Names of the objects of a kind in all namespaces. Empty if the cluster does not know the kind. */
  objects(kind: Kind): Promise<string[]>;
}

/**
 * Call before a GitOps tool is installed.
 * @throws Error if no node can run it, or if the cluster already has applications of either tool.
 */
export async function prepareFirstGitOps(tool: GitOpsTool, contents: ClusterContents): Promise<void> {
  const { product } = FIRST_GITOPS[tool];
  if (!(await contents.nodes()).some(isReady))
    throw new Error(
      `${product} needs a Ready node, and there is none. The cluster is built, but has no network yet: install your CNI ` +
        `(${packagePath('docs/gitops.md#the-pod-network')}), then run the same command again.`,
    );
  const running = await runningGitOps(contents);
  if (!running) return;
  const why =
    running.tool === tool ? 'prox-ops does not change it' : `${product} would compete with it for its objects`;
  throw new Error(`${running.text}, and ${why}. ${REMOVE}`);
}

/** The GitOps tool that has applications in the cluster, with a clause that says so. */
export async function runningGitOps(
  contents: Pick<ClusterContents, 'objects'>,
): Promise<{ tool: GitOpsTool; text: string } | undefined> {
  for (const [tool, kinds] of Object.entries(INSTALLED_BY) as [GitOpsTool, Kind[]][])
    for (const kind of kinds) {
      const [first] = await contents.objects(kind);
      if (first === undefined) continue;
      const object = `${kind.plural}.${kind.group} ${first}`;
      return { tool, text: `${FIRST_GITOPS[tool].product} already runs in this cluster (${object})` };
    }
  return undefined;
}

/** Gives a CNI that was just installed the time to start. @param timeout in seconds. After it, this returns, too. */
export async function awaitReadyNode(contents: ClusterContents, clock: Clock, timeout: number): Promise<void> {
  const look = async (): Promise<PollResult<void>> =>
    (await contents.nodes()).some(isReady) ? { done: undefined } : { waiting: 'no node is Ready yet' };
  await until({ clock, timeout: timeout * 1000, every: 5000, look, onTimeout: () => undefined });
}

export function isReady({ status }: V1Node): boolean {
  return status?.conditions?.some((condition) => condition.type === 'Ready' && condition.status === 'True') === true;
}

/** One per second. */
const ATTEMPTS = 30;

/** @param kubeconfig of the administrator. */
export function clusterContents(kubeconfig: string): ClusterContents {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- takes 300 ms to load, and is needed only for the first build
  const library = require('@kubernetes/client-node') as typeof import('@kubernetes/client-node');
  const config = new library.KubeConfig();
  config.loadFromString(kubeconfig);
  const custom = config.makeApiClient(library.CustomObjectsApi);
  return {
    nodes: async () => (await config.makeApiClient(library.CoreV1Api).listNode()).items,
    async objects(kind) {
      const hasStatus = (error: unknown, status: number): boolean =>
        error instanceof library.ApiException && error.code === status;
      const { items } = (await retry(() => custom.listClusterCustomObject(kind), {
        attempts: ATTEMPTS,
        // The API server asks for patience while it prepares a kind that was defined a moment ago.
        ifError: (error) => hasStatus(error, 429),
        pause: { clock: realClock, ms: 1000 },
      }).catch((error: unknown) => {
        if (hasStatus(error, 404)) return { items: [] };
        throw error;
      })) as { items: { metadata: { name: string } }[] };
      return items.map(({ metadata }) => metadata.name);
    },
  };
}
