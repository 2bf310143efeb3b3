import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { REPOSITORY } from './stack-files';

export interface CustomManager {
  description: string;
  matchStrings: string[];
}

export interface RenovateConfig {
  enabledManagers: string[];
  customManagers: CustomManager[];
  packageRules: Record<string, unknown>[];
}

/** Reads renovate.json5. JSON5 is valid JavaScript, so it needs no parser. */
export function renovateConfig(): RenovateConfig {
  const text = readFileSync(join(REPOSITORY, '.github/renovate.json5'), 'utf8');
  // The detour through JSON replaces the prototypes of the other context, which deepEqual would reject.
  return JSON.parse(JSON.stringify(runInNewContext(`(${text})`))) as RenovateConfig;
}
