import { fork } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import { extname, join } from 'node:path';
import type { LabDirectory } from '../daemon/directory.js';
import { EXIT, LabError } from '../daemon/errors.js';
import type { DaemonMessage, DaemonOrder } from '../daemon/main.js';
import { NAMESPACES } from '../real/sandbox.js';

/**
 * Starts the lab in a background process and returns when the lab is ready. Until then, the lab stops when this process
 * ends, for example by Ctrl-C.
 * @param attached the lab also stops when this process ends later, in whatever way.
 * @throws LabError with the lab's error message when it does not start.
 */
export async function startDaemon(
  options: DaemonOrder['options'],
  directory: LabDirectory,
  attached: boolean = false,
): Promise<void> {
  directory.create();
  const log = openSync(directory.log, 'a', 0o600);
  // The extension of this file: .ts under tsx, .js when compiled.
  const program = join(__dirname, '..', 'daemon', `main${extname(__filename)}`);
  const unshared = { execPath: 'unshare', execArgv: [...NAMESPACES, process.execPath, ...process.execArgv] };
  const child = fork(program, [], {
    ...('real' in options && unshared),
    detached: true,
    stdio: ['ignore', log, log, 'ipc'],
    cwd: directory.path,
  });
  closeSync(log);
  try {
    await new Promise<void>((resolve, reject) => {
      child.once('error', reject);
      child.once('message', (message: DaemonMessage) => {
        if (message.kind === 'ready') resolve();
        else reject(new LabError(message.message, message.exitCode));
      });
      child.once('exit', (code, signal) => {
        const how = signal === null ? `exit code ${code}` : `signal ${signal}`;
        reject(
          new LabError(`the lab process ended before the lab was ready (${how}). See ${directory.log}`, EXIT.failed),
        );
      });
      child.send({ options, attached } satisfies DaemonOrder, (error) => error && reject(error));
    });
  } finally {
    if (attached) child.channel?.unref();
    else if (child.connected) child.disconnect();
    child.unref();
  }
}
