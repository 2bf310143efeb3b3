import { spawn } from 'node:child_process';
import { lstatSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { orUndefined } from '../errors.js';
import { realProcesses } from './processes.js';
import { lookAtProcess, startTime } from './processTable.js';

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
  process.once('exit', () => removeKubeconfigs(since));
  const args = ['-c', AFTER_ENGINE, 'prox-ops', String(pid), process.execPath, __filename, String(since)];
  const env = { ...process.env, NODE_OPTIONS: '' };
  spawn('/bin/sh', args, { cwd: '/', env, detached: true, stdio: 'ignore' })
    .on('error', () => undefined)
    .unref();
}

/** Spares a file of the user with such a name: that one is older than the engine, or has no administrator of Talos. */
function removeKubeconfigs(since: number): void {
  const names = orUndefined(() => readdirSync(tmpdir())) ?? [];
  for (const file of names.filter((name) => NAME.test(name)).map((name) => join(tmpdir(), name)))
    orUndefined(() => {
      const found = lstatSync(file);
      const isNew = found.isFile() && found.uid === process.getuid?.() && found.mtimeMs >= since;
      if (isNew && readFileSync(file, 'utf8').includes('admin@')) rmSync(file);
    });
}

if (require.main === module) removeKubeconfigs(Number(process.argv[2]));
