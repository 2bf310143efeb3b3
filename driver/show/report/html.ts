import { sumBy } from 'es-toolkit/math/sumBy';
import type { LoggedEvent } from '../../run/events';
import { isSuccess } from '../../run/outcomes';
import { duration, fromTo, printable } from '../../run/format';
import { changedReleases, shownOutcome } from '../direction';
import { eventText, outcomeText } from '../text';
import { STYLE } from './htmlStyle';
import type { NodeReport, RunReport } from '../../run/runReport';
import { actorText, commandLine, phaseCell, phaseGroups } from './table';
import { type Bar, runTimeline, nodeSpans, type Timeline, nodeTimelines } from './timeline';
import type { Phase } from '../../run/phases';

/** A run as a single HTML file without scripts, fonts or links. */
export function htmlReport(report: RunReport, events: readonly LoggedEvent[]): string {
  const title = `${report.command} ${report.stack}: ${report.outcome}`;
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escaped(title)}</title>
<style>${STYLE}</style>
</head>
<body>
<main>
${summary(report)}
${report.nodes.length === 0 ? '' : [changes(report, events), timelines(report, events), times(report, events)].join('\n')}
${notes(report)}
${trail(report, events)}
</main>
</body>
</html>
`;
}

function summary(report: RunReport): string {
  const good = report.exitCode === 0;
  const done = report.nodes.filter(({ outcome }) => isSuccess(outcome)).length;
  const releases = [...new Set(report.nodes.map(changedReleases))].filter(Boolean);
  const facts: [string, string | undefined][] = [
    ['Who', report.actor && actorText(report.actor)],
    ['What', commandLine(report)],
    ['When', `${clock(report.startedAt)} to ${clock(report.endedAt)} UTC`],
    ['Why', report.reason],
    ['Release', releases.join(', ')],
    ['Nodes', report.nodes.length === 0 ? undefined : `${done} of ${report.nodes.length}`],
    ['At a time', report.parallel === undefined ? undefined : `up to ${report.parallel} workers`],
    ['Templates', report.prepareMs === undefined ? undefined : `ready in ${duration(report.prepareMs)}`],
    ['Steps', report.stages.map(({ stage, ms }) => `${stage} ${duration(ms)}`).join(', ')],
    ['Run', report.run],
    ['Exit code', report.exitCode?.toString()],
  ];
  const rows = facts.filter(([, value]) => value !== undefined && value !== '');
  return `<header>
