import { orUndefined } from '../../runtime/errors.js';
import { redactSecretShapes } from '../../runtime/secretShapes.js';
import { mapping } from '../../runtime/values.js';
import type { RawSign, SignRank } from './sign.js';

/* What is abnormal in a log of Talos, by the level that its writer gave each line, and by how often and how recently. Pure. */

/** The most serious first. */
const LEVELS = ['fatal', 'error', 'warning', 'info'] as const;
type Level = (typeof LEVELS)[number];

interface LogLine {
  level: Level;
  text: string;
  /** Lines with the same topic repeat each other. Default: the text. */
  topic?: string;
  /** NaN if the line has no time. */
  at: number;
}

/** How a log is judged. */
export interface LogRules {
  source: string;
  rank: SignRank;
  /** A single error counts. Otherwise it must repeat, like a warning. */
  countsEachError: boolean;
}

/** In every boot, something fails once or twice while it waits for something else. */
const REPEATS = 3;
/** Milliseconds. A line counts for this long, unless it is fatal: what the kernel has shut down stays so until the next boot. */
const COUNTS_FOR = 60 * 60_000;
/** What has repeated is over if it has not happened for this long. The kubelet pauses for five minutes between two starts. */
export const OVER_AFTER = 10 * 60_000;

/** What every client logs while the real cause keeps its server down. */
const SYMPTOM =
  /connection refused|no route to host|i\/o timeout|deadline exceeded|context canceled|: EOF|Authorization error/;

const LEVEL_NAMES: [RegExp, Level][] = [
  [/^(emerg|alert|crit|fatal|d?panic|f)$/i, 'fatal'],
  [/^(err|error|e)$/i, 'error'],
  [/^(warn|warning|w)$/i, 'warning'],
];

/** `kern:     err: [TIME]: text`. Talos copies its own messages there, as `user`. */
const KERNEL = /^(\w+): +(\w+): \[([^\]]+)\]: (.*)/;
/** The container runtime puts this before each line of a container. */
const OF_CONTAINER = /^(\S+) std(?:out|err) [FP] (.*)/;
/** Talos' controllers: `TIME ERROR text {fields}`. */
const ZAP = /^(?:(\S+) )?(DEBUG|INFO|WARN|ERROR|D?PANIC|FATAL) (.*?)(?: (\{".*\}))?$/;
const KLOG = /^([IWEF])\d{4} (?:[\d:.]+ +\d+ )?\S+\] (.*)/;
/** Talos' own log has no levels. It has this line once for each different error of a download. */
const RETRY = /\bretrying error: (.*)/;
/** The last words of a Go program. Those about a flag come before its usage, which is longer than the end of a log. */
const LAST_WORDS =
  /^(panic|fatal error|Error|flag provided but not defined): |^invalid (boolean )?value .* for (flag )?-/;

/** The most telling first. */
export function signsInLog(lines: string[], { source, rank, countsEachError }: LogRules, now: number): RawSign[] {
  const counting = parsedLines(lines, now).filter(
    ({ level, at }) => level !== 'info' && (now - at <= COUNTS_FOR || (level === 'fatal' && source === 'kernel')),
  );
  const topics = Map.groupBy(counting, ({ text, topic = text }) => topic.replaceAll(/\b[\da-f]{8,}\b|\d+/g, '0'));
  return [...topics.values()]
    .map((same) => ({ ...same.at(-1)!, count: same.length }))
    .filter(
      ({ level, at, count }) =>
        level === 'fatal' || (level === 'error' && countsEachError) || (count >= REPEATS && now - at <= OVER_AFTER),
    )
    .reverse()
    .toSorted((a, b) => LEVELS.indexOf(a.level) - LEVELS.indexOf(b.level) || b.at - a.at)
    .map(({ text, at, count }) => ({
      source,
      rank: SYMPTOM.test(text) ? 'symptom' : rank,
      at,
      text,
      note: count > 1 ? `(${count} times)` : undefined,
    }));
}

/** Whether a log keeps having these words. */
export function keepsLogging(lines: string[], words: string, now: number): boolean {
  const recent = parsedLines(lines, now).filter(
    ({ level, text, at }) => level !== 'info' && text.includes(words) && now - at <= OVER_AFTER,
  );
  return recent.length >= REPEATS;
}

/** The lines of a log that are more than information. */
export function abnormalLines(lines: string[]): string[] {
  return afterKernelStart(lines).filter((line) => parseLine(line).level !== 'info');
}

/** A line without a time has that of the line before it. */
function parsedLines(lines: string[], now: number): LogLine[] {
  let last = now;
  // All lines at once, because a key has several.
  return redactSecretShapes(afterKernelStart(lines).join('\n'))
    .split('\n')
    .map(parseLine)
    .map((line) => ({ ...line, at: (last = Number.isNaN(line.at) ? last : line.at) }));
}

/** Before Talos starts, the kernel complains about the same virtual hardware in every boot. */
function afterKernelStart(lines: string[]): string[] {
  const hasStart = lines.slice(0, 5).some((line) => /^kern: .*\]: Linux version /.test(line));
  return lines.slice(
    hasStart
      ? Math.max(
          0,
          lines.findIndex((line) => line.startsWith('user:')),
        )
      : 0,
  );
}

function parseLine(line: string): LogLine {
  const [, started, inner] = OF_CONTAINER.exec(line) ?? [];
  if (inner !== undefined) return { ...parseLine(inner), at: timeOf(started) };
  const [, facility, priority, logged, message] = KERNEL.exec(line) ?? [];
  if (message !== undefined)
    return { level: facility === 'kern' ? levelOf(priority) : 'info', text: message, at: timeOf(logged) };
  const fields = fieldsIn(line);
  // The kubelet names no level. It gives a verbosity to all but its errors.
  if (typeof fields['msg'] === 'string')
    return withFields(fields['level'] ?? ('v' in fields ? 'info' : 'error'), fields['msg'], fields);
  const [, ts, level, text, json = ''] = ZAP.exec(line) ?? [];
  if (text !== undefined) return withFields(level, text, { ...fieldsIn(json), ts });
  const [, letter, words] = KLOG.exec(line) ?? [];
  if (words !== undefined) return { level: levelOf(letter), text: words, at: NaN };
  const [, retried] = RETRY.exec(line) ?? [];
  if (retried !== undefined) return { level: 'error', text: retried, at: NaN };
  return { level: LAST_WORDS.test(line) ? 'fatal' : 'info', text: line, at: NaN };
}

/** Other fields may have the requests and the commands of applications. */
function withFields(level: unknown, message: string, fields: Record<string, unknown>): LogLine {
  const { controller, error = fields['err'], took, ts = fields['time'] } = fields;
  const topic = typeof controller === 'string' ? `${controller}: ${message}` : message;
  const text = [topic, typeof error === 'string' && `: ${error}`, typeof took === 'string' && ` (took ${took})`];
  return { level: levelOf(level), topic, text: text.filter(Boolean).join(''), at: timeOf(ts) };
}

/** Of a line of JSON. */
export function fieldsIn(text: string): Record<string, unknown> {
  return text.startsWith('{') ? mapping(orUndefined((): unknown => JSON.parse(text))) : {};
}

function levelOf(name: unknown): Level {
  return LEVEL_NAMES.find(([pattern]) => pattern.test(String(name)))?.[1] ?? 'info';
}

/** The kubelet counts milliseconds. */
function timeOf(time: unknown): number {
  return typeof time === 'number' ? time : typeof time === 'string' ? Date.parse(time) : NaN;
}
