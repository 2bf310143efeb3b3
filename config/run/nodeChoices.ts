import { type RunContext, keptInPlace } from '@prox-ops/operations/runtime/contract/runContext';
import type { ClusterPlan, NodePlan } from '../plan';

/** The plan with what this run has chosen for single nodes. */
export function withRunChoices(plan: ClusterPlan, run: RunContext): ClusterPlan {
  const withChoices = ({ keeps: always = [], ...node }: NodePlan): NodePlan => {
    const own = run.nodes?.[node.name] ?? {};
    const { restored: kept, kubelet, change, found = {} } = own;
    const inPlace = keptInPlace(own);
    const isReplaced = change?.action === 'replace';
    const systemDisk = change && 'systemDisk' in change ? change.systemDisk : 'full';
    const { talos, kubernetes } = inPlace?.release ?? node.release;
    const migrated = isReplaced ? undefined : found.migrated;
    const undecided = (found.undecided ?? []).filter((key) => inPlace?.vm?.[key] === undefined);
    const keeps = isReplaced ? [] : [...(own.keepsNothing ? [] : always), ...undecided];
    return {
      ...node,
      ...(migrated?.home === node.host && { host: migrated.host, home: node.host }),
      ...(change?.action === 'upgrade' && { upgraded: true }),
      ...(systemDisk !== 'full' && { linked: true }),
      ...(systemDisk === 'copied' && { awaitsDisk: true }),
      ...(kept !== undefined && { kept }),
      ...(inPlace && { inPlace, release: { ...node.release, talos, kubernetes } }),
      ...(keeps.length > 0 && { keeps }),
      ...(kubelet !== undefined && { kubelet }),
    };
  };
  return { ...plan, nodes: plan.nodes.map(withChoices), controlPlanes: plan.controlPlanes.map(withChoices) };
}
