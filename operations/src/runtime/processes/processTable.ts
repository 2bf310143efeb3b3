import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { orUndefined } from '../errors.js';

/** A process in the process table. */
export interface RunningProcess {
  /** Linux: clock ticks since the boot. Elsewhere: a date. */
  start: string;
  parent: number;
  command: string;
  /** Only Linux shows it. */
  session?: number;
}

/** One process; undefined when it does not exist or is a zombie. */
export function lookAtProcess(pid: number): RunningProcess | undefined {
  return process.platform === 'linux' ? lookInProc(pid) : lookWithPs(pid);
}

/** All processes that can be seen from here. */
export function allProcesses(): (Pick<RunningProcess, 'parent' | 'session' | 'command'> & { pid: number })[] {
  if (process.platform !== 'linux') {
    const table =
      orUndefined(() => execFileSync('ps', ['-A', '-o', 'pid=', '-o', 'ppid=', '-o', 'comm='], { encoding: 'utf8' })) ??
      '';
    return [...table.matchAll(/^ *(\d+) +(\d+) *(.*)$/gm)].map(([, pid, parent, program = '']) => ({
      pid: Number(pid),
      parent: Number(parent),
      command: program.replace(/^.*\//, ''),
    }));
  }
  return readdirSync('/proc')
    .map(Number)
    .filter(Number.isInteger)
    .flatMap((pid) => {
      const found = lookInProc(pid);
      return found ? { ...found, pid } : [];
    });
}

function lookInProc(pid: number): RunningProcess | undefined {
  const stat = orUndefined(() => readFileSync(`/proc/${pid}/stat`, 'utf8'));
  if (stat === undefined) return undefined;
  // The command is in parentheses, and may itself contain spaces and parentheses.
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const state = fields[0] ?? '';
  if (state === 'Z' || state === 'X') return undefined;
  const command = stat.slice(stat.indexOf('(') + 1, stat.lastIndexOf(')'));
  return { start: fields[19] ?? '', parent: Number(fields[1]), command, session: Number(fields[3]) };
}

function lookWithPs(pid: number): RunningProcess | undefined {
  // 4711 S+ Sat Nov 21 14:59:16 2026 /usr/local/bin/pulumi
  const line = ps(pid, 'ppid', 'state', 'lstart', 'comm');
  const [, parent, state, start, program = ''] =
    /^(\d+)\s+(\S+)\s+(\w+ +\w+ +\d+ +[\d:]+ +\d+)\s+(.*)$/.exec(line) ?? [];
  if (state === undefined || state.startsWith('Z')) return undefined;
  return { parent: Number(parent), start: `${start} UTC`, command: program.replace(/^.*\//, '') };
}

/** The command line of a process; empty when it cannot be read. Without /proc, arguments are split at their spaces. */
export function processArguments(pid: number): string[] {
  if (process.platform !== 'linux') return ps(pid, 'args').split(/\s+/).filter(Boolean);
  return orUndefined(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0')) ?? [];
}

/** Empty if there is no such process. Dates must not depend on the user's language or time zone, nor lines on the terminal. */
function ps(pid: number, ...columns: string[]): string {
  const args = ['-ww', ...columns.flatMap((column) => ['-o', `${column}=`]), '-p', String(pid)];
  const env = { ...process.env, LC_ALL: 'C', TZ: 'UTC' };
  return orUndefined(() => execFileSync('ps', args, { encoding: 'utf8', env, stdio: 'pipe' }).trim()) ?? '';
}

/** Clock ticks a second in /proc. Linux shows this value to every program. */
const TICKS = 100;

/** Milliseconds since the epoch. NaN when it cannot be read. */
export function startTime({ start }: RunningProcess): number {
  return process.platform === 'linux' ? bootTime() + (Number(start) / TICKS) * 1000 : Date.parse(start);
}

function bootTime(): number {
  return Number(/^btime (\d+)$/m.exec(readFileSync('/proc/stat', 'utf8'))?.[1] ?? 0) * 1000;
}
