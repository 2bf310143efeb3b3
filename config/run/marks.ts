import type { RunContext } from '@prox-ops/operations/runtime/runContext';
import type { ClusterPlan, NodePlan } from '../plan';

/** Marks the nodes that this run treats differently. */
export function markNodes(plan: ClusterPlan, run: RunContext): ClusterPlan {
  const { upgradedInPlace = [], linkedClones = [], restored = {}, keptKubelets = {}, changedInPlace = {} } = run;
  const mark = (node: NodePlan): NodePlan => {
    const [kept, kubelet, inPlace] = [restored[node.name], keptKubelets[node.name], changedInPlace[node.name]];
    const { talos, kubernetes } = inPlace?.release ?? node.release;
    const migrated = run.replacedVms?.includes(node.name) ? undefined : run.migrated?.[node.name];
    return {
      ...node,
      ...(migrated?.home === node.host && { host: migrated.host, home: node.host }),
      ...(upgradedInPlace.includes(node.name) && { upgraded: true }),
      ...(linkedClones.includes(node.name) && { linked: true }),
      ...(run.copiedDisks?.includes(node.name) && { linked: true, awaitsDisk: true }),
      ...(kept !== undefined && { kept }),
      ...(inPlace && { inPlace, release: { ...node.release, talos, kubernetes } }),
      ...(kubelet !== undefined && { kubelet }),
    };
  };
  return { ...plan, nodes: plan.nodes.map(mark), controlPlanes: plan.controlPlanes.map(mark) };
}
