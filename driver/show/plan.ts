import type { NodeStorage } from '@prox-ops/operations/preflight/nodeStorage';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import { mismatchText } from '@prox-ops/operations/runtime/errors';
import type { PlannedNode, RollPlan } from '../plan/plan';
import type { ParallelPlan, PreflightReport } from '../plan/preflightReport';
import { changesSettings, keepsVm } from '../plan/settings';
import { vmEffects } from '../plan/vmEffects';
import { bytesText, duration, fromTo, groupedBy } from '../run/format';
import { differenceLines, differencesMarkdown } from './differences';
import { markdownTable, markdownText, shortened } from './markdown';
import { reasonsText, resourcesText } from './resourceWords';
import { textTable, wrapped } from './table';

/** Version of the output of `prox-ops plan --json` (docs/checks.md). Increase it when the meaning of a field changes. */
const JSON_VERSION = 1;

export function planJson(stack: string, plan: RollPlan, report: PreflightReport): object {
  const brief = ({ urn, ops }: { urn: string; ops: string[] }) => ({ urn, ops });
  const nodes = plan.nodes.map(({ name, role, vmId, from, to, action, why, watch }, index) => ({
    order: index + 1,
    name,
    role,
    vmId,
    from,
    to,
    action,
    why,
    watch,
    expected: report.expected[name],
    replicas: report.replicas[name],
    storage: report.storage[name],
  }));
  return {
    version: JSON_VERSION,
    stack,
    ready: report.blockers.length === 0,
    nodes,
    prepare: plan.prepare.map(brief),
    inPlace: plan.inPlace.map(brief),
    ...(plan.takenBack?.length && { takenBack: plan.takenBack }),
    ...(plan.components?.length && { components: plan.components }),
    effects: vmEffects(plan.inPlace),
    differences: report.differences,
    blockers: report.blockers,
    warnings: report.warnings,
    ...(report.window && { window: report.window }),
    ...(report.parallelPlan && {
      parallel: report.parallelPlan.parallel,
      batches: report.parallelPlan.batches.map(({ nodes, ...how }) => ({
        nodes: nodes.map(({ name }) => name),
        ...how,
      })),
    }),
  };
}

/** Formats the plan for the terminal. Without a preflight report, it has no expected times, blockers and warnings. */
export function planText(
  plan: RollPlan,
  report?: PreflightReport,
  parallel = report?.parallelPlan?.parallel ?? 1,
): string {
  const { nodes, prepare, inPlace, removed = [], components = [], takenBack = [] } = plan;
  const nothing = [nodes, prepare, inPlace, removed, components, takenBack].every(({ length }) => length === 0);
  const lines = nothing ? ['Nothing to do: all nodes match the stack file.'] : changes(plan, report, parallel);
  return [...lines, ...differenceLines(report?.differences), ...(report ? verdict(report, nothing) : [])].join('\n');
}

function changes(plan: RollPlan, report: PreflightReport | undefined, parallel: number): string[] {
  const lines: string[] = [];
  for (const vm of plan.removed ?? []) lines.push(`Remove ${vm}: a killed run left it half created.`);
  for (const name of plan.takenBack ?? [])
    lines.push(`${name} gets its previous settings back first, because their change was interrupted.`);
  if (plan.prepare.length > 0) lines.push(`First, before any node changes: ${resourcesText(plan.prepare)}.`);
  if (plan.nodes.length > 0) {
    lines.push(
      nodesTable(plan.nodes),
      ...reasonLines(plan.nodes),
      orderText(plan.nodes, parallel),
      ...watchLines(plan.nodes),
      ...batchLines(report?.parallelPlan),
    );
    if (report) lines.push(...bases(plan.nodes, report), ...storageLines(plan.nodes, report));
  }
  if (plan.inPlace.length > 0) lines.push(`Last, without replacing a node: ${resourcesText(plan.inPlace)}.`);
  for (const { vm, effect, why } of vmEffects(plan.inPlace)) lines.push(`  ${vm} ${effect}: ${why.join(', ')}`);
  for (const component of plan.components ?? []) lines.push(`Update ${component}.`);
  return lines;
}

function nodesTable(nodes: PlannedNode[]): string {
  const rows = nodes.map(({ name, role, vmId, from, to, action }, index) => [
    index + 1,
    name,
    role,
    vmId || '',
    fromTo(from, to),
    action,
  ]);
  return textTable(['', 'node', 'role', 'VM', 'release', 'action'], rows);
}

