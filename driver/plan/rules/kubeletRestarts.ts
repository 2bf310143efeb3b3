import { isDeepStrictEqual } from 'node:util';
import type { Pod } from '@prox-ops/operations/clients/kubernetesObjects';
import { kubeletRestartFindings } from '@prox-ops/operations/preflight/rules/pods/kubeletRestarts';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { differencesOfKind } from '../../../config/planner/differences';
import type { ResourceChange } from '../../engine/pulumi/changes';
import { NODE_READY_TYPE } from '../../engine/state/state';
import type { PlannedNode } from '../rollPlan';
import type { Method } from '@prox-ops/operations/runtime/contract/nodeChange';

interface Planned {
  nodes: (Pick<PlannedNode, 'name' | 'differences'> & Method)[];
  changes?: Pick<ResourceChange, 'type' | 'node' | 'before' | 'after'>[];
}

/** The nodes whose kubelet restarts without a drain, grouped by when. */
function restartingKubelets({ nodes, changes = [] }: Planned): string[][] {
  const restarts = ({ differences, ...method }: Planned['nodes'][number]): boolean =>
    method.action === 'apply'
      ? differencesOfKind(differences, 'setting').some(({ name }) => name.startsWith('machine.kubelet.'))
      : method.action === 'kubernetes' && method.part !== 'control plane';
  // The kubelet of a worker has its taints as a setting. Nodes without another change get them in one update.
  const tainted = changes.flatMap(({ type, node, before, after }) =>
    type === NODE_READY_TYPE && node && before && after && !isDeepStrictEqual(before['taints'], after['taints'])
      ? [node]
      : [],
  );
  const alone = nodes.filter((one) => restarts(one) || (one.action === 'apply' && tainted.includes(one.name)));
  const together = tainted.filter((name) => !nodes.some((one) => one.name === name));
  const names = [...new Set(alone.map(({ name }) => name))];
  return [...names.map((name) => [name]), ...(together.length > 0 ? [together] : [])];
}

/** What pauses on these nodes. */
export function kubeletRestarts(plan: Planned, pods: Pod[] = []): Finding[] {
  return kubeletRestartFindings(restartingKubelets(plan), pods);
}
