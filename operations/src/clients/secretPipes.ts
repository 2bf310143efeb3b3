import { execFile } from 'node:child_process';
import { constants, openSync, readdirSync, renameSync, rmSync, unlinkSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { orUndefined } from '../runtime/errors.js';

/** How often each secret can be read. A further reader finds no file. */
const READS = 3;
/** Milliseconds. To wait for a reader instead would block one of Node's four threads for files. */
const LOOK_EVERY = 10;

/**
 * Passes secrets to a program that accepts only paths, without writing them to a disk: each path is a named pipe.
 * @param use must not block this process while the program reads.
 */
export async function withSecretPipes<T>(texts: string[], use: (paths: string[]) => Promise<T>): Promise<T> {
  const directory = await mkdtemp(join(tmpdir(), 'prox-ops-pipes-'));
  const pipes = texts.map((text, index) => new Pipe(join(directory, `${index}.yaml`), text));
  let timer: NodeJS.Timeout | undefined;
  let [next, turn] = [0, 0];
  // A program reads its files in order, from the first or second. The other pipes are tried in rotation, so no look tries them all.
  const look = (): void => {
    const answered = [next, 0, 1, turn++ % pipes.length].find((index) => pipes[index]?.answer());
    if (answered !== undefined) next = answered + 1;
    timer = setTimeout(look, answered === undefined ? LOOK_EVERY : 1);
  };
  try {
    const env = { PATH: `${process.env.PATH ?? ''}:/usr/bin:/bin` };
    await promisify(execFile)('mkfifo', ['-m', '600', ...pipes.flatMap(({ path, spares }) => [path, ...spares])], {
      env,
    });
    look();
    return await use(pipes.map(({ path }) => path));
  } finally {
    clearTimeout(timer);
    // `rmSync` would stat each pipe. After that, Node's `require` follows no symbolic link, and loads this package a second time.
    for (const name of orUndefined(() => readdirSync(directory)) ?? []) unlinkSync(join(directory, name));
    rmSync(directory, { recursive: true, force: true });
  }
}

export function withSecretPipe<T>(text: string, use: (path: string) => Promise<T>): Promise<T> {
  return withSecretPipes([text], ([path = '']) => use(path));
}

class Pipe {
  /** Each reader gets another pipe. In the same one, the next text could arrive before the end of the first is seen. */
  readonly spares: string[];

  constructor(
    readonly path: string,
    private readonly text: string,
  ) {
    this.spares = Array.from({ length: READS - 1 }, (_, index) => `${path}.${index}`);
  }

  /** Writes the text if a reader waits. @returns whether one did. */
  answer(): boolean {
    const fd = orUndefined(() => openSync(this.path, constants.O_WRONLY | constants.O_NONBLOCK));
    if (fd === undefined) return false;
    const spare = this.spares.pop();
    if (spare === undefined) unlinkSync(this.path);
    else renameSync(spare, this.path);
    const socket = new Socket({ fd, readable: false });
    // The reader reports its own failure.
    socket.on('error', () => undefined).write(this.text, () => socket.destroy());
    return true;
  }
}
