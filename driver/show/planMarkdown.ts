import { sum } from 'es-toolkit/math/sum';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import { counted, named } from '@prox-ops/operations/runtime/words';
import { heldLines } from '../plan/heldNodes';
import { remainingInRun, type PlannedNode, type Plan } from '../plan/rollPlan';
import type { PreflightReport } from '../plan/preflightReport';
import { duration, fromTo } from '../run/format';
import { differencesMarkdown } from './differences';
import { markdownTable, markdownText, shortened } from './markdown';
import { reasonsText } from './reasons';
import { usersLosses } from '../engine/state/usersResources';
import { usersLossLines } from './usersResources';
import { byCause } from '../run/findingGroups';
import {
  effectLines,
  namesByVerb,
  namesOf,
  nothingText,
  orderText,
  otherChanges,
  shownAction,
  storagePlanLines,
  watchLines,
} from './planView';
import { nextVmIdOf } from '@prox-ops/operations/runtime/contract/nodeChange';

/** Formats the plan for a pull request comment and a step summary. Blockers come first. */
export function planMarkdown(stack: string, plan: Plan, report: PreflightReport): string {
  const { blockers, warnings } = report;
  const parts = [
    `### Plan: ${markdownText(stack)}\n\n${headline(plan, report)}\n`,
    ...(report.window ? [`${markdownText(report.window.text)}\n`] : []),
    ...heldLines(plan.held).map((line) => `⚠️ ${markdownText(line)}\n`),
    ...(blockers.length > 0 ? [`#### Blockers\n\n${findingsTable(blockers)}`] : []),
    ...usersLossLines(usersLosses(remainingInRun(plan))).map((line) => `⚠️ ${markdownText(line)}\n`),
    ...(plan.nodes.length > 0 ? [nodesTable(plan.nodes, report)] : []),
    ...[orderText(plan.nodes, report.parallelPlan?.parallel ?? 1), ...storagePlanLines(plan.nodes, report)]
      .filter(Boolean)
      .map((line) => `${markdownText(line)}\n`),
    ...watchLines(plan.nodes).map((line) => `${line}\n`),
    ...batchTable(report),
    ...otherChangesList(plan),
    ...differencesMarkdown(report.differences),
    ...plan.components.map((component) => `Update ${markdownText(component)}.\n`),
    ...(warnings.length > 0
      ? [
          `<details><summary>${counted(byCause(warnings).length, 'warning')}</summary>\n\n${findingsTable(warnings)}\n</details>\n`,
        ]
      : []),
  ];
  return shortened(parts.join('\n'), '`npx prox-ops plan`');
}

function headline(plan: Plan, report: PreflightReport): string {
  const { nodes: planned, prepare, remaining, components, manualChanges, held } = plan;
  const { blockers, expected } = report;
  if (planned.length + prepare.length + remaining.length + components.length + blockers.length === 0)
    return `${manualChanges.length + held.length > 0 ? '⚠️' : '✅'} ${nothingText(plan)}`;
  const times = namesOf(planned).map((name) => expected[name]?.ms);
  const total = times.every((ms) => ms !== undefined) ? sum(times) : undefined;
  const methods = namesByVerb(planned).map(([verb, names]) => `${verb} ${counted(names.length, 'node')}`);
  const what = methods.length > 0 ? named(methods, Infinity) : 'no node changes';
  const long = total === undefined || planned.length === 0 ? '' : `, about ${duration(total)}`;
  const verdict = blockers.length === 0 ? '✅ ready' : `❌ blocked by ${counted(byCause(blockers).length, 'problem')}`;
  const { parallel } = report.parallelPlan ?? {};
  const most = parallel === undefined ? 'one at a time' : `up to ${parallel} workers at the same time`;
  return `**${verdict}**: ${what}${long}${times.length > 1 ? `, ${most}` : ''}.`;
}

function nodesTable(planned: PlannedNode[], { expected }: PreflightReport): string {
  const rows = planned.map((node, index) => {
    const { name, role, from, to } = node;
    const action = shownAction(node);
    const { ms } = expected[name] ?? {};
    const expectedText = ms === undefined ? 'unknown' : duration(ms);
    return [
      `${index + 1}`,
      name,
      role,
      `${nextVmIdOf(node) || ''}`,
      fromTo(from, to),
      action,
      reasonsText(node),
      expectedText,
    ];
  });
  return markdownTable(['', 'Node', 'Role', 'VM', 'Talos', 'Action', 'Why', 'Expected'], rows);
}

function batchTable({ parallelPlan }: PreflightReport): string[] {
  if (!parallelPlan) return [];
  const rows = parallelPlan.batches.map(({ nodes, alone }, index) => {
    return [`${index + 1}`, nodes.map(({ name }) => name).join(', '), alone ?? ''];
  });
  return [markdownTable(['', 'At the same time', 'Why alone'], rows)];
}

function otherChangesList(plan: Plan): string[] {
  const lines = [...otherChanges(plan).filter(Boolean), ...effectLines(plan)].map((line) => `- ${markdownText(line)}`);
  return lines.length === 0 ? [] : [`${lines.join('\n')}\n`];
}

function findingsTable(list: Finding[]): string {
  const rows = byCause(list).map(({ message = '', next }) => [message, next?.text ?? '']);
  return markdownTable(['Problem', 'What to do'], rows);
}
