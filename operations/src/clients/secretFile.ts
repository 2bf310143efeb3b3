import { mkdtemp, writeFile } from 'node:fs/promises';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { orUndefined } from '../runtime/errors.js';

export interface SecretFile {
  path: string;
  /** Removes the file and its directory. */
  remove(): void;
}

const PREFIX = 'prox-ops-secret-';
const OF_PROCESS = 'prox-ops-files-';
/** No call takes this long. An older directory is a leftover, even if its PID now belongs to another process. */
const ABANDONED = 15 * 60_000;
const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Existing directories. They are removed when the process exits or is ended by one of these signals. */
const present = new Set<string>();
let swept = false;

/** Writes a secret to a file (0600) in a new directory (0700), for programs that accept it only as a file. */
export async function secretFile(name: string, text: string): Promise<SecretFile> {
  sweep();
  const directory = await mkdtemp(join(tmpdir(), `${PREFIX}${process.pid}-`));
  if (present.size === 0) addHandlers();
  present.add(directory);
  const path = join(directory, name);
  try {
    await writeFile(path, text, { mode: 0o600, flag: 'wx' });
  } catch (error) {
    removeDirectory(directory);
    throw error;
  }
  return { path, remove: () => removeDirectory(directory) };
}

/** Keeps the file only while `use` runs. */
export async function withSecretFile<T>(name: string, text: string, use: (path: string) => Promise<T>): Promise<T> {
  const file = await secretFile(name, text);
  try {
    return await use(file.path);
  } finally {
    file.remove();
  }
}

/** A new directory (0700) that lasts as long as this process. After a kill, a later process removes it. */
export function processDirectory(): string {
  sweep();
  const directory = mkdtempSync(join(tmpdir(), `${OF_PROCESS}${process.pid}-`));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

function removeDirectory(directory: string): void {
  rmSync(directory, { recursive: true, force: true });
  present.delete(directory);
  if (present.size === 0) removeHandlers();
}

function addHandlers(): void {
  process.on('exit', removeAll);
  for (const signal of SIGNALS) process.on(signal, endBySignal);
}

/** Without files, signals get their default behaviour again. */
function removeHandlers(): void {
  process.off('exit', removeAll);
  for (const signal of SIGNALS) process.off(signal, endBySignal);
}

function removeAll(): void {
  for (const directory of [...present]) removeDirectory(directory);
}

function endBySignal(signal: NodeJS.Signals): void {
  // With another handler, the process continues. talosctl opens its file again to reboot a machine after an installation.
  if (process.listenerCount(signal) > 1) return;
  removeAll();
  // Without a handler, the signal has its default behaviour, which ends the process.
  process.kill(process.pid, signal);
}

/** Removes the leftovers of processes that were killed. */
function sweep(): void {
  if (swept) return;
  swept = true;
  for (const entry of readdirSync(tmpdir())) {
    const pid = Number(new RegExp(`^(?:${PREFIX}|${OF_PROCESS})(\\d+)-`).exec(entry)?.[1]);
    const directory = join(tmpdir(), entry);
    if (pid > 0 && !running(pid) && mineAndOld(directory)) rmSync(directory, { recursive: true, force: true });
  }
}

function running(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function mineAndOld(directory: string): boolean {
  const found = orUndefined(() => statSync(directory));
  return found !== undefined && found.uid === process.getuid?.() && Date.now() - found.mtimeMs > ABANDONED;
}
