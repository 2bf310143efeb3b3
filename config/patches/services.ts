import { Problem } from '../problem';
import { valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { inLayers, isDeletedAfter } from './layers';
import { runsPodsOnControlPlanes } from '../machines/machinePatches';
import { patchesOf } from '../nodes/bootConfiguration';

/* Advice on what Services need: kube-proxy, an address from a load balancer, and DNS. */

const PROXY_DISABLED = ['cluster', 'proxy', 'disabled'];

/** In Talos, a cluster without a CNI keeps kube-proxy. Here it does not, and existing clusters must stay as they are. */
export function unchosenKubeProxy(config: StackConfig): Problem[] {
  if (config.cluster.cni !== 'none') return [];
  const text =
    'kube-proxy is off, because cluster.cni is none. Services work only if your network replaces it, as Cilium can. ' +
    'For Calico or flannel, add the patch { cluster: { proxy: { disabled: false } } }. To confirm that it is off, set it to true.';
  const advice = new Problem(['cluster', 'cni'], 'a patch that sets cluster.proxy.disabled', 'none', text);
  return inLayers(config, (layers, { role }) => {
    const isChosen = layers.some(({ at, patch }) => at && valueAt(patch, PROXY_DISABLED) !== undefined);
    return role === 'worker' || isChosen || isDeletedAfter(layers, -1, PROXY_DISABLED) ? [] : [advice];
  });
}

const LABEL = 'node.kubernetes.io/exclude-from-external-load-balancers';

/** Talos gives control planes this label. prox-ops does not remove it, because that would change existing clusters. */
export function loadBalancerLabel(config: StackConfig): Problem[] {
  if (!runsPodsOnControlPlanes(config)) return [];
  const text =
    `The control planes run pods, but MetalLB announces no address from them, because Talos gives them the label ${LABEL}. ` +
    `If you use MetalLB, add this patch: { machine: { nodeLabels: { ${LABEL}: { $patch: delete } } } }`;
  const at = ['talos', 'patches', 'controlplane'];
  const advice = new Problem(at, `a patch that deletes the label ${LABEL}`, 'none', text);
  return inLayers(config, (layers, { role }) =>
    role === 'worker' || isDeletedAfter(layers, -1, ['machine', 'nodeLabels', LABEL]) ? [] : [advice],
  );
}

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
