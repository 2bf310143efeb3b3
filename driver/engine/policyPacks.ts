import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { CommandError } from '../run/exit';
import type { RunLog } from '../run/runLog';
import { keptFile } from '../../config/reading/keptFiles';

/** Our own policy pack. It is searched upward from here, because this file runs both as source and compiled. */
export const OWN_PACK = ownPack(__dirname);

function ownPack(from: string): string {
  const folder = join(from, 'policies');
  if (existsSync(join(folder, 'PulumiPolicy.yaml'))) return folder;
  if (dirname(from) === from)
    throw new Error(`There is no policies/PulumiPolicy.yaml above ${__dirname}. Is this checkout complete?`);
  return ownPack(dirname(from));
}

/** Days. The policies can be skipped for at most this long. */
const LONGEST_SKIP = 30;

export interface PolicyOptions {
  /** More packs. */
  policyPack?: string[];
  /** `YYYY-MM-DD: reason`: skips our own pack until that day. */
  skipPolicies?: string;
}

/** Our own pack, unless it is skipped, and those named by the user. */
export function packsFor(options: PolicyOptions, log?: RunLog): string[] {
  const named = (options.policyPack ?? []).map((directory) => resolve(directory));
  if (options.skipPolicies === undefined) return [OWN_PACK, ...named];
  checkSkipPolicies(options.skipPolicies);
  log?.progress(`own policies skipped until ${options.skipPolicies}`);
  return named;
}

/** @throws CommandError unless the text has a valid last day and a reason. */
export function checkSkipPolicies(text: string, today = new Date()): void {
  const [, until = '', reason = ''] = /^(\d{4}-\d{2}-\d{2}):\s*(.*)$/.exec(text) ?? [];
  const last = new Date(today.getTime() + LONGEST_SKIP * 86_400_000);
  const day = (date: Date) => date.toISOString().slice(0, 10);
  const expected = `Expected 'YYYY-MM-DD: reason' with a last day from ${day(today)} to ${day(last)}`;
  if (reason.length < 10 || until < day(today) || until > day(last))
    throw new CommandError(`--skip-policies: ${expected} and a reason of 10 characters or more, found '${text}'.`);
}

/**
 * The configuration file of each pack, in the same order: for ours `Pulumi.STACK.policies.json` next to the stack file,
 * then the pack's config.json, then an empty configuration.
 */
export function packConfigs(packs: string[], directory: string, stack: string): string[] {
  return packs.map((pack) => {
    const candidates = [
      ...(pack === OWN_PACK ? [keptFile(join(directory, `Pulumi.${stack}.policies.json`))] : []),
      join(pack, 'config.json'),
    ];
    // The CLI requires one configuration for each pack, and ignores an empty path.
    return candidates.find((file) => existsSync(file)) ?? join(OWN_PACK, 'unconfigured.json');
  });
}
