import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import type { StackConfig } from '../../config/schema';
import { validate } from '../../config/validate';

export const REPOSITORY = join(__dirname, '..', '..');

/** The configuration of a stack file, not validated, with keys without their namespace. */
export function rawStack(file: string): Record<string, unknown> {
  return rawText(readFileSync(file, 'utf8'));
}

/** Hundreds of tests read the same few files. */
const parsed = new Map<string, unknown>();

export function rawText(text: string): Record<string, unknown> {
  if (!parsed.has(text)) parsed.set(text, parse(text));
  const { config } = structuredClone(parsed.get(text)) as { config: Record<string, unknown> };
  return Object.fromEntries(Object.entries(config).map(([key, value]) => [key.replace('prox-ops:', ''), value]));
}

/** The production configuration; a new object on each call. */
export function production(): StackConfig {
  return validate(rawStack(join(REPOSITORY, 'Pulumi.prod.yaml')));
}
