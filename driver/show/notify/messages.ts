import { sum } from 'es-toolkit/math/sum';
import { counted } from '@prox-ops/operations/runtime/words';
import type { RunFinishedEvent, LoggedEvent, RunNode } from '../../run/events';
import { isSuccess, type RunOutcome } from '../../run/outcomes';
import { ExitCode } from '../../run/exit';
import { shownOutcome } from '../direction';
import { outcomeText, parallelText } from '../text';
import { duration, fromTo } from '../../run/format';
import { reportOf, type NodeReport } from '../../run/runReport';

/** A notification. */
export interface Message {
  title: string;
  text?: string;
  mood: 'news' | 'good' | 'warning' | 'bad';
  at: string;
}

type Versions = Pick<RunNode, 'from' | 'to' | 'kubernetes'>;

function moodOf(outcome: RunOutcome): Message['mood'] {
  if (isSuccess(outcome)) return 'good';
  return outcome === 'unfinished' ? 'bad' : 'warning';
}

export function hasStarted(events: readonly LoggedEvent[]): boolean {
  return events.some(({ type }) => type === 'node.started' || type === 'run.started');
}

/** Only for the start and the end of a run, each finished node and each rollback. @param events end with this one. */
export function messageFor(event: LoggedEvent, stack: string, events: readonly LoggedEvent[]): Message | undefined {
  const { at } = event;
  switch (event.type) {
    case 'run.started': {
      const title = `${event.stack}: ${event.command} of ${counted(event.nodes.length, 'node')} started${parallelText(event.parallel)}`;
      const changes = [...Map.groupBy(event.nodes, versionsText)].map(
        ([versions, same]) => `${versions}: ${namesOf(same)}`,
      );
      const by = `by ${event.holder}, run ${event.runId}`;
      return { title, mood: 'news', at, ...textOf(...changes, estimateText(event.nodes), by) };
    }
    case 'rollback.started':
      return {
        title: `${stack}: rolling back ${event.node}, ${fromTo(event.from, event.to)}`,
        text: event.why,
        mood: 'warning',
        at,
      };
    case 'node.finished': {
      const { nodes } = reportOf(events);
      const ended = nodes.filter(({ outcome }) => outcome !== 'not started' && outcome !== 'under way');
      const changed = isSuccess(event.outcome) ? nodes.find(({ name }) => name === event.node) : undefined;
      const outcome = shownOutcome({ ...changed, outcome: event.outcome });
      const title = `${stack}: ${event.node} ${outcome} in ${duration(event.ms)} (${ended.length}/${nodes.length})`;
      return { title, mood: moodOf(event.outcome), at, ...textOf(changed && versionsText(changed), event.message) };
    }
    case 'run.finished':
      if (!hasStarted(events) && event.exitCode === 0 && event.outcome !== 'paused') return undefined;
      return completion(event, stack, events);
    default:
      return undefined;
  }
}

function textOf(...lines: (string | undefined)[]): Pick<Message, 'text'> {
  const text = lines.filter(Boolean).join('\n');
  return text === '' ? {} : { text };
}

function namesOf(nodes: { name: string }[]): string {
  return nodes.map(({ name }) => name).join(', ');
}

/** Talos v1.12.4 -> v1.13.0, Kubernetes v1.34.1 -> v1.35.0 */
function versionsText({ from, to, kubernetes }: Versions): string {
  const talos = fromTo(from, to);
  const parts = [talos && `Talos ${talos}`, kubernetes && `Kubernetes ${fromTo(kubernetes.from, kubernetes.to)}`];
  return parts.filter(Boolean).join(', ');
}

function estimateText(nodes: RunNode[]): string | undefined {
  if (nodes.length === 0) return undefined;
  const known = nodes.flatMap(({ expectedMs }) => expectedMs ?? []);
  if (known.length === 0) return 'Expected time: unknown, no earlier run to compare with';
  const unknown = nodes.length - known.length;
  const rest = unknown > 0 ? `, and ${counted(unknown, 'node')} without an estimate` : '';
  return `Expected time: about ${duration(sum(known))}${rest}`;
}

/** It may be the only message that is read, so it repeats what happened to each node. */
function completion(event: RunFinishedEvent, stack: string, events: readonly LoggedEvent[]): Message {
  const { nodes } = reportOf(events);
  const lines = [...Map.groupBy(nodes, resultOf)].map(([result, same]) => `${namesOf(same)}: ${result}`);
  const reasons = nodes
    .filter(({ outcome }) => !isSuccess(outcome))
    .map((node) => node.rollbacks[0]?.why ?? node.message);
  return {
    title: `${stack}: ${headline(event, nodes)}`,
    mood: endMood(event, nodes),
    at: event.at,
    ...textOf(event.message, ...lines, ...reasons),
  };
}

function resultOf(node: NodeReport): string {
  const rollback = node.outcome === 'rolled back' ? node.rollbacks.at(-1) : undefined;
  const versions = rollback ?? (isSuccess(node.outcome) ? node : undefined);
  return [shownOutcome(node), versions && versionsText(versions)].filter(Boolean).join(', ');
}

function headline({ outcome, ms, exitCode }: RunFinishedEvent, nodes: NodeReport[]): string {
  const changed = nodes.filter((node) => isSuccess(node.outcome));
  if (outcome === 'paused')
    return nodes.length === 0
      ? 'the rollout waits for more time'
      : `paused after ${changed.length} of ${counted(nodes.length, 'node')}, in ${duration(ms)}`;
  const [release, ...others] = new Set(changed.map(newVersions));
  return outcome === 'done' && release && others.length === 0
    ? `${counted(changed.length, 'node now runs', 'nodes now run')} ${release}, done in ${duration(ms)}`
    : `${outcomeText({ outcome, ms, exitCode })}, exit code ${exitCode}`;
}

/** Empty if the node has kept its versions, or is new or removed. */
function newVersions({ from, to, kubernetes }: Versions): string {
  const isNew = from !== undefined && to !== '' && from !== to;
  return [isNew && `Talos ${to}`, kubernetes && `Kubernetes ${kubernetes.to}`].filter(Boolean).join(' and ');
}

function endMood({ outcome, exitCode }: RunFinishedEvent, nodes: NodeReport[]): Message['mood'] {
  // If each window ends like this, the rollout never begins.
  if (outcome === 'paused') return nodes.some((node) => isSuccess(node.outcome)) ? 'news' : 'warning';
  if (outcome === 'incomplete') return 'warning';
  if (exitCode === ExitCode.ok) return 'good';
  if (exitCode === ExitCode.handedOver) return 'news';
  return exitCode === ExitCode.outOfService || outcome === 'failed' ? 'bad' : 'warning';
}
