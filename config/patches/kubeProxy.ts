import { Problem } from '../problem';
import { valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { inLayers, isDeletedAfter } from './layers';

const SETTING = ['cluster', 'proxy', 'disabled'];

/** In Talos, a cluster without a CNI keeps kube-proxy. Here it does not, and existing clusters must stay as they are. */
export function unchosenKubeProxy(config: StackConfig): Problem[] {
  if (config.cluster.cni !== 'none') return [];
  const text =
    'kube-proxy is off, because cluster.cni is none. Services work only if your network replaces it, as Cilium can. ' +
    'For Calico or flannel, add the patch { cluster: { proxy: { disabled: false } } }. To confirm that it is off, set it to true.';
  const advice = new Problem(['cluster', 'cni'], 'a patch that sets cluster.proxy.disabled', 'none', text);
  return inLayers(config, (layers, { role }) => {
    const isChosen = layers.some(({ at, patch }) => at && valueAt(patch, SETTING) !== undefined);
    return role === 'worker' || isChosen || isDeletedAfter(layers, -1, SETTING) ? [] : [advice];
  });
}
