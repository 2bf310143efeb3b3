import type { Pod } from '@prox-ops/operations/clients/kubernetesObjects';
import { kubeletRestartFindings } from '@prox-ops/operations/preflight/kubeletRestarts';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import { ofKind } from '../../config/planner/differences';
import type { PlannedNode } from './rollPlan';

type Planned = Pick<PlannedNode, 'name' | 'action' | 'part' | 'differences'>;

/** What pauses on the nodes whose kubelet restarts without a drain. */
export function kubeletRestarts(planned: Planned[], pods: Pod[] = []): Finding[] {
  const restarts = ({ action, part, differences }: Planned): boolean =>
    action === 'apply'
      ? ofKind(differences, 'setting').some(({ name }) => name.startsWith('machine.kubelet.'))
      : action === 'kubernetes' && part !== 'control plane';
  const names = planned.filter(restarts).map(({ name }) => name);
  return kubeletRestartFindings(names, pods);
}
