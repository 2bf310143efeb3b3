import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { privateFolder } from '@prox-ops/operations/runtime/files/privateFolder';
import type { Stack } from '@pulumi/pulumi/automation';
import { destroy, NO_CONSENTS } from '../../engine/pulumi/engine';
import { unprotectSecrets } from '../../engine/repairs/repairs';
import { withoutReferences, isUsersEntry } from '../../engine/state/usersEntries';
import { StoppedBeforeChange } from '../../run/exit';
import { isUsersResource, splitUrn } from '../../run/urn';
import { detachFromDeleted, selectResources } from './tearDown';
import { fingerprint } from '../secrets/bundle';
import { mustBeSame, readCopy, writeCopy } from '../secrets/copy';
import type { HeldSecrets } from '../secrets/held';
import type { StackView } from '../../engine/view';

/** Deleting the Talos secrets needs this variable and the name of the cluster. */
const DESTROY_SECRETS = 'TALOS_DESTROY_SECRETS';

/**
 * Whether to delete the Talos secrets.
 * @throws CommandError if only one of the variable and the name is given, or the name is wrong.
 */
export function shouldDeleteSecrets(cluster: string, confirmedName: string | undefined): boolean {
  const value = process.env[DESTROY_SECRETS] ?? '';
  const enabled = value === '1';
  if (value !== '' && value !== '0' && !enabled)
    throw new StoppedBeforeChange(`${DESTROY_SECRETS}: expected 1 or no value, found '${value}'.`);
  if (!enabled && confirmedName !== undefined)
    throw new StoppedBeforeChange(`--lose-secrets also needs ${DESTROY_SECRETS}=1 in the environment.`);
  if (enabled && confirmedName !== cluster)
    throw new StoppedBeforeChange(
      `${DESTROY_SECRETS}=1 also needs --lose-secrets ${cluster}, found ${confirmedName ?? 'none'}.`,
    );
  return enabled;
}

/** Deletes the Talos secrets from the state. Call it only after the teardown. What that has left of the user's resources stays. */
export async function deleteSecrets(view: StackView<Stack>, report: (what: string) => void): Promise<void> {
  const { stack } = view;
  await unprotectSecrets(stack, { report });
  const entries = (await view.state()).wholeStack();
  const isSecrets = (urn: string): boolean =>
    splitUrn(urn).types.includes('prox-ops:talos:TalosSecrets') && !isUsersResource(urn);
  const free = entries.map((entry) => (isUsersEntry(entry) ? withoutReferences(entry, isSecrets, entries) : entry));
  const targets = selectResources(free, (entry) =>
    isUsersEntry(entry) ? 'it is not part of the cluster' : undefined,
  ).deleted;
  await detachFromDeleted(stack, targets, report);
  if (targets.length > 0)
    await destroy(stack, { ...NO_CONSENTS, targets, message: 'prox-ops destroy: the Talos secrets' }, report);
}

interface CopyOptions {
  project: string;
  cluster: string;
  runId: string;
  /** Default: a file in the folder for copies of the secrets. */
  file: string | undefined;
  recipients: string[];
}

/** @throws CommandError if the file exists but is not a complete copy of these secrets. */
export async function checkExisting(held: HeldSecrets | undefined, file: string): Promise<void> {
  if (held && existsSync(file)) mustBeSame(file, await readCopy(file, []), held.bundle);
}

/**
 * Saves the copy of the Talos secrets that the user has asked for, or verifies the plain-text copy of an interrupted run.
 * @returns its path, or undefined without such a request. @throws CommandError if there is no verified copy: then nothing may be destroyed.
 */
export async function keepCopy({ bundle }: HeldSecrets, options: CopyOptions): Promise<string | undefined> {
  const { project, cluster, runId, recipients } = options;
  const encrypted = recipients.length > 0;
  if (!encrypted && options.file === undefined) return undefined;
  // Each run saves another encrypted copy, because an existing one cannot be verified without its age identity.
  const file =
    options.file ?? join(privateFolder(project), 'secrets', `${cluster}-${fingerprint(bundle)}-${runId}.yaml.age`);
  if (!encrypted && existsSync(file)) mustBeSame(file, await readCopy(file, []), bundle);
  else await writeCopy(bundle, cluster, { file, recipients });
  return file;
}
