import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/** Limits the number of talosctl processes, because each uses a whole core. */
const PARALLEL = 2;

/** The real talosctl. It generates secrets and machine configurations, and refuses what Talos would refuse. */
export class Talosctl {
  private readonly results = new Map<string, Promise<string>>();
  private running = 0;
  private readonly waiting: (() => void)[] = [];

  /** @param path the program. Default: PROX_OPS_TALOSCTL, or talosctl on PATH. */
  constructor(private readonly path = process.env['PROX_OPS_TALOSCTL'] || 'talosctl') {}

  /**
   * Runs talosctl with files: an argument `{name}` becomes the path of the file of that name. The files may contain
   * secrets, so they have mode 0600 in a directory with mode 0700, and are deleted afterwards.
   * @returns its standard output. @throws Error with its message.
   */
  run(args: string[], files: Record<string, string> = {}): Promise<string> {
    return this.within(files, (_, path) => this.spawn(args.map(path)));
  }

  /** Runs a command that writes its result to a file. @returns the content of the file `output`. */
  produce(args: string[], output: string): Promise<string> {
    return this.within({}, async (directory, path) => {
      await this.spawn(args.map(path));
      return readFile(join(directory, output), 'utf8');
    });
  }

  private async within(
    files: Record<string, string>,
    operation: (directory: string, path: (argument: string) => string) => Promise<string>,
  ): Promise<string> {
    await using scratch = await mkdtempDisposable(join(tmpdir(), 'talos-plugin-'));
    const directory = scratch.path;
    const path = (argument: string): string =>
      argument.replace(/\{([\w-]+)\}/, (_, name: string) => join(directory, name));
    await this.enter();
    try {
      for (const [name, content] of Object.entries(files))
        await writeFile(join(directory, name), content, { mode: 0o600 });
      return await operation(directory, path);
    } finally {
      this.leave();
    }
  }

  /** Like `run`, for commands whose output only depends on their input: each runs once per process. */
  cached(args: string[], files: Record<string, string>): Promise<string> {
    const key = createHash('sha256')
      .update(JSON.stringify([args, files]))
      .digest('hex');
    const known = this.results.get(key);
    if (known) return known;
    const result = this.run(args, files);
    this.results.set(key, result);
    result.catch(() => this.results.delete(key));
    return result;
  }

  private spawn(args: string[]): Promise<string> {
    return new Promise((resolve, reject) => {
      const child = spawn(this.path, args, { stdio: ['ignore', 'pipe', 'pipe'] });
      const output = { stdout: '', stderr: '' };
      child.stdout.setEncoding('utf8').on('data', (chunk: string) => (output.stdout += chunk));
      child.stderr.setEncoding('utf8').on('data', (chunk: string) => (output.stderr += chunk));
      child.on('error', (error) => reject(unusable(this.path, error)));
      child.on('close', (code) => {
        if (code === 0) resolve(output.stdout);
        else reject(new Error(message(output.stderr) || `talosctl ${args[0] ?? ''}: exit code ${code}`));
      });
    });
  }

  private async enter(): Promise<void> {
    if (this.running >= PARALLEL) await new Promise<void>((resolve) => this.waiting.push(resolve));
    this.running += 1;
  }

  private leave(): void {
    this.running -= 1;
    this.waiting.shift()?.();
  }
}

function message(stderr: string): string {
  const lines = stderr.split('\n').filter((line) => line !== 'generating PKI and tokens');
  return lines.join('\n').trim();
}

function unusable(path: string, error: Error): Error {
  return new Error(
    `talosctl: expected a program at '${path}', found: ${error.message}. Put talosctl on PATH or set ` +
      'PROX_OPS_TALOSCTL',
  );
}
