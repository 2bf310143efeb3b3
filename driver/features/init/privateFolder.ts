import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, isAbsolute, join, resolve } from 'node:path';
import {
  folderBelow,
  folderOfId,
  ID_FILE,
  lastingStateHome,
  OWN_FOLDER,
  privateFolder,
  type ProjectId,
  readProjectId,
} from '@prox-ops/operations/runtime/files/privateFolder';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { isInFolder } from '../../stack/programFiles';
import { type Dialog, refused, untilRight } from './dialog';

/** The subfolders of a private folder. */
export const PRIVATE_PARTS = ['snapshots', 'secrets', 'rebuild', 'stacks'];

/** Whether the project has its private files in its own folder, as earlier releases have made it. */
export function hasKeysInProject(directory: string): boolean {
  const own = join(directory, OWN_FOLDER);
  const parts = readProjectId(directory) ? ['stacks'] : PRIVATE_PARTS;
  return parts.some((part) => existsSync(join(own, part)));
}

/** Like `askPlace`, but a project that has its private files in its own folder keeps them there. */
export async function choosePlace(directory: string, dialog: Dialog): Promise<string | undefined> {
  return hasKeysInProject(directory) ? undefined : askPlace(directory, dialog);
}

/** Writes nothing. @returns undefined if the usual place will do. @throws Blocked if it will not, and no one names another. */
export async function askPlace(directory: string, dialog: Dialog): Promise<string | undefined> {
  const [found, usual] = [readProjectId(directory), lastingStateHome()];
  if (found && existsSync(folderOfId(found))) return undefined;
  if (usual !== undefined && !isInProject(usual, directory)) return undefined;
  const why =
    usual === undefined
      ? 'This looks like a container or a CI job, whose home folder may vanish'
      : `${usual} is inside the project, where git clean would delete it`;
  if (dialog.interactive !== true)
    throw refused(
      `The state and its keys need a place that lasts. ${why}. ` +
        'Set XDG_STATE_HOME to a folder outside the project, such as a volume, for this command and all later ones',
    );
  dialog.report(`The state and its keys need a place that lasts. ${why}.`);
  return untilRight(dialog, undefined, async () => {
    const answer = await dialog.ask('Folder outside the project, such as a volume');
    const place = (answer ?? '').replace(/^~(?=\/|$)/, homedir());
    if (isAbsolute(place) && !isInProject(place, directory)) return resolve(place);
    throw refused('That folder needs an absolute path outside the project');
  });
}

function isInProject(place: string, directory: string): boolean {
  return isInFolder(folderBelow(place, 'id'), directory);
}

/** The private folders that this process has created. An undo removes no other one. */
const newFolders: string[] = [];

/**
 * Creates the private folder, and the id file that names it.
 * @param states the stacks that get their state in it. @param place from `askPlace`. @returns its path.
 */
export function makePrivateFolder(directory: string, states: string[], place?: string): string {
  const found = readProjectId(directory);
  const next: ProjectId = {
    id: found?.id ?? newId(directory),
    place: place ?? found?.place,
    states: [...new Set([...(found?.states ?? []), ...states])],
  };
  const folder = place === undefined ? folderOfId(next) : folderBelow(place, next.id);
  const isNew = !existsSync(folder);
  mkdirSync(join(folder, 'stacks'), { recursive: true, mode: 0o700 });
  if (isNew) newFolders.push(folder);
  // Some people keep their home folder in Git.
  replaceFile(join(folder, '.gitignore'), '*\n');
  if (JSON.stringify(next) !== JSON.stringify(found))
    replaceFile(join(directory, ID_FILE), `${JSON.stringify(next, null, 2)}\n`);
  return folder;
}

/** With the name of the project's folder, so that a person can see whose it is. */
function newId(directory: string): string {
  const name = /[a-z\d][\w-]{0,19}/i.exec(basename(directory))?.[0] ?? 'project';
  return `${name}-${randomBytes(6).toString('hex')}`;
}

/** Call it before `makePrivateFolder`. @returns a function that reverts the id file, and removes a folder that is new. */
export function privateFolderUndo(directory: string): () => void {
  const file = join(directory, ID_FILE);
  const text = existsSync(file) ? readFileSync(file) : undefined;
  const earlier = newFolders.length;
  return () => {
    for (const folder of newFolders.splice(earlier)) rmSync(folder, { recursive: true, force: true });
    if (text === undefined) rmSync(file, { force: true });
    else replaceFile(file, text);
  };
}

/** Says where the keys are. */
export function privateFolderText(directory: string): string {
  const folder = privateFolder(directory);
  return hasKeysInProject(directory)
    ? `The credentials are in ${folder}.`
    : `The credentials, etcd snapshots and any local state are in ${folder}. Commit ${ID_FILE}, by which the project finds them.`;
}
