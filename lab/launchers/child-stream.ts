import type { ChildProcess } from 'node:child_process';
import { status } from '@grpc/grpc-js';
import { messageOf } from './message';

/** The subset of a gRPC streaming call that `streamChild` uses. */
export interface OutputStream<T> {
  write(message: T): unknown;
  end(): unknown;
  emit(event: 'error', error: { code: status; details: string }): boolean;
  once(event: 'cancelled', listener: () => void): unknown;
}

/** Streams a child process's output to a call. The call fails when the child fails. */
export function streamChild<T>(
  call: OutputStream<T>,
  start: () => ChildProcess,
  wrap: { stdout(bytes: Buffer): T; stderr(bytes: Buffer): T },
): ChildProcess | undefined {
  const fail = (details: string) => call.emit('error', { code: status.UNKNOWN, details });
  let child: ChildProcess;
  try {
    child = start();
  } catch (error) {
    fail(messageOf(error));
    return undefined;
  }
  call.once('cancelled', () => child.kill('SIGKILL'));
  child.stdout?.on('data', (bytes: Buffer) => call.write(wrap.stdout(bytes)));
  child.stderr?.on('data', (bytes: Buffer) => call.write(wrap.stderr(bytes)));
  child.once('error', (error) => fail(`starting ${child.spawnfile} failed: ${error.message}`));
  child.once('close', (code, signal) => {
    if (code === 0) call.end();
    else if (code === null || code > 0)
      fail(
        `${child.spawnargs.slice(0, 2).join(' ')} ${code === null ? `was killed by ${signal}` : `exited with code ${code}`}`,
      );
  });
  return child;
}
