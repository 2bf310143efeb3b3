import { once } from 'node:events';
import { MessageChannel, Worker } from 'node:worker_threads';
import type { LockOptions } from 'proper-lockfile';

/*
 * proper-lockfile runs in a thread of its own, for two reasons:
 * - It refreshes its lock with a timer. While a script blocks the event loop, its lock would look abandoned.
 * - Loading it installs signal handlers. They would end a script that handles Ctrl-C with `process.once`.
 */
const THREAD = `
const { parentPort, workerData: library } = require('node:worker_threads');
const { lock } = require(library);
parentPort.on('message', async ({ file, options, port }) => {
  try {
    const release = await lock(file, { ...options, onCompromised: () => {} });
    port.once('message', () => release().catch(() => {}).then(() => port.close()));
    port.postMessage(undefined);
  } catch ({ code, message }) {
    port.postMessage({ code, message });
    port.close();
  }
});`;

let thread: Worker | undefined;

/**
 * Takes the lock of a file, which is the folder `FILE.lock`. A process that was suspended may lose it without notice.
 * @returns a function that releases it. @throws an error with the code ELOCKED, or with that of the file system.
 */
export async function lockInThread(file: string, options: LockOptions): Promise<() => Promise<void>> {
  thread ??= new Worker(THREAD, { eval: true, workerData: require.resolve('proper-lockfile'), execArgv: [], env: {} });
  thread.unref();
  const { port1: own, port2: port } = new MessageChannel();
  thread.postMessage({ file, options, port }, [port]);
  const [failure] = (await once(own, 'message')) as [{ code?: string; message: string } | undefined];
  if (failure) throw Object.assign(new Error(failure.message), failure);
  return async () => {
    // Only a listener for messages keeps the process alive until the port closes.
    own.on('message', () => undefined).postMessage('release');
    await once(own, 'close');
  };
}
