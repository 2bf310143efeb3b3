import { fork } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { inspect, parseArgs } from 'node:util';
import type { Schedule } from './schedule';

const USAGE =
  'npm run simulate -- [--histories] [--seed N | --count N | --minutes N] [--from N] [--parallel N] [--findings FILE]';

interface Part {
  from: number;
  /** Every how many seeds. */
  every: number;
  count: number;
  /** Milliseconds since the epoch. */
  until: number;
  /** The seeds are those of histories, not of schedules with faults. */
  histories: boolean;
}

interface Result {
  ran: number;
  /** Milliseconds of CPU time. */
  cpu: number;
  /** Seeds with a violation. */
  failed: number[];
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      seed: { type: 'string' },
      count: { type: 'string' },
      minutes: { type: 'string' },
      from: { type: 'string' },
      parallel: { type: 'string' },
      findings: { type: 'string' },
      part: { type: 'string' },
      histories: { type: 'boolean', default: false },
    },
  });
  if (values.part !== undefined) return work(JSON.parse(values.part) as Part);
  const { histories } = values;
  if (values.seed !== undefined) return show(await (histories ? replayHistory : replay)(numberOf(values.seed)));
  const count =
    values.count === undefined ? (values.minutes === undefined ? 10_000 : Infinity) : numberOf(values.count);
  const until = values.minutes === undefined ? Infinity : Date.now() + 60_000 * numberOf(values.minutes);
  const processes = numberOf(values.parallel ?? String(availableParallelism()));
  const { failed, text } = await search({
    from: numberOf(values.from ?? '1'),
    every: processes,
    count,
    until,
    histories,
  });
  if (values.findings !== undefined) writeFindings(values.findings, histories, { failed, text });
  return show({ failed, text });
}

function numberOf(text: string): number {
  if (/^\d+$/.test(text)) return Number(text);
  throw new Error(`expected a whole number, found ${text}. Usage: ${USAGE}`);
}

interface Report {
  failed: boolean;
  text: string;
}

function show({ failed, text }: Report): number {
  print(text);
  return failed ? 1 : 0;
}

/** For `prox-ops ci issues`. Each kind has its own id, or the one that passes would close the issue of the other. */
function writeFindings(file: string, histories: boolean, { failed, text }: Report): void {
  const issue = histories
    ? { id: 'histories', title: 'A simulated history breaks a rule' }
    : { id: 'simulation', title: 'A simulated rollout breaks a safety rule' };
  writeFileSync(file, JSON.stringify([{ ...issue, ok: !failed, text: `\`\`\`\n${text}\n\`\`\`` }]));
}

async function search(all: Part): Promise<Report> {
  const started = Date.now();
  const { ran, cpu, failed } = await runParts(all);
  const seconds = Math.round((Date.now() - started) / 1000);
  const summary = `${ran} ${all.histories ? 'histories' : 'schedules'} in ${seconds} s, ${(cpu / ran).toFixed(1)} ms of CPU time each`;
  const [first] = failed;
  if (first === undefined) return { failed: false, text: `${summary}: no rule was broken` };
  const { text } = await (all.histories ? replayHistory : replay)(first);
  return { failed: true, text: `${text}\n${summary}. Seeds that break a rule: ${failed.join(', ')}` };
}

/** Divides the seeds among `every` processes. The result does not depend on their number. */
async function runParts(all: Part): Promise<Result> {
  const { from, every, count } = all;
  const parts = Array.from({ length: every }, (_, index) =>
    runPart({ ...all, from: from + index, count: Math.ceil((count - index) / every) }),
  );
  const results = await Promise.all(parts);
  return {
    ran: results.reduce((sum, { ran }) => sum + ran, 0),
    cpu: results.reduce((sum, { cpu }) => sum + cpu, 0),
    failed: results.flatMap(({ failed }) => failed).sort((left, right) => left - right),
  };
}

/** Most objects live only until the next request. With more room for new ones, a fifth less time is needed. */
const MEMORY = '--max-semi-space-size=64';

function runPart(part: Part): Promise<Result> {
  // JSON has no Infinity.
  const text = JSON.stringify(part, (_key, value: unknown) => (value === Infinity ? Number.MAX_SAFE_INTEGER : value));
  const child = fork(__filename, ['--part', text], { execArgv: [...process.execArgv, MEMORY] });
  return new Promise((resolve, reject) => {
    child.on('message', (result) => resolve(result as Result));
    child.on('exit', (code) => reject(new Error(`a process of the simulation ended with exit code ${code}`)));
  });
}

async function work({ from, every, count, until, histories }: Part): Promise<number> {
  const { scheduleOf, simulate, historyWith, liveThrough } = load();
  const fails = async (seed: number): Promise<boolean> =>
    histories
      ? (await liveThrough(...historyWith(seed))) !== undefined
      : (await simulate(scheduleOf(seed))).violations.length > 0;
  Error.stackTraceLimit = 0;
  const failed: number[] = [];
  let ran = 0;
  for (; ran < count && Date.now() < until; ran++) {
    const seed = from + ran * every;
    if (await fails(seed)) failed.push(seed);
  }
  const { user, system } = process.cpuUsage();
  process.send?.({ ran, cpu: (user + system) / 1000, failed } satisfies Result);
  return 0;
}

/** Loaded late: the first process needs the product only for a replay. */
function load() {
  /* eslint-disable @typescript-eslint/no-require-imports */
  return {
    ...(require('./schedule') as typeof import('./schedule')),
    ...(require('./simulate') as typeof import('./simulate')),
    ...(require('./shrink') as typeof import('./shrink')),
    ...(require('./histories/simulate') as typeof import('./histories/simulate')),
  };
  /* eslint-enable @typescript-eslint/no-require-imports */
}

/** Writes the story of a schedule, with only the events that matter. */
async function replay(seed: number): Promise<Report> {
  const { scheduleOf, simulate, shrink } = load();
  const whole = scheduleOf(seed);
  const failed = (await simulate(whole)).violations.length > 0;
  const schedule = failed ? await shrink(whole) : whole;
  const { story, violations } = await simulate(schedule, true);
  const lines = [`Seed ${seed}: ${textOf(schedule)}`, ...story];
  if (failed)
    lines.push('', ...violations, `To replay it: npm run simulate -- --seed ${seed}`, namedSchedule(schedule));
  return { failed, text: lines.join('\n') };
}

async function replayHistory(seed: number): Promise<Report> {
  const { historyWith, storyOf } = load();
  const { failed, text } = await storyOf(...historyWith(seed));
  return { failed, text: failed ? `${text}\nTo replay it: npm run simulate -- --histories --seed ${seed}` : text };
}

function textOf({ nodes, method, parallel, keepsDisks, longhorn, rook, events }: Schedule): string {
  const how = parallel === undefined ? '' : ` at the same time`;
  const storage = ['LINSTOR', ...(longhorn ? ['Longhorn'] : []), ...(rook ? ['Rook-Ceph'] : [])].join(', ');
  const kept = keepsDisks ? ', and keeps the data disks' : '';
  return `${method ?? 'replacement'} of ${nodes.join(' and ')}${how}, with ${events.length} event(s)${kept}. Storage: ${storage}`;
}

/** For test/simulation/named.ts. */
function namedSchedule(schedule: Schedule): string {
  const named = Object.entries(schedule).filter(([key]) => key !== 'seed');
  return `As a named schedule: ${inspect(Object.fromEntries(named), { depth: 4 })}`;
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

main().then(
  (code) => process.exit(code),
  (error: unknown) => {
    process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
    process.exit(2);
  },
);
