import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { StackConfig } from '../../config/schema';
import { checkStackText } from '../../driver/stack/stackDocument';
import { problemText, requireValid } from '../../driver/stack/stackFile';
import { REPOSITORY } from './stack-files';

export const BRIEF = readFileSync(join(REPOSITORY, 'test/fixtures/valid/brief.yaml'), 'utf8');

export function briefWith(before: string, after: string): string {
  assert.ok(BRIEF.includes(before), `expected '${before}' in brief.yaml`);
  return BRIEF.replace(before, () => after);
}

/** @param patches YAML of the list for all nodes. It is in line 15. */
export function briefPatched(patches: string): string {
  return briefWith('prox-ops:talos:', `prox-ops:talos:\n    patches: {cluster: ${patches}}`);
}

export function configIn(text: string, directory?: string): StackConfig {
  return requireValid(checkStackText(text, directory), 'the stack file');
}

export function problemsIn(text: string, directory?: string): string {
  return problemText(checkStackText(text, directory).problems);
}

/** Call it in a suite. @returns a function that writes files to a new folder, which is removed after the suite. */
export function folders(): (files: Record<string, string | Buffer>) => string {
  const made: string[] = [];
  after(() => made.forEach((folder) => rmSync(folder, { recursive: true })));
  return (files) => {
    const folder = mkdtempSync(join(tmpdir(), 'typed-stack-'));
    made.push(folder);
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(folder, name)), { recursive: true });
      writeFileSync(join(folder, name), content);
    }
    return folder;
  };
}
