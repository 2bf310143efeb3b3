import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import type { StackConfig } from '../../config/schema';
import { validate } from '../../config/validate';
import type { Finished } from '../support/engine-lab';
import { rawStack, REPOSITORY } from '../support/stack-files';
import type { Settings } from './settings';

export const NAME = 'acceptance';

/** A folder in which a user edits the stack file and runs prox-ops. */
export class Project {
  private readonly stackFile: string;

  /** @param log gets the output of all commands. */
  constructor(
    readonly directory: string,
    private readonly settings: Settings,
    private readonly log: string,
    private readonly signal: AbortSignal,
  ) {
    this.stackFile = join(directory, `Pulumi.${NAME}.yaml`);
  }

  /** Makes the folder, with the program of this checkout, and lets the command write its stack file. */
  async create(command: 'init' | 'adopt', ...args: string[]): Promise<void> {
    const { endpoint, token, fingerprint, imageFactory } = this.settings;
    // With this subfolder, the state stays in the project, which is all that a failed run needs to keep.
    mkdirSync(join(this.directory, '.prox-ops', 'stacks'), { recursive: true, mode: 0o700 });
    const program = parseDocument(readFileSync(join(REPOSITORY, 'Pulumi.yaml'), 'utf8'));
    program.set('main', REPOSITORY);
    writeFileSync(join(this.directory, 'Pulumi.yaml'), program.toString());
    symlinkSync(join(REPOSITORY, 'node_modules'), join(this.directory, 'node_modules'));
    writeFileSync(join(this.directory, 'token'), token, { mode: 0o600 });
    const access = ['--proxmox', endpoint, '--token-file', 'token', '--image-factory', imageFactory];
    if (fingerprint !== undefined) access.push('--fingerprint', fingerprint);
    await this.run(command, '--yes', '--stack', NAME, ...access, ...args);
  }

  get config(): StackConfig {
    return validate(rawStack(this.stackFile));
  }

  /** @param values by their paths, with dots. */
  edit(values: Record<string, unknown>): void {
    const document = parseDocument(readFileSync(this.stackFile, 'utf8'));
    for (const [path, value] of Object.entries(values))
      document.setIn(['config', ...`prox-ops:${path}`.split('.')], document.createNode(value));
    writeFileSync(this.stackFile, document.toString({ lineWidth: 0 }));
  }

  /** @returns the standard output. @throws AssertionError unless the command succeeds. */
  async run(...args: string[]): Promise<string> {
    const { code, stdout, output } = await this.begin(...args).finished;
    const end = output.trimEnd().split('\n').slice(-15).join('\n');
    assert.ok(code === 0, `prox-ops ${args[0]} ended with exit code ${code}:\n${end}`);
    return stdout;
  }

  begin(...args: string[]): { child: ChildProcess; finished: Promise<Finished> } {
    this.signal.throwIfAborted();
    appendFileSync(this.log, `\n$ prox-ops ${args.join(' ')}\n`);
    const child = spawn(process.execPath, [join(REPOSITORY, 'driver/bin/prox-ops.js'), ...args], {
      cwd: this.directory,
      env: this.settings.environment,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const texts = { stdout: '', output: '' };
    for (const stream of [child.stdout, child.stderr])
      stream.setEncoding('utf8').on('data', (text: string) => {
        appendFileSync(this.log, text);
        texts.output += text;
        if (stream === child.stdout) texts.stdout += text;
      });
    const finished = once(child, 'close').then(() => ({ ...texts, code: child.exitCode, signal: child.signalCode }));
    return { child, finished };
  }
}
