import { isGood, type Outcome, type Recorded, type RunEvent } from '../../run/events';
import { duration, fromTo } from '../../run/format';
import { parallelText } from '../text';

/** A notification. */
export interface Message {
  title: string;
  text?: string;
  mood: 'news' | 'good' | 'warning' | 'bad';
  at: string;
}

/** The progress of the run when an event occurs. */
export interface RunSoFar {
  stack: string;
  started: boolean;
  finished: number;
  of: number;
}

function moodOf(outcome: Outcome): Message['mood'] {
  if (isGood(outcome)) return 'good';
  return outcome === 'unfinished' ? 'bad' : 'warning';
}

/** Notifications are sent for the start and the end of a run, each finished node and each rollback. */
export function messageFor(event: Recorded, run: RunSoFar): Message | undefined {
  const { at } = event;
  switch (event.type) {
    case 'run.started':
      return { title: startTitle(event), mood: 'news', at, text: changes(event) };
    case 'rollback.started':
      return {
        title: `${run.stack}: rolling back ${event.node}, ${fromTo(event.from, event.to)}`,
        text: event.why,
        mood: 'warning',
        at,
      };
    case 'node.finished': {
      const title = `${run.stack}: ${event.node} ${event.outcome} in ${duration(event.ms)} (${run.finished}/${run.of})`;
      return { title, mood: moodOf(event.outcome), at, ...(event.message !== undefined && { text: event.message }) };
    }
    case 'run.finished':
      return run.started || event.exitCode !== 0 || event.outcome === 'paused' ? completion(event, run) : undefined;
    default:
      return undefined;
  }
}

function startTitle(event: Extract<RunEvent, { type: 'run.started' }>): string {
  return `${event.stack}: ${event.command} of ${event.nodes.length} node(s) started${parallelText(event.parallel)}`;
}

function changes(event: Extract<RunEvent, { type: 'run.started' }>): string {
  const releases = [...new Set(event.nodes.map(({ from, to }) => fromTo(from, to)))].join(', ');
  return `${releases}\n${event.nodes.map(({ name }) => name).join(', ')}\nby ${event.holder}, run ${event.runId}`;
}

function completion(event: Extract<Recorded, { type: 'run.finished' }>, run: RunSoFar): Message {
  return {
    title: `${run.stack}: ${event.outcome} in ${duration(event.ms)}, exit code ${event.exitCode}`,
    mood: event.exitCode === 0 ? 'good' : event.exitCode === 4 || event.outcome === 'failed' ? 'bad' : 'warning',
    at: event.at,
    ...(event.message !== undefined && { text: event.message }),
  };
}

/** Discord refuses messages that exceed these lengths. */
const TITLE = 256;
const TEXT = 4096;

const COLOURS: Record<Message['mood'], number> = { news: 0x3498db, good: 0x2ecc71, warning: 0xf39c12, bad: 0xe74c3c };

/** The body for a Discord webhook: one embed, without mentions, whatever its text contains. */
export function discordBody({ title, text, mood, at }: Message): object {
  const description = text === undefined ? {} : { description: block(text) };
  return {
    username: 'prox-ops',
    allowed_mentions: { parse: [] },
    embeds: [{ title: cut(title, TITLE), color: COLOURS[mood], timestamp: at, ...description }],
  };
}

/** A code block, so that Discord does not format error messages. */
function block(text: string): string {
  const fence = '```';
  return `${fence}\n${cut(text.replaceAll(fence, "'''"), TEXT - 2 * fence.length - 2)}\n${fence}`;
}

function cut(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1)}…`;
}
