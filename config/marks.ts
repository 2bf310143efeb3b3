import type { RunContext } from '@prox-ops/operations/lifecycle/runContext';
import type { ClusterPlan, NodePlan } from './plan';

/** Marks the nodes that this run treats differently. */
export function markNodes(plan: ClusterPlan, run: RunContext): ClusterPlan {
  const { upgradedInPlace = [], linkedClones = [], restored = {}, keptKubelets = {} } = run;
  const mark = (node: NodePlan): NodePlan => {
    const [kept, kubelet] = [restored[node.name], keptKubelets[node.name]];
    return {
      ...node,
      ...(upgradedInPlace.includes(node.name) && { upgraded: true }),
      ...(linkedClones.includes(node.name) && { linked: true }),
      ...(kept !== undefined && { kept }),
      ...(kubelet !== undefined && { kubelet }),
    };
  };
  return { ...plan, nodes: plan.nodes.map(mark), controlPlanes: plan.controlPlanes.map(mark) };
}
