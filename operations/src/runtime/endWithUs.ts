import { type ChildProcess, spawn } from 'node:child_process';
import type { Socket } from 'node:net';

/**
 * No handler runs after SIGKILL, but the kernel closes our pipes. So a shell reads the ids of our running programs from one,
 * and starts endFamilies.ts if its last line has any. Waiting in a second Node process would cost every command its start.
 */
const AFTER_US = 'last=; while read -r line; do last=$line; done; [ -z "$last" ] || exec "$@" $last';

const running = new Set<number>();
let pipe: Socket | undefined;

/** Ends a program of `startProgram`, and all that it has started, when this process ends in any way. */
export function endWithUs(child: ChildProcess): void {
  const { pid } = child;
  if (pid === undefined) return;
  running.add(pid);
  announce();
  child.once('exit', () => {
    running.delete(pid);
    announce();
  });
}

function announce(): void {
  pipe ??= startShell();
  pipe.write(`${[...running].join(' ')}\n`);
}

function startShell(): Socket {
  const args = ['-c', AFTER_US, 'prox-ops', process.execPath, require.resolve('./endFamilies.js')];
  const shell = spawn('/bin/sh', args, { cwd: '/', detached: true, stdio: ['pipe', 'ignore', 'ignore'] });
  // A run must not fail because nothing could clean up after it.
  shell.on('error', () => undefined).unref();
  return (shell.stdin as Socket).on('error', () => undefined).unref();
}
