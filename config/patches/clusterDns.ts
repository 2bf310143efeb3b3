import { patchesOf } from '../nodes/bootConfiguration';
import { Problem } from '../problem';
import { valueAt } from '../reading/values';
import type { StackConfig } from '../schema';

/** Flux and Argo CD look up their Git server and their own services, so they cannot install the cluster's DNS. */
export function missingDns(config: StackConfig): Problem[] {
  const [, controlPlane] = Object.entries(config.nodes).find(([, { role }]) => role === 'controlplane') ?? [];
  if (!config.gitops || !controlPlane) return [];
  const settings = (...path: string[]): unknown[] =>
    patchesOf(config, controlPlane).flatMap((patch) => valueAt(patch, ['cluster', ...path]) ?? []);
  if (settings('coreDNS', 'disabled').at(-1) !== true) return [];
  const installed = [
    ...(config.bootstrap ?? []).flatMap(({ manifest, chart, name }) => [manifest, chart, name]),
    ...settings('extraManifests'),
    ...settings('inlineManifests').map((manifest) => valueAt(manifest, ['name'])),
  ];
  if (installed.some((name) => typeof name === 'string' && /(?<!external-?)dns/i.test(name))) return [];
  const text =
    'After a first build or a rebuild, Flux or Argo CD cannot reach the repository, because a patch turns CoreDNS off. ' +
    'Add the chart of CoreDNS to prox-ops:bootstrap.';
  return [new Problem(['gitops'], 'DNS before the GitOps tool', 'cluster.coreDNS.disabled in a patch', text)];
}
