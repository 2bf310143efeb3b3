import { once } from 'node:events';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import Table from 'cli-table3';
import { sum } from 'es-toolkit/math/sum';
import { REPOSITORY } from '../../support/stack-files';
import { peakMemory } from '../memory';
import { GOAL, PARTS, untimedSubjects, WITHOUT_ROW, type Part, type Row } from './parts';
import type { Stage } from './stage';

interface Usage {
  /** Milliseconds. */
  cpu: number;
  /** Bytes. */
  memory: number;
}

/**
 * The CPU time and the peak memory of each command at two sizes of one input.
 * @param words names of parts, and first words of rows: `scale/nodes/status`. Default: all.
 */
export async function scale(words: string[]): Promise<string> {
  const untimed = untimedSubjects();
  if (untimed.length > 0) throw new Error(`add a row or a reason to scale/parts.ts for: ${untimed.join(', ')}`);
  const names = words.filter((word) => word in PARTS);
  const commands = words.filter((word) => !(word in PARTS));
  const parts = Object.entries(PARTS).filter(([name]) => names.length === 0 || names.includes(name));
  const isAsked = ({ line }: Row): boolean => commands.length === 0 || commands.includes(firstWord(line));
  const known = parts.flatMap(([, { rows }]) => rows.map(({ line }) => firstWord(line)));
  const unknown = commands.filter((word) => !known.includes(word));
  if (unknown.length > 0)
    throw new Error(`unknown part ${unknown.join(', ')}; expected one of ${Object.keys(PARTS).join(', ')}`);

  const tables: string[] = [];
  const failures: string[] = [];
  for (const [name, part] of parts.filter(([, { rows }]) => rows.some(isAsked))) {
    const rows = part.rows.filter((row) => isAsked(row) || row.prepares);
    const usual = await measureAll(part, part.sizes[0], rows, failures);
    const large = await measureAll(part, part.sizes[1], rows, failures);
    tables.push(`${name}: ${part.sizes.join(' and ')} ${part.input}\n${growthTable(part, rows, usual, large)}`);
  }
  const reasons = Object.entries(WITHOUT_ROW).map(([subject, why]) => `${subject}: ${why}`);
  if (failures.length > 0) throw new Error([...tables, ...failures].join('\n\n'));
  return [...tables, ...(words.length === 0 ? [`Without a row:\n${reasons.join('\n')}`] : [])].join('\n\n');
}

function firstWord(line: string): string {
  return line.split(' ')[0] ?? '';
}

/** The least of each row, because other load only adds to it. Each repetition gets a new stage: commands change theirs. */
async function measureAll(part: Part, size: number, rows: Row[], failures: string[]): Promise<Map<Row, Usage>> {
  const least = new Map<Row, Usage>();
  for (let repeat = 0; repeat < part.repeats; repeat++) {
    const stage = await part.open(size);
    try {
      for (const row of rows) {
        const what = `${size} ${part.input}, ${row.line}`;
        const usage = await measure(stage, row).catch(
          (error: Error) => void failures.push(`${what}: ${error.message}`),
        );
        process.stderr.write(`${what}: ${usage ? `${cpuText(usage.cpu)}, ${memoryText(usage.memory)}` : 'failed'}\n`);
        if (!usage && row.prepares) return least;
        if (!usage) continue;
        const { cpu, memory } = least.get(row) ?? usage;
        least.set(row, { cpu: Math.min(cpu, usage.cpu), memory: Math.min(memory, usage.memory) });
      }
    } finally {
      await stage.close();
    }
  }
  return least;
}

/** A shell reports the CPU time. That of this process's children would include each server of the lab that a command stops. */
const TIMED = '"$@"; code=$?; times; exit $code';

async function measure(stage: Stage, { line, exitCode = 0 }: Row): Promise<Usage> {
  const child = stage.start('sh', ['-c', TIMED, 'sh', ...commandOf(line)]);
  const [stdout, stderr, memory] = await Promise.all([
    text(child.stdout!),
    text(child.stderr!),
    peakMemory(child),
    once(child, 'close'),
  ]);
  if (child.exitCode !== exitCode) throw new Error(`exit code ${child.exitCode}\n${(stdout + stderr).slice(-2000)}`);
  // The last two are the user time and the system time of its children.
  const times = [...stdout.matchAll(/(\d+)m(\d+)[.,](\d+)s/g)].slice(-2);
  const seconds = times.map(([, minutes, whole, fraction]) => Number(minutes) * 60 + Number(`${whole}.${fraction}`));
  return { cpu: sum(seconds) * 1000, memory };
}

function commandOf(line: string): string[] {
  const [first = '', ...rest] = line.split(' ');
  if (first === 'pulumi') return [first, ...rest];
  const [, method] = /^stack\.(\w+)$/.exec(first) ?? [];
  if (method !== undefined) return [process.execPath, join(__dirname, 'stackCall.js'), method, ...rest];
  return [process.execPath, join(REPOSITORY, 'driver/bin/prox-ops.js'), first, ...rest];
}

const cpuText = (ms: number): string => `${(ms / 1000).toFixed(2)} s`;
const memoryText = (bytes: number): string => `${Math.round(bytes / 2 ** 20)} MiB`;

function growthTable(part: Part, rows: Row[], usual: Map<Row, Usage>, large: Map<Row, Usage>): string {
  const { sizes, cpuGoal = GOAL } = part;
  const head = [
    'command',
    ...['CPU', 'memory'].flatMap((what) => [...sizes.map((size) => `${what}, ${size}`), 'growth']),
  ];
  const table = new Table({ style: { head: [], border: [], compact: true }, head: [...head, `goal ${cpuGoal}`] });
  for (const row of rows) {
    const [few, many] = [usual.get(row), large.get(row)];
    if (!few || !many) continue;
    const [cpu, memory] = [many.cpu / few.cpu, many.memory / few.memory];
    table.push([
      row.line,
      ...[cpuText(few.cpu), cpuText(many.cpu), cpu.toFixed(1)],
      ...[memoryText(few.memory), memoryText(many.memory), memory.toFixed(1)],
      cpu <= cpuGoal && memory <= GOAL ? 'met' : 'MISSED',
    ]);
  }
  return table.toString();
}