<h1>${escaped(report.stack)} <span class="outcome ${good ? 'good' : 'bad'}">${escaped(outcomeText(report))}</span></h1>
${report.message === undefined ? '' : `<pre class="message">${escaped(report.message)}</pre>`}
<dl>${rows.map(([name, value]) => `<div><dt>${name}</dt><dd>${escaped(value ?? '')}</dd></div>`).join('')}</dl>
</header>`;
}

function changes({ nodes }: RunReport, events: readonly LoggedEvent[]): string {
  const rows = nodes.map((node) => {
    const down = outagesOf(node, events).map(({ what, ms, isOver }) =>
      isOver ? `${what}, about ${duration(ms)}` : `${what}, still after ${duration(ms)}`,
    );
    const outcome = `<td class="${outcomeClass(node)}">${shownOutcome(node)}</td>`;
    return `<th>${escaped(node.name)}</th>${lines([node.role])}${lines(node.changes ?? versions(node))}${outcome}${lines(down)}`;
  });
  const head = ['Node', 'Role', 'Change', 'Outcome', 'Down'].map((title) => `<th>${title}</th>`);
  const note =
    'Down: what only this node can serve, while it was out of service. Pods that have moved are not measured.';
  return `<section><h2>Nodes</h2>${table(head, rows)}<p class="dim">${note}</p></section>`;
}

/** All that the log has of a node that was not begun, or of a run before 0.5.0. */
function versions({ from, to, kubernetes }: NodeReport): string[] {
  const talos = from === to ? [] : [`Talos ${fromTo(from, to)}`];
  return kubernetes ? [...talos, `Kubernetes ${fromTo(kubernetes.from, kubernetes.to)}`] : talos;
}

function lines(texts: string[]): string {
  return `<td class="lines">${escaped(texts.join('\n'))}</td>`;
}

function table(head: string[], rows: string[]): string {
  const body = rows.map((row) => `<tr>${row}</tr>`).join('\n');
  return `<div class="scroll"><table><thead><tr>${head.join('')}</tr></thead><tbody>\n${body}\n</tbody></table></div>`;
}

function legend(bars: Bar[]): string {
  const item = (style: string, text: string): string => `<li><i class="${style}"></i>${text}</li>`;
  const items = [...new Set(bars.map(({ phase }) => item(phaseClass(phase), phase)))];
  if (bars.some(({ state }) => state !== 'finished')) items.push(item('failed', 'failed'));
  return `<ul class="legend" aria-label="Phases">${items.join('')}</ul>`;
}

function timelines(report: RunReport, events: readonly LoggedEvent[]): string {
  const run = runTimeline(report, events);
  const nodes = nodeTimelines(report, events);
  const compared = nodes.rows.length > 1 ? chart('Nodes side by side', nodes) : '';
  return [chart('The run', run), legend(run.rows.flatMap(({ bars }) => bars)), compared].join('\n');
}

function chart(title: string, { rows, ticks }: Timeline): string {
  const marks = ticks.map(({ left, ms }) => `<span style="left:${percent(left)}">${axisTime(ms)}</span>`).join('');
  const body = rows
    .map(
      ({ name, bars }) =>
        `<div class="name">${escaped(name)}</div><div class="lane">${bars.map(barHtml).join('')}</div>`,
    )
    .join('\n');
  return `<section><h2>${title}</h2>
<div class="chart" style="--tick:${percent(ticks[1]?.left ?? 100)}">
${body}
<div></div><div class="axis" aria-hidden="true">${marks}</div></div></section>`;
}

function barHtml({ left, width, phase, state, ms }: Bar): string {
  const tip = `${phase}: ${duration(ms)}${state === 'finished' ? '' : `, ${state}`}`;
  const classes = `${phaseClass(phase)}${state === 'finished' ? '' : ' failed'}`;
  return `<i class="${classes}" style="left:${percent(left)};width:${percent(width)}" title="${tip}" aria-label="${tip}"></i>`;
}

function times(report: RunReport, events: readonly LoggedEvent[]): string {
  const used = phaseGroups(report.nodes);
  const head = ['Total', ...used.map(({ title }) => title), 'Pulumi'].map((title) => `<th class="time">${title}</th>`);
  const spansOf = nodeSpans(report, events);
  const rows = report.nodes.map((node) => {
    const inPulumi = sumBy(spansOf(node), (one) => (one.phase === 'Pulumi' ? one.ms : 0));
    const cells = [timeText(node.ms), ...used.map(({ phases }) => phaseCell(node, phases)), timeText(inPulumi)];
    return `<th>${escaped(node.name)}</th>${cells.map((time) => `<td class="time">${time}</td>`).join('')}`;
  });
  return `<section><h2>Times</h2>${table(['<th>Node</th>', ...head], rows)}</section>`;
}

function notes(report: RunReport): string {
  const items = [
    ...report.reconciled.map((what) => `Reconciled: ${what}`),
    ...report.nodes.flatMap(({ name, rollbacks }) =>
      rollbacks.map(({ at, to, why }) => `${clock(at)} ${name} rolled back to ${to}: ${why}`),
    ),
    ...report.nodes.flatMap(({ name, message }) => (message === undefined ? [] : [`${name}: ${message}`])),
    ...report.interrupted,
    ...report.notices,
  ];
  if (items.length === 0) return '';
  return `<section><h2>Notes</h2>${items.map((item) => `<pre class="message">${escaped(item)}</pre>`).join('\n')}</section>`;
}

/** The complete event log. */
function trail({ nodes }: RunReport, events: readonly LoggedEvent[]): string {
  const rows = events.map((event) => {
    const text =
      event.type === 'phase.started' ? `${event.node}: ${event.phase}` : (eventText(event, undefined, nodes) ?? '');
    return `<tr><td class="time">${clock(event.at).slice(11)}</td><td>${event.type}</td><td>${escaped(text)}</td></tr>`;
  });
  return `<section><details><summary>Audit trail: ${events.length} events</summary><div class="scroll"><table class="trail"><tbody>
