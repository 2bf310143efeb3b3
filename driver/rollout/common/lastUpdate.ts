import { createHash } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { planCluster } from '../../../config/plan';
import { isProvider, isTouched, isUsersChange, type ResourceChange } from '../../engine/pulumi/changes';
import { CONFIGURATION_TYPE, CREDENTIALS, readState } from '../../engine/state/state';
import { stackConfig } from '../../stack/stackFile';
import type { Digests, Progress, Session } from './run';
import { recordProviderInputs } from '../../engine/repairs/repairs';
import { messageOf } from '../../run/exit';
import { OWN_FOLDER } from '../../../config/run/ownFolder';

/*
 * An update also stores what a preview does not show, such as the dependencies and the hooks of each resource. So an empty
 * preview does not prove that the update can be skipped. The same program must also have written the current state.
 */

/** What an update reads, besides the state. */
type Sources = Pick<Session, 'stack' | 'policyPacks'> & Digests;

/** Call it after a successful update of the whole stack, or after a rollout that has left no change. */
export async function noteFullUpdate(sources: Sources): Promise<void> {
  try {
    replaceFile(noteFile(sources), `${await updateDigest(sources)}\n${await digestOfProgram(sources)}`, {
      mode: 0o600,
    });
  } catch {
    // Without the note, the next `up` only takes longer.
  }
}

/** Whether an update of the whole stack would leave the state as it is. @param changes all resources of its preview. */
export async function isStackUpToDate(sources: Sources, changes: ResourceChange[]): Promise<boolean> {
  if (!changes.some(({ outputs }) => outputs) || !changes.every(staysTheSame)) return false;
  return (await readNote(sources)).includes(await updateDigest(sources));
}

/**
 * Finishes a run without its last update, if that would change nothing.
 * @param recorded the nodes that the run has recorded without the engine. @returns false if the update must run.
 */
export type SkipUpdate = (recorded: Progress['awaitingUpdate']) => Promise<boolean>;

/** Call it before the first change of a run. @param changes all resources of its preview. */
export async function prepareSkip(
  sources: Sources & Pick<Session, 'log' | 'signal'>,
  changes: ResourceChange[],
): Promise<SkipUpdate> {
  const provider = changes.find(getsOtherSettings);
  const others = changes.filter((one) => one !== provider && !(staysTheSame(one) && keepsInputs(one)));
  const maySkip =
    changes.some(({ outputs }) => outputs) &&
    others.length > 0 &&
    others.every(isNewConfiguration) &&
    (await readNote(sources)).includes(await digestOfProgram(sources));
  return async (recorded) => {
    if (!maySkip || !others.every(({ node = '' }) => recorded.get(node)?.isComplete === true)) return false;
    try {
      const options = { report: sources.log.reconciled, signal: sources.signal };
      if (provider) await recordProviderInputs(sources.stack, provider.urn, editedInputs(provider), options);
      return true;
    } catch (error) {
      sources.log.progress(`Pulumi has to record the settings, which takes longer: ${messageOf(error)}`);
      return false;
    }
  };
}

/** The engine also stores inputs in which a provider sees no difference. Its lists of defaults vary between two updates. */
function keepsInputs({ before, after }: ResourceChange): boolean {
  const [was, is] = [before, after].map((inputs) =>
    JSON.stringify(inputs ?? {}, (key, value: unknown) => (key === '__defaults' ? undefined : value)),
  );
  return was === is;
}

/** The default provider of dynamic resources gets all keys of the stack file as its inputs, although it reads none. */
function getsOtherSettings(change: ResourceChange): boolean {
  const isUpdated = change.type === 'pulumi:providers:pulumi-nodejs' && isDeepStrictEqual(change.ops, ['update']);
  if (!isUpdated || change.name !== 'default') return false;
  const edited = Object.values(editedInputs(change));
  // A preview hides secrets.
  return edited.length > 0 && !JSON.stringify(edited).includes('[secret]');
}

/** A key that is removed has the value undefined. */
function editedInputs({ before = {}, after = {} }: ResourceChange): Record<string, unknown> {
  const keys = Object.keys({ ...before, ...after }).filter((key) => !isDeepStrictEqual(before[key], after[key]));
  return Object.fromEntries(keys.map((key) => [key, after[key]]));
}

function isNewConfiguration({ type, ops, paths = [], before, after, hasOtherOptions }: ResourceChange): boolean {
  const rest = (inputs: ResourceChange['after']): object => ({ ...inputs, machineConfigurationInput: undefined });
  return (
    type === CONFIGURATION_TYPE &&
    isDeepStrictEqual(ops, ['update']) &&
    !hasOtherOptions &&
    paths.every((path) => path.startsWith('machineConfiguration')) &&
    isDeepStrictEqual(rest(before), rest(after))
  );
}

/** The user's resources and outputs may come from files or variables that the digest of the program does not cover. */
function staysTheSame(change: ResourceChange): boolean {
  const { name, outputs, hasOtherOptions } = change;
  if (isTouched(change) || hasOtherOptions) return false;
  if (!outputs) return !isUsersChange(change) || (isProvider(change) && name.startsWith('default'));
  // A preview hides the values of secrets. The cluster's credentials change only together with a resource.
  const others = Object.entries(outputs.after).filter(([key]) => !CREDENTIALS.includes(key));
  return isDeepStrictEqual(outputs.before, outputs.after) && !JSON.stringify(others).includes('[secret]');
}

/** Changes with the program, the stack's files, the policies and the state. */
export async function updateDigest({ stack, planDigest, policyPacks }: Sources): Promise<string> {
  const resources = (await readState(stack)).resources();
  return createHash('sha256').update(JSON.stringify({ planDigest, policyPacks, resources })).digest('hex');
}

/** The same without the stack's files, except for the inputs that they make the engine ignore. */
async function digestOfProgram(sources: Sources): Promise<string> {
  const ignored = planCluster(await stackConfig(sources.stack)).nodes.flatMap(({ name, keeps }) =>
    keeps ? [name, keeps] : [],
  );
  return updateDigest({ ...sources, planDigest: JSON.stringify([sources.programDigest, ignored]) });
}

async function readNote(sources: Sources): Promise<string[]> {
  return (await readFile(noteFile(sources), 'utf8').catch(() => '')).split('\n');
}

function noteFile({ stack }: Sources): string {
  return join(stack.workspace.workDir, OWN_FOLDER, `last-update-${stack.name}`);
}
