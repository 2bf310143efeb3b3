import { setImmediate } from 'node:timers/promises';
import * as pulumi from '@pulumi/pulumi';

/** Runs a program under mocks to its end. The SDK takes a stack trace for each promise, which is slow with source maps. */
export async function allRegistered(program: () => unknown): Promise<void> {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  try {
    program();
    await pulumi.runtime.disconnect();
    // An add-on declares its resources only after it has read its record, when no request is open.
    await setImmediate();
    await pulumi.runtime.disconnect();
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
}
