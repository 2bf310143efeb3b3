import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { isMapping } from '@prox-ops/operations/runtime/values';
import { named } from '@prox-ops/operations/runtime/words';
import type { ConfigMap } from '@pulumi/pulumi/automation';
import { mapping, type Mapping } from '../../config/reading/values';
import { yamlValue } from '../../config/reading/yaml';
import { STACK_KEYS } from '../../config/schema';
import { CommandError } from '../run/exit';
import { readStackText } from './stackText';

/*
 * Pulumi gives the program the settings of the stack file, of Pulumi.yaml and of ESC environments. The driver plans with the
 * stack file alone, and edits it. Secrets like proxmoxToken may come from anywhere, because both ask Pulumi for them.
 */

const SECTIONS = STACK_KEYS.map((key) => `prox-ops:${key}`);

/** @throws CommandError if Pulumi.yaml has a section that would reach the program. */
export function refuseProjectSettings(stackFile: string): void {
  const project = valuesOf(() => readFileSync(join(dirname(stackFile), 'Pulumi.yaml'), 'utf8'));
  const given = Object.entries(mapping(project['config'])).flatMap(([key, value]) => {
    // Without a namespace, a key can also only declare a type.
    const isDeclared = !key.includes(':') && isMapping(value) && !('value' in value) && !('default' in value);
    return isDeclared ? [] : key.includes(':') ? key : `${String(project['name'])}:${key}`;
  });
  if (given.length === 0) return;
  const own = sectionsIn(stackFile);
  const further = SECTIONS.filter((key) => given.includes(key) && !(key in own));
  refuse(stackFile, 'Pulumi.yaml', further);
}

/** @param merged as Pulumi gives it to the program. @throws CommandError if it has a setting that the stack file lacks. */
export function refuseMergedSettings(stackFile: string, merged: ConfigMap): void {
  refuseProjectSettings(stackFile);
  if (valuesOf(() => readStackText(stackFile))['environment'] === undefined) return;
  const own = sectionsIn(stackFile);
  const further = SECTIONS.filter((key) => key in merged).flatMap((key) => {
    const value = orUndefined((): unknown => JSON.parse(merged[key]?.value ?? ''));
    return key in own ? lacking(own[key], value, key) : key;
  });
  refuse(stackFile, 'An ESC environment', further);
}

/** An environment's mappings are merged into those of the stack file. Every other value of the file wins. */
function lacking(own: unknown, merged: unknown, path: string): string[] {
  if (!isMapping(own) || !isMapping(merged) || 'secure' in own) return [];
  return Object.entries(merged).flatMap(([key, value]) =>
    key in own ? lacking(own[key], value, `${path}.${key}`) : `${path}.${key}`,
  );
}

function refuse(stackFile: string, source: string, keys: string[]): void {
  if (keys.length === 0) return;
  throw new CommandError(
    `${source} sets ${named(keys)}. Only the program would use that, and not the plan and its checks. Move it to ${stackFile}.`,
  );
}

function sectionsIn(stackFile: string): Mapping {
  return mapping(valuesOf(() => readStackText(stackFile))['config']);
}

/** Others report a file that is missing or invalid. */
function valuesOf(read: () => string): Mapping {
  return mapping(orUndefined(() => yamlValue(read())));
}
