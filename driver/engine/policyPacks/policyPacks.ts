import { join, resolve } from 'node:path';
import { root } from '../../../tools/locations';
import { CommandError } from '../../run/exit';
import type { RunLog } from '../../run/runLog';
import { missingPacks, usersPacks } from '../../stack/usersPacks';
import { findProject } from '../project/project';

/** Our own policy pack. It is a program, and not a folder, so that Pulumi loads no compiler for it. */
export const OWN_PACK = join(root(), 'policies/run');

/** Days. The policies can be skipped for at most this long. */
const LONGEST_SKIP = 30;

export interface PolicyOptions {
  /** These two select the stack, as for every command. */
  cwd?: string;
  stack?: string;
  /** More packs than those of the stack file. */
  policyPack?: string[];
  /** `YYYY-MM-DD: reason`: skips our own pack until that day. */
  skipPolicies?: string;
}

/** Our own pack, unless it is skipped, then those of the stack file and of the flag. @throws CommandError if one is missing. */
export function packsFor(options: PolicyOptions, log?: RunLog): string[] {
  const { stackFile } = findProject(options.cwd ?? process.cwd(), options.stack);
  const [missing] = missingPacks(stackFile);
  if (missing) throw new CommandError(`${stackFile}, prox-ops:policyPacks: ${missing.message}`);
  const named = [...usersPacks(stackFile), ...(options.policyPack ?? []).map((directory) => resolve(directory))];
  if (options.skipPolicies === undefined) return [...new Set([OWN_PACK, ...named])];
  checkSkipPolicies(options.skipPolicies);
  log?.progress(`own policies skipped until ${options.skipPolicies}`);
  return [...new Set(named)];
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
