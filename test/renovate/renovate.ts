import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';

export interface Dependency {
  depName: string;
  packageName?: string;
  datasource?: string;
  currentValue?: string;
  currentDigest?: string;
  skipReason?: string;
  updates?: { newValue: string; updateType: string; branchName: string; pendingChecks?: boolean }[];
}

/** What a dry run finds, by manager. */
export type Found = Record<string, { packageFile: string; deps: Dependency[] }[]>;

/** Log level of errors. */
const ERROR = 50;

/** An installation of Renovate. This process must run on a Node that it supports. */
export class Renovate {
  constructor(private readonly home: string) {}

  async validate(file: string, cwd: string): Promise<void> {
    await this.run('renovate-config-validator', ['--strict', '--no-global', file], cwd);
  }

  async dryRun(stage: 'extract' | 'lookup', cwd: string): Promise<Found> {
    const output = await this.run('renovate', ['--platform=local', `--dry-run=${stage}`], cwd);
    const lines = output.split('\n').flatMap((line) => (line.startsWith('{') ? [JSON.parse(line)] : []));
    assert.deepEqual(
      lines.filter(({ level }) => level >= ERROR),
      [],
    );
    if (stage === 'extract') return lines.find(({ packageFiles }) => packageFiles !== undefined)?.packageFiles ?? {};
    return lines.find(({ msg }) => msg === 'packageFiles with updates')?.config ?? {};
  }

  /** A module of Renovate, for what a dry run does not reach. */
  load(path: string) {
    return import(pathToFileURL(join(this.home, `node_modules/renovate/dist/${path}.js`)).href);
  }

  /** The options of an update after the rules of a configuration. */
  async ruled(update: object) {
    return (await this.load('util/package-rules/index')).applyPackageRules(update, 'lookup');
  }

  private async run(program: string, args: string[], cwd: string): Promise<string> {
    const base = mkdtempSync(join(tmpdir(), 'prox-ops-renovate-'));
    const { PATH, HOME } = process.env;
    // With the warning, Renovate skips every release of GitHub unless it has a token.
    const env = {
      PATH,
      HOME,
      RENOVATE_BASE_DIR: base,
      RENOVATE_GITHUB_TOKEN_WARN: 'false',
      LOG_LEVEL: 'debug',
      LOG_FORMAT: 'json',
    };
    const command = [join(this.home, 'node_modules/.bin', program), ...args];
    try {
      return (await promisify(execFile)(process.execPath, command, { cwd, env, maxBuffer: 1 << 28 })).stdout;
    } catch (error) {
      const { message, stdout } = error as { message: string; stdout: string };
      throw new Error(`${message}\n${stdout.slice(-5000)}`);
    } finally {
      rmSync(base, { recursive: true, force: true });
    }
  }
}

export function passed(what: string): void {
  process.stdout.write(`passed  ${what}\n`);
}
