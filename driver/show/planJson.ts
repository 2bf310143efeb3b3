import { pick } from 'es-toolkit/object/pick';
import { published } from '@prox-ops/operations/runtime/findings/published';
import type { Plan } from '../plan/rollPlan';
import type { PreflightReport } from '../plan/preflightReport';
import { vmEffects } from '../plan/vmEffects';
import type { Plan as PublicPlan } from '../run/results';
import { whyOf } from './reasons';
import { usersLossesJson } from './usersResources';
import { nextVmIdOf } from '@prox-ops/operations/runtime/contract/nodeChange';

/** Version of the output of `prox-ops plan --json` (docs/commands.md). Increase it when the meaning of a field changes. */
const JSON_VERSION = 1;

export function planJson(stack: string, plan: Plan, report: PreflightReport): object {
  const brief = ({ urn, ops }: { urn: string; ops: string[] }) => ({ urn, ops });
  const nodes = plan.nodes.map((node, index) => ({
    order: index + 1,
    ...pick(node, ['name', 'role']),
    vmId: nextVmIdOf(node),
    ...pick(node, ['from', 'to', 'action']),
    why: whyOf(node),
    watch: node.watch,
    expected: report.expected[node.name],
    replicas: report.replicas[node.name],
    storage: report.storage[node.name],
  }));
  return {
    version: JSON_VERSION,
    stack,
    ready: report.blockers.length === 0,
    nodes,
    prepare: plan.prepare.map(brief),
    inPlace: plan.remaining.map(brief),
    ownResources: usersLossesJson(plan),
    ...(plan.held.length > 0 && { held: plan.held }),
    ...(plan.takenBack.length > 0 && { takenBack: plan.takenBack }),
    ...(plan.components.length > 0 && { components: plan.components }),
    effects: vmEffects(plan.remaining),
    differences: report.differences,
    blockers: report.blockers.map(published),
    warnings: report.warnings.map(published),
    ...(report.window && { window: report.window }),
    ...(report.parallelPlan && {
      parallel: report.parallelPlan.parallel,
      batches: report.parallelPlan.batches.map(({ nodes, ...how }) => ({
        nodes: nodes.map(({ name }) => name),
        ...how,
      })),
    }),
  } satisfies PublicPlan;
}
