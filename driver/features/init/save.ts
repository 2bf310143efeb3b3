import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { listOf, mapping, valueAt } from '../../../config/reading/values';
import { yamlValue } from '../../../config/reading/yaml';
import { namedBackend, projectBackend, requireBackend } from '../../engine/project/backend';
import { backendText, savedAccess } from '../../engine/access/savedAccess';
import { readStackText, stackFilesIn } from '../../stack/stackText';
import { requireOwnership } from '../../engine/project/copies';
import { type Project, readableStack } from '../../engine/project/project';
import { stateWithoutCli } from '../../engine/state/directRead';
import { yamlText } from '../../plan/machines/shown';
import { Blocked } from '../../run/exit';
import { keepOwnFolderOutOfGit } from '../../run/outOfGit';
import { hasKeysInProject, makePrivateFolder } from './privateFolder';
import { isLost } from '@prox-ops/operations/runtime/files/fileProblems';

/** Writes the stack file and the access to its state and to Proxmox. */
export function saveStack(
  project: Project,
  text: string,
  proxmoxToken: string,
  backend?: string,
  place?: string,
): void {
  const { stackFile } = project;
  saveAccess(project, proxmoxToken, backend, place);
  // It may have appeared while `init` was asking its questions.
  if (hasSettings(stackFile)) throw new Blocked(`${stackFile} already exists.`);
  const settings = existsSync(stackFile) ? mapping(yamlValue(readStackText(stackFile))) : {};
  delete settings['config'];
  // Last, because its existence means that everything else is complete.
  replaceFile(stackFile, text + (Object.keys(settings).length > 0 ? yamlText(settings) : ''));
}

/** Deleting files of the project does not delete its state. @throws Blocked if a new stack file would get that of another cluster. */
export async function refuseUsedState(project: Project): Promise<void> {
  const { directory, stackName, stackFile } = project;
  const { state } = savedAccess(directory, stackName);
  if (hasKeysInProject(directory) || !existsSync(state)) return;
  const found = await stateWithoutCli(readableStack(project));
  if (listOf(valueAt(found, ['deployment', 'resources'])).length > 0)
    throw new Blocked(
      `No new cluster can be described as stack ${stackName}, because ${state} has the state of an earlier one. ` +
        `Get ${basename(stackFile)} back from Git, or choose another name with --stack NAME.`,
    );
}

/** `pulumi stack init` writes a file that has only the encryption of the secrets. */
export function hasSettings(stackFile: string): boolean {
  if (!existsSync(stackFile)) return false;
  const { config = {}, ...others } = mapping(orUndefined(() => yamlValue(readStackText(stackFile))));
  const ofPulumi = ['encryptionsalt', 'secretsprovider', 'encryptedkey', 'environment'];
  const keys = Object.keys(others);
  return Object.keys(mapping(config)).length > 0 || keys.length === 0 || keys.some((key) => !ofPulumi.includes(key));
}

/** The address of the backend for a new stack. Undefined: the private folder. @throws Blocked. */
export function backendFor({ directory, stackName }: Project, usesLogin: boolean): string | undefined {
  if (existsSync(savedAccess(directory, stackName).state) && !usesLogin) return undefined;
  const named = namedBackend(directory);
  // Stacks that prox-ops has not made are on the backend of the login.
  const isUsed = stackFilesIn(directory).some((file) => !/^\W*prox-ops:/m.test(readStackText(join(directory, file))));
  const isChosen = process.env.PULUMI_BACKEND_URL || projectBackend(directory) !== undefined;
  return usesLogin || isChosen || (named && isUsed) ? requireBackend(directory).url : undefined;
}

/**
 * Writes the passphrase and the token, and creates the folder of the state or names its backend. Replaces no passphrase: without the old one, an
 * existing state could not be read any more. @param place from `choosePlace`.
 */
export function saveAccess(project: Project, proxmoxToken: string, url?: string, place?: string): void {
  const { directory, stackName } = project;
  if (!hasKeysInProject(directory)) makePrivateFolder(directory, url === undefined ? [stackName] : [], place);
  const { state, backend, passphrase, token } = savedAccess(directory, stackName);
  mkdirSync(url === undefined ? state : dirname(state), { recursive: true, mode: 0o700 });
  keepOwnFolderOutOfGit(directory);
  requireOwnership(project);
  if (url !== undefined) replaceFile(backend, backendText(url), { hasSecrets: true });
  if (isLost(passphrase)) replaceFile(passphrase, `${randomBytes(32).toString('base64')}\n`, { hasSecrets: true });
  replaceFile(token, `${proxmoxToken}\n`, { hasSecrets: true });
}