/** One line for the nodes that have the same reasons. */
function reasonLines(nodes: PlannedNode[]): string[] {
  const groups = [...groupedBy(nodes, ({ why }) => reasonsText(why))].filter(([why]) => why !== '');
  return groups.map(([why, same]) => wrapped(`${same.map(({ name }) => name).join(', ')}: ${why}.`, undefined, 2));
}

function orderText(nodes: PlannedNode[], parallel: number): string {
  const inPlace = new Set(nodes.filter(keepsVm).map(({ name }) => name)).size;
  const how =
    inPlace === 0 ? 'A replacement cannot be undone once its VM is deleted.' : `${inPlace} node(s) keep their VM.`;
  if (parallel < 2) return `One at a time, in this order. ${how}`;
  return `In this order, up to ${parallel} workers at the same time when it is safe. ${how}`;
}

function watchLines(nodes: PlannedNode[]): string[] {
  const watched = nodes.filter(({ watch = 0 }) => watch > 0);
  const groups = [...groupedBy(watched, ({ watch = 0 }) => duration(watch * 1000))];
  const times = groups.map(([time, same], index) =>
    index > 0 && index === groups.length - 1 && watched.length === nodes.length && same.length > 1
      ? `${time} after each of the others`
      : `${time} after ${same.map(({ name }) => name).join(', ')}`,
  );
  const takenBack = 'A node that fails with new settings gets its previous ones back.';
  return [
    ...(times.length > 0 ? [wrapped(`The health checks keep running for ${times.join('; ')}.`, undefined, 2)] : []),
    ...(nodes.some(changesSettings) ? [takenBack] : []),
  ];
}

const VERBS: Partial<Record<PlannedNode['action'], string>> = {
  upgrade: 'upgrade',
  kubernetes: 'change Kubernetes of',
  apply: 'apply new settings to',
  reboot: 'reboot',
  restart: 'restart',
};

/** How many nodes get each method, by its verb. A Kubernetes update has two entries for a control plane. */
export function methodCounts(nodes: PlannedNode[]): Map<string, number> {
  const groups = groupedBy(nodes, ({ action }) => VERBS[action] ?? 'replace');
  return new Map([...groups].map(([verb, same]) => [verb, new Set(same.map(({ name }) => name)).size]));
}

/** Workers that could be replaced at the same time now. A rollout checks again before each batch. */
function batchLines(plan: ParallelPlan | undefined): string[] {
  return (plan?.batches ?? []).map(({ nodes, alone }, index) => {
    const names = nodes.map(({ name }) => name).join(', ');
    return `  ${index + 1}. ${names}${alone === undefined ? ': at the same time' : ` alone: ${alone}`}`;
  });
}

/** The expected times with their basis, grouped by node. */
function bases(nodes: PlannedNode[], { expected }: PreflightReport): string[] {
  const groups = groupedBy([...new Set(nodes.map(({ name }) => name))], (name) => {
    const { ms, basis = '' } = expected[name] ?? {};
    return `${ms === undefined ? 'unknown' : duration(ms)} (${basis})`;
  });
  return [...groups].map(([basis, names]) => `Expected time of ${names.join(', ')}: ${basis}.`);
}

const FATES: Record<NodeStorage['fate'], string> = {
  stays: 'stays on its disk, only changes are copied',
  moved: 'moved to other nodes first',
  rebuilt: 'copied again from other nodes',
  lost: 'deleted with its VM',
};

/** What each storage system keeps on the nodes, and what happens to it. */
function storageLines(nodes: PlannedNode[], { storage }: PreflightReport): string[] {
  return [...new Set(nodes.map(({ name }) => name))].flatMap((name) =>
    (storage[name] ?? []).map(({ system, copies, bytes, fate }) => {
      const size = bytes > 0 ? `, ${bytesText(bytes)}` : '';
      return `Data on ${name}: ${system}, ${copies} volume(s)${size}: ${FATES[fate]}.`;
    }),
  );
}

function verdict({ blockers, warnings, window }: PreflightReport, nothing: boolean): string[] {
  const lines = window ? [window.text] : [];
  if (warnings.length > 0) lines.push('', `${warnings.length} warning(s):`, ...warnings.flatMap(findingLines));
  if (blockers.length > 0) lines.push('', `BLOCKED by ${blockers.length}:`, ...blockers.flatMap(findingLines));
  else if (!nothing) lines.push('', 'Ready: nothing blocks the rollout.');
  return lines;
}

