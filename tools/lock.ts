import { once } from 'node:events';
import { mkdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MessageChannel, Worker } from 'node:worker_threads';

/*
 * proper-lockfile runs in a separate thread, for two reasons:
 * - It refreshes its lock with a timer. While the event loop is blocked, the lock would look abandoned.
 * - Loading it installs signal handlers. They would end a script that handles Ctrl-C with `process.once`.
 */
const THREAD = `
const { parentPort, workerData: library } = require('node:worker_threads');
const { lock } = require(library);
parentPort.on('message', async ({ file, stale, port }) => {
  try {
    const release = await lock(file, { stale, update: 1000, realpath: false, onCompromised: () => {} });
    port.once('message', () => release().catch(() => {}).then(() => port.close()));
    port.postMessage(undefined);
  } catch ({ code, message }) {
    port.postMessage({ code, message });
    port.close();
  }
});`;

/** Milliseconds after which the lock of a killed process is taken over. */
const STALE_AFTER = 5_000;
const RETRY_AFTER = 75;

let thread: Worker | undefined;

/**
 * Takes the lock of a path, which is the folder `PATH.lock`. A process that was suspended may lose it without notice.
 * @param onBusy is called before each wait, and can throw to give up.
 */
export async function acquireLock(file: string, onBusy: () => unknown): Promise<AsyncDisposable> {
  thread ??= new Worker(THREAD, { eval: true, workerData: require.resolve('proper-lockfile'), execArgv: [], env: {} });
  thread.unref();
  const expire = futureLockExpiry(`${file}.lock`);
  // The library's own retries would also wait on a full disk.
  for (;;) {
    const { port1: own, port2: port } = new MessageChannel();
    thread.postMessage({ file, stale: STALE_AFTER, port }, [port]);
    const [failure] = (await once(own, 'message')) as [{ code?: string; message: string } | undefined];
    if (!failure)
      return {
        async [Symbol.asyncDispose]() {
          // Only a listener for messages keeps the process alive until the port closes.
          own.on('message', () => undefined).postMessage('release');
          await once(own, 'close');
        },
      };
    if (failure.code !== 'ELOCKED') throw Object.assign(new Error(failure.message), failure);
    await expire();
    await onBusy();
    // Two waiters that find an abandoned lock at the same moment could both take it.
    await sleep(RETRY_AFTER * (0.5 + Math.random()));
  }
}

/**
 * The library compares the date of a lock with the clock, so one from the future would stay until then. Its holder renews that
 * date each second. @returns a function for each wait, which backdates a lock that no one has renewed.
 */
function futureLockExpiry(lock: string): () => Promise<void> {
  let seen = { date: NaN, at: 0 };
  return async () => {
    const date = (await stat(lock).catch(() => undefined))?.mtimeMs ?? NaN;
    if (date !== seen.date) seen = { date, at: performance.now() };
    else if (date > Date.now() && performance.now() - seen.at > STALE_AFTER)
      await utimes(lock, 0, 0).catch(() => undefined);
  };
}

/** Runs `work` under the lock of a path in the cache. @param onWait is called once for each process that holds it meanwhile. */
export async function withLock<T>(
  path: string,
  { onWait }: { onWait?: (pid: number) => void },
  work: () => Promise<T>,
): Promise<T> {
  await mkdir(dirname(path), { recursive: true });
  const holderFile = `${path}.pid`;
  let reported = 0;
  await using _lock = await acquireLock(path, async () => {
    const holder = Number(await readFile(holderFile, 'utf8').catch(() => ''));
    if (holder > 0 && holder !== reported) onWait?.((reported = holder));
  });
  try {
    await writeFile(holderFile, String(process.pid));
    return await work();
  } finally {
    await rm(holderFile, { force: true });
  }
}
