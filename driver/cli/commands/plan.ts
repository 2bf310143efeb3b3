import { writeFile } from 'node:fs/promises';
import { extname } from 'node:path';
import { named } from '@prox-ops/operations/runtime/words';
import { sayResult } from '../../../tools/print';
import { planBatches } from '../../plan/batches';
import { addSummary } from '../ci/job';
import { CommandError, ExitCode } from '../../run/exit';
import { leaseIn } from '../../rollout/lease';
import { interruptedSettings } from '../../rollout/nodesInProgress';
import { ownNode } from '../../rollout/ownNode';
import { refuseUnknownNodes } from '../../rollout/roll';
import { planRoll, type RollPlan } from '../../plan/plan';
import { planJson, planMarkdown, planText } from '../../show/plan';
import { preflightReport, type PreflightReport } from '../../plan/preflightReport';
import { readRolloutContext, type RolloutContext } from '../../plan/rolloutContext';
import { openStack } from '../../engine/project';
import { previewRollbacks } from '../../features/backup/rollbacks';
import { completePlan, inOrder } from '../../rollout/nodeOrder';
import type { StrategyOptions } from '../../rollout/strategy';
import { plannedComponents } from '../../rollout/talosManifests';
import { type CommonOptions, filesToWrite, projectFrom } from './options';

export interface PlanCommandOptions extends CommonOptions, StrategyOptions {
  nodes?: string[];
  /** Replace up to this many workers at once; default 1. */
  parallel?: number;
  /** Files to write. The file extension selects the format. */
  out?: string[];
}

const FORMATS: Record<string, (stack: string, plan: RollPlan, report: PreflightReport) => string> = {
  '.json': (stack, plan, report) => `${JSON.stringify(planJson(stack, plan, report), null, 2)}\n`,
  '.md': planMarkdown,
  '.txt': (_, plan, report) => `${planText(plan, report)}\n`,
};

/** `prox-ops plan`: shows what `roll` would do and what blocks it. Changes nothing. */
export async function planCommand(options: PlanCommandOptions): Promise<ExitCode> {
  const files = filesToWrite(options.out, FORMATS);
  const project = projectFrom(options);
  const stack = await openStack(project);
  await previewRollbacks(project, stack);
  await refuseUnknownNodes(stack, options.nodes);
  const [previewed, cluster] = await Promise.all([planRoll(stack), readRolloutContext(stack)]);
  const all = await completePlan(stack, previewed, cluster, options);
  const selected = selectNodes(all, options.nodes);
  const components = await plannedComponents(stack, all, cluster);
  const takenBack = interruptedSettings({ stack }, leaseIn(cluster));
  const plan = { ...selected, components, takenBack, nodes: inOrder(selected.nodes, cluster.config, options) };
  const report = {
    ...(await preflightReport(stack, plan, cluster)),
    ...parallelPlanFor(plan, cluster, options.parallel),
  };
  const as = (ending: string) => FORMATS[ending]?.(stack.name, plan, report) ?? '';
  for (const file of files) await writeFile(file, as(extname(file)));
  addSummary(planMarkdown(stack.name, plan, report));
  sayResult(options, planJson(stack.name, plan, report), planText(plan, report));
  return report.blockers.length > 0 ? ExitCode.blocked : ExitCode.ok;
}

/** Which workers could be replaced at once, in the current state of the cluster. */
function parallelPlanFor(plan: RollPlan, cluster: RolloutContext, parallel = 1): Pick<PreflightReport, 'parallelPlan'> {
  if (parallel < 2) return {};
  return { parallelPlan: { parallel, batches: planBatches(plan.nodes, cluster, { parallel, ownNode: ownNode() }) } };
}

function selectNodes(plan: RollPlan, names: string[] | undefined): RollPlan {
  if (!names) return plan;
  const current = names.filter((name) => !plan.nodes.some((node) => node.name === name));
  if (current.length > 0) {
    const others = [...new Set(plan.nodes.map((node) => node.name))];
    const changing = others.length > 0 ? `A rollout would change ${named(others, Infinity)}.` : 'No node would change.';
    const verb = current.length === 1 ? 'matches' : 'match';
    throw new CommandError(`There is nothing to plan for ${named(current)}, which ${verb} the stack file. ${changing}`);
  }
  return { ...plan, nodes: plan.nodes.filter(({ name }) => names.includes(name)) };
}
