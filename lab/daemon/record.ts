import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { LabDirectory } from './directory.js';
import { EXIT, LabError } from './errors.js';
import { isAlive, processStart } from './alive.js';

/** `lab.json`: which process runs the lab. */
export interface LabRecord {
  name: string;
  pid: number;
  /** Distinguishes the process from a later one with the same id; see `processStart`. */
  processStart: string;
  base: number;
  dir: string;
  /** ISO 8601. */
  started: string;
  /** Absent if they are emulated. */
  machines?: 'real';
}

/** The state of a lab according to its record. */
export type LabState =
  | { state: 'absent' }
  | { state: 'running'; record: LabRecord }
  /** The process crashed or was killed. */
  | { state: 'dead'; record: LabRecord };

export function labState(directory: LabDirectory): LabState {
  const record = readRecord(directory.record);
  if (!record) return { state: 'absent' };
  return { state: isAlive(record.pid, record.processStart) ? 'running' : 'dead', record };
}

/**
 * Claims the directory for this process. When two processes try at the same time, only one succeeds.
 * @throws LabError naming the process that holds it.
 */
export function claim(directory: LabDirectory, name: string, base: number, machines?: 'real'): LabRecord {
  const found = labState(directory);
  if (found.state === 'running') throw alreadyRunning(found.record);
  if (found.state === 'dead') release(directory);
  const { pid } = process;
  const started = new Date().toISOString();
  const record = {
    name,
    pid,
    processStart: processStart(pid) ?? '',
    base,
    dir: directory.path,
    started,
    ...(machines && { machines }),
  };
  try {
    writeFileSync(directory.record, `${JSON.stringify(record, undefined, 2)}\n`, { flag: 'wx', mode: 0o600 });
  } catch (error) {
    const winner = labState(directory);
    if ((error as NodeJS.ErrnoException).code === 'EEXIST' && winner.state === 'running')
      throw alreadyRunning(winner.record);
    throw error;
  }
  return record;
}

export function release(directory: LabDirectory): void {
  rmSync(directory.record, { force: true });
}

export function alreadyRunning({ name, pid, base, started, machines }: LabRecord): LabError {
  return new LabError(
    `lab '${name}' is already running: process ${pid} ${machines ? 'with real machines' : `on 127.${base}.0.0/16`}, started ${started}. ` +
      `Stop it with: ${commandFor('down', name)}`,
    EXIT.occupied,
  );
}

/** The command line to suggest in a message. */
export function commandFor(command: string, name: string): string {
  return `npx prox-ops lab ${command}${name === DEFAULT_NAME ? '' : ` --name ${name}`}`;
}

export const DEFAULT_NAME = 'lab';

function readRecord(file: string): LabRecord | undefined {
  let text: string;
  try {
    text = readFileSync(file, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
  try {
    return JSON.parse(text) as LabRecord;
  } catch (error) {
    throw new LabError(`${file} is not valid JSON. Delete it and try again`, EXIT.failed, { cause: error });
  }
}