/** A finding of a plan or of an event log. */
type ShownFinding = Omit<Finding, 'node' | 'topic'> & { node?: string | undefined };

/** Formats a finding in three lines: object, expected and found, remedy. */
export function findingLines({ severity, node, object, remedy, ...wrong }: ShownFinding): string[] {
  const mark = severity === 'blocker' ? '✗' : '!';
  return [
    `  ${mark} ${node === undefined ? '' : `${node}: `}${object}`,
    `      ${mismatchText(wrong, 'check')}`,
    `      -> ${remedy}`,
  ];
}

/** Formats the plan for a pull request comment and a step summary. Blockers come first. */
export function planMarkdown(stack: string, plan: RollPlan, report: PreflightReport): string {
  const { blockers, warnings } = report;
  const parts = [
    `### Plan: ${markdownText(stack)}\n\n${headline(plan, report)}\n`,
    ...(report.window ? [`${markdownText(report.window.text)}\n`] : []),
    ...(blockers.length > 0 ? [`#### Blockers\n\n${findings(blockers)}`] : []),
    ...(plan.nodes.length > 0 ? [nodes(plan.nodes, report)] : []),
    ...watchLines(plan.nodes).map((line) => `${line}\n`),
    ...batchTable(report),
    ...others(plan),
    ...differencesMarkdown(report.differences),
    ...(plan.components ?? []).map((component) => `Update ${markdownText(component)}.\n`),
    ...(warnings.length > 0
      ? [`<details><summary>${warnings.length} warning(s)</summary>\n\n${findings(warnings)}\n</details>\n`]
      : []),
  ];
  return shortened(parts.join('\n'), '`npx prox-ops plan`');
}

function headline({ nodes: planned, prepare, inPlace, components = [] }: RollPlan, report: PreflightReport): string {
  const { blockers, expected } = report;
  if (planned.length + prepare.length + inPlace.length + components.length === 0)
    return '✅ Nothing to do: all nodes match the stack file.';
  const times = planned.map(({ name }) => expected[name]?.ms);
  const total = times.every((ms) => ms !== undefined) ? times.reduce((sum, ms) => sum + ms, 0) : undefined;
  const kept = planned.filter(({ action }) => action === 'upgrade').length;
  // A Kubernetes update has up to two entries per node. Every node has the one for the kubelet.
  const updated = planned.filter(({ part }) => part === 'kubelet').length;
  const replaced = planned.filter((node) => !keepsVm(node)).length;
  const settings = planned.filter(changesSettings).length;
  const configured = settings === 0 ? '' : `, ${settings} to get new settings`;
  const kubernetes = updated === 0 ? '' : `, ${updated} to change Kubernetes in place`;
  const what = `${replaced} node(s) to replace, ${kept} to upgrade in place${kubernetes}${configured}`;
  const long = total === undefined || planned.length === 0 ? '' : `, about ${duration(total)}`;
  const verdict = blockers.length === 0 ? '✅ ready' : `❌ blocked by ${blockers.length}`;
  const { parallel } = report.parallelPlan ?? {};
  const most = parallel === undefined ? 'one at a time' : `up to ${parallel} workers at the same time`;
  return `**${verdict}**: ${what}${long}, ${most}.`;
}

function nodes(planned: PlannedNode[], { expected }: PreflightReport): string {
  const rows = planned.map(({ name, role, vmId, from, to, action, why }, index) => {
    const { ms } = expected[name] ?? {};
    const expectedText = ms === undefined ? 'unknown' : duration(ms);
    return [`${index + 1}`, name, role, `${vmId || ''}`, fromTo(from, to), action, reasonsText(why), expectedText];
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

function others({ prepare, inPlace }: RollPlan): string[] {
  const lines = [
    ...(prepare.length > 0 ? [`- First, before any node changes: ${markdownText(resourcesText(prepare))}.`] : []),
    ...(inPlace.length > 0 ? [`- Last, without replacing a node: ${markdownText(resourcesText(inPlace))}.`] : []),
    ...vmEffects(inPlace).map(({ vm, effect, why }) => `- ${markdownText(`${vm} ${effect}: ${why.join(', ')}`)}`),
  ];
  return lines.length === 0 ? [] : [`${lines.join('\n')}\n`];
}

function findings(list: Finding[]): string {
  const rows = list.map(({ node, object, expected, found, remedy }) => [node ?? '', object, expected, found, remedy]);
  return markdownTable(['Node', 'What', 'Expected', 'Found', 'What to do'], rows);
}
