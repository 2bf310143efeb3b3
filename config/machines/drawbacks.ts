import { settingSubject } from '@prox-ops/operations/preflight/rules/proxmox/lostSettings';
import { subjectOn } from '@prox-ops/operations/workloads/accepted';
import { inOlderForm } from '@prox-ops/operations/talosForm/olderForm';
import { planCluster } from '../plan';
import { mergedDocuments } from '../reading/merged';
import { valueAt } from '../reading/values';
import type { StackConfig } from '../schema';
import { tracedLayers } from './machinePatches';

/**
 * How the next VM of a node would be worse than its present one. See `ReasonsToKeepVm`.
 * @returns a function of a node's name, and of what its VM in Proxmox would lose. Without that, `unmanaged` counts.
 */
export function drawbacksIn(
  config: StackConfig,
): (node: string, lost?: string[]) => { wouldLose?: string[]; hasKubeSpan?: true } {
  const inKubeSpan = kubeSpanNodes(config);
  return (node, lost = config.nodes[node]?.unmanaged ?? []) => {
    const wouldLose = lost.filter(
      (setting) => !config.rollout.acceptMissing.includes(subjectOn(node, settingSubject(setting))),
    );
    return { ...(wouldLose.length > 0 && { wouldLose }), ...(inKubeSpan.includes(node) && { hasKubeSpan: true }) };
  };
}

/**
 * The nodes that reach their peers through KubeSpan. Talos' discovery service keeps the entry of a deleted machine for up to 30
 * minutes. A new VM has the same address and another identity, and the peers give that address to the identity that sorts first.
 */
function kubeSpanNodes(config: StackConfig): string[] {
  const { nodes } = planCluster(config);
  if (nodes.length < 2) return [];
  return nodes.flatMap((node) => {
    const documents = inOlderForm(mergedDocuments(tracedLayers(config, node, '').map(({ patch }) => patch)));
    const own = documents.find(({ kind }) => kind === 'KubeSpanConfig');
    const settings = own ?? valueAt(documents[0], ['machine', 'network', 'kubespan']);
    return valueAt(settings, ['enabled']) === true ? node.name : [];
  });
}
