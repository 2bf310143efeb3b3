import { sumBy } from 'es-toolkit/math/sumBy';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { wrapped } from '../../../tools/print';
import { ALL_PHASES, shownPhase, type Phase } from '../../run/phases';
import { changedReleases, shownOutcome } from '../direction';
import { fluxTable } from '../flux';
import { bytesText, duration, typedOption } from '../../run/format';
import { type NodeReport, type ReportFiles, reportOf, type RunReport } from '../../run/runReport';
import type { LoggedEvent } from '../../run/events';
import { isSuccess } from '../../run/outcomes';
import { textTable } from '../table';

interface PhaseGroup {
  title: string;
  phases: Phase[];
}

/** Related phases are added up. The steps for storage run on every cluster, but get their own names only if they have moved data. */
export function phaseGroups(nodes: readonly NodeReport[]): PhaseGroup[] {
  const hasMoved = nodes.some(({ movedBytes }) => movedBytes !== undefined);
  const groups: Record<string, Phase[]> = {
    preflight: ['preflight', 'last check'],
    pull: ['pull'],
    drain: hasMoved ? ['drain'] : ['drain', 'evacuate'],
    evacuate: hasMoved ? ['evacuate'] : [],
    etcd: ['etcd leave', 'etcd quorum', 'etcd join'],
    VM: ['delete VM', 'create VM'],
    change: ['configure', 'change'],
    'roll back': ['roll back'],
    join: hasMoved ? ['join', 'uncordon'] : ['join', 'restore', 'uncordon'],
    restore: hasMoved ? ['restore'] : [],
    health: ['health'],
  };
  return Object.entries(groups)
    .map(([title, phases]) => ({ title, phases }))
    .filter(({ phases }) => nodes.some((node) => phaseCell(node, phases) !== ''));
}

function nodeTable({ command, nodes, remaining }: RunReport): string {
  const rows = nodes.map((node) => {
    const { name, role, ms } = node;
    const outcome = node.outcome === 'refused' ? 'not changed' : shownOutcome(node);
    const isPartly = remaining.includes(name) && isSuccess(node.outcome);
    return [name, role, changedReleases(node), ms > 0 ? duration(ms) : '', isPartly ? 'partly changed' : outcome];
  });
  // `destroy` skips the steps with which a node leaves.
  const times = command === 'destroy' ? [] : nodes.flatMap(timeLines);
  return [textTable(['node', 'role', 'release', 'total', 'outcome'], rows), ...times].join('\n');
}

function timeLines(node: NodeReport): string[] {
  const times = phaseGroups([node]).map(({ title, phases }) => `${title} ${phaseCell(node, phases)}`);
  return times.length === 0 ? [] : [wrapped(`${node.name}: ${times.join(', ')}`, undefined, 2)];
}

export function phaseCell(report: NodeReport, phases: Phase[]): string {
  const ran = ALL_PHASES.filter((phase) => phase in report.phases && phases.includes(shownPhase(phase, report.role)));
  if (ran.length === 0) return '';
  return duration(sumBy(ran, (phase) => report.phases[phase] ?? 0));
}

/** Formats a run for the terminal. */
export function runReportText(report: RunReport): string {
  return [...heading(report), ...tables(report), ...endings(report)].join('\n');
}

function tables(report: RunReport): string[] {
  const { nodes, stages, flux } = report;
  const steps = stages.map(({ stage, ms }) => [stage, duration(ms)]);
  return [
    ...(nodes.length > 0 ? [nodeTable(report)] : []),
    ...nodes.flatMap(({ name, movedBytes }) =>
      movedBytes === undefined ? [] : [`Data copied for ${name}: ${bytesText(movedBytes)}`],
    ),
    ...(flux === undefined ? [] : [fluxText(flux)]),
    ...(stages.length > 0 ? [textTable(['step', 'time'], steps)] : []),
  ];
}

function fluxText(objects: NonNullable<RunReport['flux']>): string {
  return objects.length > 0 ? fluxTable(objects) : 'Flux: the cluster has no Flux objects, so Flux restores nothing';
}

function heading(report: RunReport): string[] {
  const { command, stack, run, actor, reason, startedAt } = report;
  const by = actor === undefined ? '' : `, by ${actorText(actor)}`;
  return [
    `${command} on the stack ${stack}, run ${run}${by}, ${startedAt.slice(0, 19).replace('T', ' ')} UTC`,
    `Command: ${commandLine(report)}`,
    ...(report.parallel === undefined ? [] : [`Up to ${report.parallel} workers at the same time.`]),
    ...(reason === undefined ? [] : [`Reason: ${reason}`]),
  ];
}

/** alice (GITHUB_ACTOR) as runner@host */
export function actorText(actor: NonNullable<RunReport['actor']>): string {
  const account = `${actor.user}@${actor.host}`;
  return actor.source === 'login' ? account : `${actor.name} (${actor.source}) as ${account}`;
}

/** Reconstructs the command line. */
export function commandLine(report: RunReport): string {
  const options = Object.entries(report.options).flatMap(([name, value]) => typedOption(name, value));
  return ['prox-ops', report.command, ...report.arguments.map(shellWord), ...options].join(' ');
}

function endings(report: RunReport): string[] {
  const code = report.exitCode === undefined ? '' : `, exit code ${report.exitCode}`;
  const problems = report.nodes.flatMap(({ name, message }) => (message === undefined ? [] : [`${name}: ${message}`]));
  return [
    ...report.reconciled.map((what) => `Reconciled: ${what}`),
    ...problems,
    ...report.notices.map((notice) => `Notice: ${notice}`),
    `${report.outcome} after ${duration(report.ms)}${code}${report.message === undefined ? '' : `: ${report.message}`}`,
  ];
}

/** The closing summary: tables of the run, and the files with details. */
export function closingText(events: readonly LoggedEvent[], files: ReportFiles): string {
  const shown = events.length === 0 ? [] : tables(reportOf(events));
  const report = files.html === undefined ? [] : [`Report: ${files.html}`];
  return ['', ...shown, `Event log: ${files.log}`, ...report, ''].join('\n');
}
