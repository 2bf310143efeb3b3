import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from '../support/stack-files';

export const CONTAINERFILE = readFileSync(join(REPOSITORY, 'Containerfile'), 'utf8');
const IGNORED = readFileSync(join(REPOSITORY, '.dockerignore'), 'utf8').match(/^[^#\n].*/gm) ?? [];

export const COMPILED = ['build', 'operations/dist', 'sdks/talos/bin'];

/** Files that people keep in a clone. */
export const CREDENTIALS = [
  '.env',
  '.prox-ops/passphrase',
  'Pulumi.home.yaml',
  'credentials.json',
  'home.talosconfig',
  'kubeconfig',
  'secrets.yaml',
  'token',
];

/** The files of the working tree, without those that Git ignores. */
export function cloneFiles(): string[] {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const files = execFileSync('git', args, { cwd: REPOSITORY, encoding: 'utf8' }).split('\0');
  return files.filter((file) => file !== '' && existsSync(join(REPOSITORY, file)));
}

/** The last pattern that fits the file or one of its folders decides, as in Docker. */
export function matches(patterns: string[], file: string): boolean {
  const expressions: Record<string, string> = { '**/': '(.*/)?', '*': '[^/]*', '.': '\\.', '!': '' };
  const last = patterns.findLast((pattern) => {
    const expression = pattern.replace(/\*\*\/|[*.!]/g, (sign) => expressions[sign]!);
    return new RegExp(`^${expression}(/|$)`).test(file);
  });
  return last !== undefined && !last.startsWith('!');
}

export function isInContext(file: string): boolean {
  return !matches(IGNORED, file);
}

/** What the Containerfile copies to /opt/prox-ops. */
export function installedPaths(): string[] {
  const list = /--target-directory=\/opt\/prox-ops (.*)/.exec(CONTAINERFILE.replaceAll('\\\n', ''))?.[1];
  return list?.match(/\S+/g) ?? assert.fail('The Containerfile has no list of files.');
}
