import type { Stack } from '@pulumi/pulumi/automation';
import { extname } from 'node:path';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { named } from '@prox-ops/operations/runtime/words';
import { sayResult } from '../../../tools/print';
import { planBatches } from '../../plan/batches';
import { heldLines } from '../../plan/heldNodes';
import { addSummary } from '../../features/automation/ci/job';
import { CommandError, ExitCode } from '../../run/exit';
import { leaseIn } from '../../rollout/common/lease';
import { interruptedSettings } from '../../rollout/methods/nodesInProgress';
import { refuseWrongNodes } from '../../rollout/commands/rollPass';
import { type MachineDifference, type Plan } from '../../plan/rollPlan';
import { planJson } from '../../show/planJson';
import { planMarkdown } from '../../show/planMarkdown';
import { planText } from '../../show/planView';
import { preflightReport, type PreflightReport } from '../../plan/preflightReport';
import { planAsRoll, previewAsRoll } from '../../rollout/commands/previewAsRoll';
import { openStack } from '../../engine/project/project';
import { previewRollbacks } from '../../features/backup/rollbacks';
import type { EarlyBlockersListener, Request } from '../../rollout/common/request';
import { showingEarlyBlockers, requestFrom, type PlanFlags } from './planOptions';
import { type ExitCodeFlag, exitCodeOfPlan } from '../pending';
import { hasOutdatedComponents, plannedComponents } from '../../rollout/cluster/talosManifests';
import { type CommonOptions, filesToWrite, projectFrom } from './options';
import { StackView } from '../../engine/view';
import type { RolloutContext } from '../../plan/rolloutContext';

export interface PlanCommandOptions extends CommonOptions, PlanFlags, ExitCodeFlag {
  /** Files to write. The file extension selects the format. */
  out?: string[];
}

const FORMATS: Record<string, (stack: string, plan: Plan, report: PreflightReport) => string> = {
  '.json': (stack, plan, report) => `${JSON.stringify(planJson(stack, plan, report), null, 2)}\n`,
  '.md': planMarkdown,
  '.txt': (_, plan, report) => `${planText(plan, report)}\n`,
};

/**
 * `prox-ops plan`: shows what `roll` would do and what blocks it. Changes nothing.
 * @param notShownYet is called right before the plan is printed.
 */
export async function planCommand(
  flags: PlanCommandOptions,
  notShownYet: (differences: MachineDifference[]) => MachineDifference[],
): Promise<ExitCode> {
  const files = filesToWrite(flags.out, FORMATS);
  const project = projectFrom(flags);
  const stack = await openStack(project);
  await previewRollbacks(project, stack);
  const request = requestFrom(stack, flags);
  const { plan, report, cluster } = await readWholePlan(stack, request, showingEarlyBlockers(flags));
  for (const file of files) replaceFile(file, FORMATS[extname(file)]?.(stack.name, plan, report) ?? '');
  addSummary(planMarkdown(stack.name, plan, report));
  const text = planText(plan, { ...report, differences: notShownYet(report.differences ?? []) });
  sayResult(flags, planJson(stack.name, plan, report), text);
  if (report.blockers.length > 0) return ExitCode.blocked;
  if (flags.exitCode !== true) return ExitCode.ok;
  const known = { machines: cluster.machines, lease: leaseIn(cluster) };
  return exitCodeOfPlan(plan, known, () => hasOutdatedComponents(stack));
}

/** What `plan` shows. @throws CommandError for a node that is unknown, or that no rollout would change. */
export async function readWholePlan(
  stack: Stack,
  request: Request,
  onEarlyBlockers?: EarlyBlockersListener,
): Promise<{ plan: Plan; report: PreflightReport; cluster: RolloutContext }> {
  const view = new StackView(stack);
  await refuseWrongNodes(view, request);
  const { previewed, cluster } = await previewAsRoll(view, request, { onEarlyBlockers });
  const planned = await planAsRoll(stack, previewed, cluster, request);
  refuseCurrent(planned, request.nodes);
  const components = await plannedComponents(stack, { ...planned, nodes: planned.pending }, cluster);
  const plan = { ...planned, components, takenBack: interruptedSettings({ stack }, leaseIn(cluster)) };
  const report = await preflightReport(stack, plan, cluster);
  const { parallel } = request;
  if (parallel > 1) report.parallelPlan = { parallel, batches: planBatches(plan.nodes, cluster, request) };
  return { plan, report, cluster };
}

function refuseCurrent({ pending, held }: Plan, names: string[] = []): void {
  const others = pending.map(({ name }) => name);
  const current = names.filter((name) => !others.includes(name));
  if (current.length === 0) return;
  const changing = others.length > 0 ? `A rollout would change ${named(others, Infinity)}.` : 'No node would change.';
  const verb = current.length === 1 ? 'matches' : 'match';
  const nothing = `There is nothing to plan for ${named(current)}, which ${verb} the stack file. ${changing}`;
  throw new CommandError([nothing, ...heldLines(held)].join('\n'));
}
