import { spawn } from 'node:child_process';
import { lstatSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join, resolve } from 'node:path';
import { partition } from 'es-toolkit/array/partition';
import { orUndefined } from '../errors.js';
import { realProcesses } from './processes.js';
import { allProcesses, lookAtProcess, startTime } from './processTable.js';

/*
 * The Kubernetes plugin copies its kubeconfig to TMPDIR, also if it gets a path, and never removes it. Only the engine's
 * environment can move that file. So in a direct `pulumi` command, our code in the engine's children removes it.
 */

/** The temporary folders of a command and of the shell of `prox-ops env`, which end with the engine. */
const PRIVATE_FOLDER = /^prox-ops[.-]/;
/** Go adds a random number of 32 bits to the name. A short number is far more likely to be the user's. */
const NAME = /^kubeconfig\d{5,10}$/;
/** Milliseconds by which the start time of a process may be wrong. */
const SLACK = 2_000;
/** Milliseconds between two looks at the other engines. */
const INTERVAL = 1_000;
/** No handler runs after SIGKILL, which is how the engine ends its providers. */
const AFTER_ENGINE = 'while kill -0 "$1"; do sleep 0.2; done; shift; exec "$@"';

let isArranged = false;

/** Removes the kubeconfigs that the engine above this process leaves, when this process ends and when that engine has ended. */
export function removeKubeconfigsAfterEngine(): void {
  if (isArranged || PRIVATE_FOLDER.test(basename(tmpdir()))) return;
  isArranged = true;
  const pid = realProcesses.self().engine.at(-1)?.pid;
  const engine = pid === undefined ? undefined : lookAtProcess(pid);
  if (engine?.command !== 'pulumi') return;
  const since = startTime(engine) - SLACK;
  process.once('exit', () => removeUnused(kubeconfigsSince(since), pid));
  const args = ['-c', AFTER_ENGINE, 'prox-ops', String(pid), process.execPath, __filename, String(since)];
  const env = { ...process.env, NODE_OPTIONS: '' };
  spawn('/bin/sh', args, { cwd: '/', env, detached: true, stdio: 'ignore' })
    .on('error', () => undefined)
    .unref();
}

interface LeftFile {
  file: string;
  /** Milliseconds since the epoch. */
  written: number;
}

/** Spares a file of the user with such a name: that one is older than the engine, or has no administrator of Talos. */
function kubeconfigsSince(since: number): LeftFile[] {
  const names = orUndefined(() => readdirSync(tmpdir())) ?? [];
  const files = names.filter((name) => NAME.test(name)).map((name) => join(tmpdir(), name));
  return files.flatMap(
    (file) =>
      orUndefined(() => {
        const found = lstatSync(file);
        const isNew = found.isFile() && found.uid === process.getuid?.() && found.mtimeMs >= since;
        return isNew && readFileSync(file, 'utf8').includes('admin@') ? { file, written: found.mtimeMs } : [];
      }) ?? [],
  );
}

/**
 * No file names its engine, so each may be that of any engine that is older than it.
 * @param own the engine whose files these are meant to be. @returns those that another engine may still need.
 */
function removeUnused(files: LeftFile[], own?: number): LeftFile[] {
  if (files.length === 0) return [];
  const starts = allProcesses()
    .filter(({ pid, command }) => command === 'pulumi' && pid !== own && mayShareFolder(pid))
    .flatMap(({ pid }) => lookAtProcess(pid) ?? [])
    .map((engine) => startTime(engine) - SLACK);
  const [needed, unused] = partition(files, ({ written }) => starts.some((start) => start <= written));
  for (const { file } of unused) orUndefined(() => rmSync(file));
  return needed;
}

/** Whether the process has the same temporary folder. Only Linux shows that, and only to the same user. */
function mayShareFolder(pid: number): boolean {
  if (process.platform !== 'linux') return true;
  const variables = orUndefined(() => readFileSync(`/proc/${pid}/environ`, 'utf8').split('\0'));
  const chosen = variables?.find((one) => /^TMPDIR=./.test(one))?.slice('TMPDIR='.length);
  return variables !== undefined && resolve(chosen ?? '/tmp') === resolve(tmpdir());
}

/** The other engine may run a program that removes nothing. */
function removeOnceUnused(files: LeftFile[]): void {
  const needed = removeUnused(files);
  if (needed.length > 0) setTimeout(removeOnceUnused, INTERVAL, needed);
}

if (require.main === module) removeOnceUnused(kubeconfigsSince(Number(process.argv[2])));
