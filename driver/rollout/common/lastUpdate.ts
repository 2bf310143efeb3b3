import { createHash } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isTouched, type Change } from '../../engine/changes';
import { CREDENTIALS, readState } from '../../engine/state';
import { isUsersResource } from '../../run/urn';
import type { ChangeOptions } from './update';

/*
 * An update also stores what a preview does not show, such as the dependencies and the hooks of each resource. So an empty
 * preview does not prove that the update can be skipped. The same program must also have written the current state.
 */

type Run = Pick<ChangeOptions, 'stack' | 'planDigest' | 'policyPacks'>;

/** Call it after a successful update of the whole stack, or after a rollout that has left no change. */
export async function noteFullUpdate(run: Run): Promise<void> {
  try {
    await writeFile(noteFile(run), await digestOf(run), { mode: 0o600 });
  } catch {
    // Without the note, the next `up` only takes longer.
  }
}

/** Whether an update of the whole stack would leave the state as it is. @param changes all resources of its preview. */
export async function isUpToDate(run: Run, changes: Change[] = []): Promise<boolean> {
  if (!changes.some(({ outputs }) => outputs) || !changes.every(staysTheSame)) return false;
  const noted = await readFile(noteFile(run), 'utf8').catch(() => undefined);
  return noted === (await digestOf(run));
}

/** The user's resources and outputs may come from files or variables that the digest of the program does not cover. */
function staysTheSame(change: Change): boolean {
  const { urn, type, name, outputs, hasOtherOptions } = change;
  if (isTouched(change) || hasOtherOptions) return false;
  if (!outputs) return !isUsersResource(urn) || (type.startsWith('pulumi:providers:') && name.startsWith('default'));
  // A preview hides the values of secrets. The cluster's credentials change only together with a resource.
  const others = Object.entries(outputs.after).filter(([key]) => !CREDENTIALS.includes(key));
  return isDeepStrictEqual(outputs.before, outputs.after) && !JSON.stringify(others).includes('[secret]');
}

/** Changes with the program, the stack's files, the policies and the state. */
export async function digestOf({ stack, planDigest, policyPacks }: Run): Promise<string> {
  const resources = (await readState(stack)).resources();
  return createHash('sha256').update(JSON.stringify({ planDigest, policyPacks, resources })).digest('hex');
}

function noteFile({ stack }: Run): string {
  return join(stack.workspace.workDir, '.prox-ops', `last-update-${stack.name}`);
}