${rows.join('\n')}
</tbody></table></div></details></section>`;
}

function phaseClass(phase: string): string {
  return `p-${phase.replaceAll(' ', '-').toLowerCase()}`;
}

function outcomeClass({ outcome }: NodeReport): string {
  if (isSuccess(outcome)) return 'good';
  return outcome === 'not started' ? 'dim' : 'bad';
}

function timeText(ms: number | undefined): string {
  return ms === undefined || ms === 0 ? '' : duration(ms);
}

/** 0, 30s, 5m, 1h30m */
function axisTime(ms: number): string {
  const minutes = Math.floor(ms / 60_000);
  const seconds = Math.round((ms % 60_000) / 1000);
  if (ms < 60_000) return ms === 0 ? '0' : `${seconds}s`;
  if (minutes < 60) return `${minutes}m${seconds === 0 ? '' : `${seconds}s`}`;
  return `${Math.floor(minutes / 60)}h${minutes % 60 === 0 ? '' : `${minutes % 60}m`}`;
}

function clock(at: string): string {
  return at.slice(0, 19).replace('T', ' ');
}

function percent(value: number): string {
  return `${Number(value.toFixed(3))}%`;
}

const ENTITIES: Record<string, string> = { '&': '&amp;', '<': '&lt;', '>': '&gt;', '"': '&quot;', "'": '&#39;' };

function escaped(text: string): string {
  const plain = text.split('\n').map(printable).join('\n');
  return plain.replaceAll(/[&<>"']/g, (character) => ENTITIES[character] ?? '');
}

/** Something that only one node can serve, and for how long that node could not. */
interface MeasuredOutage {
  what: string;
  ms: number;
  /** False: the node was not back when the run ended. */
  isOver: boolean;
}

/** An outage begins with the first of one list of phases, and ends with the last of the other. */
const OF_PODS: [Phase[], Phase] = [['drain'], 'uncordon'];
const OF_API: [Phase[], Phase] = [['last check', 'change'], 'etcd join'];

/** What the preflight has announced as down, with the times of the node's phases. */
export function outagesOf({ name, spans }: NodeReport, events: readonly LoggedEvent[]): MeasuredOutage[] {
  const announced = events
    .flatMap((event) => (event.type === 'preflight' ? event.warnings : []))
    .filter(({ effect, node }) => effect === 'downtime' && node === name)
    .map(({ workload, object, topic }) => [workload ?? object, topic === 'etcd' ? OF_API : OF_PODS] as const);
  return [...new Map(announced)].flatMap(([what, [begins, ends]]) => {
    let ms = 0;
    let since: number | undefined;
    for (const span of spans) {
      if (begins.includes(span.phase)) since ??= Date.parse(span.startedAt);
      if (since === undefined || span.phase !== ends || span.state !== 'finished') continue;
      ms += Date.parse(span.startedAt) + span.ms - since;
      since = undefined;
    }
    if (since === undefined) return ms > 0 ? { what, ms, isOver: true } : [];
    // A step that fails may have undone the drain itself.
    const end = events.findLast((event) => event.type === 'node.finished' && event.node === name) ?? events.at(-1);
    const isOver = end?.type === 'node.finished' && end.outcome !== 'unfinished';
    return { what, ms: ms + Math.max(0, Date.parse(end?.at ?? '') - since), isOver };
  });
}
