import { runsPodsOnControlPlanes } from '../machines/machinePatches';
import { Problem } from '../problem';
import type { StackConfig } from '../schema';
import { inLayers, isDeletedAfter } from './layers';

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
