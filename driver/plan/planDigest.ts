import { UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import type { Stack } from '@pulumi/pulumi/automation';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import type { ResourceChange } from '../engine/changes';
import { OWN_PACK } from '../engine/policyPacks';
import { VM_TYPE } from '../engine/state';
import { patchFilesOf, stackFileOf } from '../stack/stackFile';
import { keptFile } from '../../config/reading/keptFiles';
import { mapping } from '../../config/reading/values';
import { yamlValue } from '../../config/reading/yaml';
import { orUndefined } from '@prox-ops/operations/runtime/errors';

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
export function programDigest({ workspace: { workDir } }: Stack): string {
  const hash = createHash('sha256');
  const checkout = dirname(OWN_PACK);
  for (const path of PROGRAM) addTree(hash, resolve(checkout, path));
  for (const file of [join(workDir, 'Pulumi.yaml'), join(workDir, 'package-lock.json'), ...usersProgram(workDir)])
    hash.update(`${file}\0${textOf(file)}\0`);
  return hash.digest('hex');
}

const SOURCE = /\.[cm]?[jt]s$/;
const RELATIVE_PATH = /(?<=['"])\.\.?\/[^'"\n]*(?=['"])/g;

/** The sources in the project's folder, its `main`, and the sources that these import by a relative path. */
export function usersProgram(directory: string): Set<string> {
  const { main = '.' } = mapping(orUndefined(() => yamlValue(textOf(join(directory, 'Pulumi.yaml')))));
  const entries = [...readdirSync(directory).filter((name) => SOURCE.test(name)), String(main)];
  const files = new Set(entries.sort().flatMap((name) => sourcesAt(resolve(directory, name))));
  for (const file of files)
    for (const path of textOf(file).match(RELATIVE_PATH) ?? [])
      for (const imported of sourcesAt(resolve(dirname(file), path))) files.add(imported);
  return files;
}

function sourcesAt(path: string): string[] {
  const stem = path.replace(SOURCE, '');
  const candidates = [path, ...['.ts', '.js', '/index.ts', '/index.js'].map((ending) => stem + ending)];
  return candidates.filter((file) => SOURCE.test(file) && orUndefined(() => statSync(file).isFile()));
}

/** Whether the preview knew every property of the node's VM. A policy accepts a value that it does not know yet. */
export function isKnown(resources: ResourceChange[]): boolean {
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
