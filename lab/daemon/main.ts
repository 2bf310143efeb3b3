import { LabError } from './errors.js';
import { startLab, type LabOptions, type RealLabOptions } from './lab.js';
import { startRealLab } from '../real/lab.js';

/** Message from the command to the lab process. An attached lab ends with the command. */
export interface DaemonOrder {
  options: LabOptions | RealLabOptions;
  attached: boolean;
}

interface Lab {
  close(): Promise<unknown>;
}

/** Message from the lab process to the command that started it. */
export type DaemonMessage = { kind: 'ready' } | { kind: 'failed'; message: string; exitCode: number };

/**
 * Entry point of the lab process. The command that starts it sends the options in one message and waits for `ready`.
 * The lab stops everything it started, then exits: on SIGTERM, SIGINT or SIGHUP, on an uncaught error, and when the
 * command ends before the lab is ready.
 */
function main(): void {
  const stopping = new AbortController();
  let lab: Promise<Lab> | undefined;
  const stop = (exitCode: number): void => {
    if (stopping.signal.aborted) return;
    stopping.abort();
    void end(lab, exitCode);
  };
  for (const signal of ['SIGTERM', 'SIGINT', 'SIGHUP'] as const) process.on(signal, () => stop(0));
  for (const event of ['uncaughtException', 'unhandledRejection'] as const)
    process.on(event, (error: unknown) => {
      console.error(`${new Date().toISOString()} ${event}:`, error);
      stop(1);
    });
  const abandoned = (): void => stop(1);
  process.once('disconnect', abandoned);
  process.once('message', ({ options, attached }: DaemonOrder) => {
    lab = 'real' in options ? startRealLab(options) : startLab(options, stopping.signal);
    lab.then(
      () => {
        if (!attached) process.off('disconnect', abandoned);
        send({ kind: 'ready' });
      },
      (error: unknown) => {
        console.error(error);
        send(failure(error));
        stop(1);
      },
    );
  });
}

async function end(lab: Promise<Lab> | undefined, exitCode: number): Promise<void> {
  try {
    await (await lab?.catch(() => undefined))?.close();
  } catch (error) {
    console.error(error);
    exitCode = 1;
  }
  process.exit(exitCode);
}

function send(message: DaemonMessage): void {
  if (process.connected) process.send?.(message);
}

function failure(error: unknown): DaemonMessage {
  const message = error instanceof Error ? error.message : String(error);
  return { kind: 'failed', message, exitCode: error instanceof LabError ? error.exitCode : 1 };
}

main();
