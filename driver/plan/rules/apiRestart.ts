import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { differencesOfKind } from '../../../config/planner/differences';
import type { PlannedNode } from '../rollPlan';
import type { Method } from '@prox-ops/operations/runtime/contract/nodeChange';

type Planned = Pick<PlannedNode, 'name' | 'role' | 'differences'> & Method;

/** The pause of the only API server in a change without a drain. One with a drain has its own warning. */
export function apiRestart(nodes: Planned[], controlPlanes: number): Finding[] {
  const node = nodes.find((one) => one.role === 'controlplane' && restartsApiServer(one))?.name;
  if (controlPlanes > 1 || node === undefined) return [];
  const message = `The Kubernetes API will be down while its server restarts, because ${node} is the only control plane. Pods keep running.`;
  return [findingsAbout('node').warning('only-api-server', { node, object: 'the Kubernetes API', message })];
}

function restartsApiServer(change: Planned): boolean {
  const { action, differences } = change;
  if (action === 'kubernetes') return change.part !== 'kubelet';
  return (
    action === 'apply' &&
    differencesOfKind(differences, 'setting').some(({ name }) => name.startsWith('cluster.apiServer.'))
  );
}
