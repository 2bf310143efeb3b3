import { UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import type { Stack } from '@pulumi/pulumi/automation';
import type { ReadableStack } from '../engine/state/directRead';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { ResourceChange } from '../engine/pulumi/changes';
import { root } from '../../tools/locations';
import { VM_TYPE } from '../engine/state/state';
import { ProgramFiles } from '../stack/programFiles';
import { patchFilesOf, stackFileOf } from '../stack/stackFile';
import { keptFile } from '../../config/reading/keptFiles';

/** Program files that affect the desired state, relative to the checkout: the compiled ones, which run. */
const PROGRAM = ['build', 'policies', dirname(require.resolve('@prox-ops/operations')), 'package-lock.json'];

/**
 * A digest of the program and the stack's files. While it is the same as when the plan was made, a node's update will
 * do what the plan's preview showed, and the policies need not check it again.
 */
export function planDigest(stack: Stack): string {
  const hash = createHash('sha256').update(programDigest(stack));
  const patches = patchFilesOf(stackFileOf(stack));
  for (const file of [`Pulumi.${stack.name}.yaml`, `Pulumi.${stack.name}.policies.json`, ...patches])
    hash.update(`${file}\0${textOf(keptFile(join(stack.workspace.workDir, file)))}\0`);
  return hash.digest('hex');
}

/** A digest of what a run cannot keep. Only the content counts, so a new build of the same code changes nothing. */
export function programDigest(stack: ReadableStack): string {
  const { workDir } = stack.workspace;
  const hash = createHash('sha256');
  for (const path of PROGRAM) addTree(hash, resolve(root(), path));
  const program = new ProgramFiles(workDir);
  program.addPacks(stackFileOf(stack));
  const code = program.code.map(({ real }) => real);
  for (const file of [join(workDir, 'Pulumi.yaml'), join(workDir, 'package-lock.json'), ...code])
    hash.update(`${file}\0${textOf(file)}\0`);
  return hash.digest('hex');
}

/** Whether the preview knew every property of the node's VM. A policy accepts a value that it does not know yet. */
export function isVmFullyKnown(resources: ResourceChange[]): boolean {
  return resources.every(({ type, after }) => type !== VM_TYPE || !JSON.stringify(after ?? {}).includes(UNKNOWN));
}

function addTree(hash: ReturnType<typeof createHash>, path: string): void {
  const found = statSync(path, { throwIfNoEntry: false });
  if (!found) return;
  if (found.isDirectory()) for (const name of readdirSync(path).sort()) addTree(hash, join(path, name));
  else if (/\.(js|json|yaml)$/.test(path)) hash.update(`${path}\0`).update(readFileSync(path));
}

function textOf(file: string): string {
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}
