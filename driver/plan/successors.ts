import type { VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { drawbacksIn } from '../../config/machines/drawbacks';
import { type NodePlan, planCluster } from '../../config/plan';
import type { PlannerChange } from '../../config/planner/change';
import { compareMachine, type ComparisonSources } from './machines/compare';
import { isProtected } from './machines/vm';

type Sources = Pick<ComparisonSources, 'config' | 'state'>;

/**
 * Notes for the planner how the next VM of each node would be worse than its present one.
 * @param optionsOf the options of a node's VM in Proxmox, if they were read.
 */
export function withDrawbacks<T extends PlannerChange>(
  nodes: T[],
  sources: Sources,
  optionsOf: (node: string) => VmOptions | undefined,
): T[] {
  const mayGetNewVm = ({ action, metal }: T): boolean => action === 'replace' && !metal;
  if (!nodes.some(mayGetNewVm)) return nodes;
  const drawbacksOf = drawbacksIn(sources.config);
  const plans = planCluster(sources.config).nodes;
  return nodes.map((node) => {
    const plan = plans.find(({ name }) => name === node.name);
    if (!plan || !mayGetNewVm(node)) return node;
    const options = optionsOf(node.name);
    const { hasKubeSpan, ...others } = drawbacksOf(node.name, options && lostOptions(sources, plan, options));
    const keepsAddress = !node.differences.some(({ kind }) => kind === 'address');
    return { ...node, againstNewVm: { ...others, ...(hasKubeSpan && keepsAddress && { hasKubeSpan }) } };
  });
}

/** The preflight blocks a replacement for these. */
function lostOptions(sources: Sources, plan: NodePlan, options: VmOptions): string[] {
  const { vm } = compareMachine({ ...sources, encrypted: [] }, plan, { gets: 'vm', next: undefined }, { options });
  const lost = vm.filter(({ vanishes, isIntended }) => vanishes && !isIntended).map(({ setting }) => setting);
  return isProtected(options) ? [...lost, 'protection'] : lost;
}
