import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { isEmptied, isLost } from '@prox-ops/operations/runtime/files/fileProblems';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { withNext } from '@prox-ops/operations/runtime/words';
import { parseDocument } from 'yaml';
import { namedBackend, projectBackend, requireBackend, shownBackend } from '../../engine/project/backend';
import { passphraseIn } from '../../engine/project/passphrase';
import type { Project } from '../../engine/project/project';
import { backendText, savedAccess, useSavedAccess } from '../../engine/access/savedAccess';
import { useOrganization } from '../../engine/project/stackName';
import { hasKeysInProject, makePrivateFolder, privateFolderUndo } from '../init/privateFolder';
import { PROJECT_FILES } from '../../stack/programFiles';
import { scaffold } from '../init/scaffold';
import { Blocked } from '../../run/exit';
import { type Archive, entryName, isOutside, type ProjectFile } from './archive';
import { installNotes, mergedManifest, moduleTypeNotes, outsideNotes, placeOutside } from './restoredProgram';
import { OWN_FOLDER, OWN_PATHS } from '../../../config/run/ownFolder';

export function otherCluster({ manifest }: Archive, found: string, next = 'use an empty folder'): Blocked {
  return new Blocked(
    withNext(
      `The archive is of cluster ${manifest.cluster} (Talos CA ${manifest.authority}), but ${found}.`,
      `use another archive, or ${next}`,
      ' ',
    ),
  );
}

/** Writes nothing. @throws Blocked if the folder or the environment belongs to another stack. */
export async function checkFolder(project: Project, archive: Archive, environment = process.env): Promise<void> {
  const { directory, stackName, stackFile } = project;
  const archived = (path: string) =>
    parseDocument(archive.files.find((file) => file.path === path)?.content.toString() ?? '');
  if (existsSync(stackFile)) {
    const [own, saved] = [parseDocument(readFileSync(stackFile, 'utf8')), archived(basename(stackFile))];
    const differs = (...keys: string[]) =>
      own.hasIn(keys) && saved.hasIn(keys) && own.getIn(keys) !== saved.getIn(keys);
    if (differs('config', 'prox-ops:cluster', 'name') || differs('encryptionsalt'))
      throw otherCluster(archive, `${stackFile} has another cluster.name or encryptionsalt`);
  }
  const variables = { ...environment };
  useSavedAccess(directory, stackName, variables);
  const { passphrase } = savedAccess(directory, stackName);
  if (variables.PULUMI_CONFIG_PASSPHRASE_FILE === passphrase && isEmptied(passphrase))
    delete variables.PULUMI_CONFIG_PASSPHRASE_FILE;
  const [own, saved] = [await passphraseIn(variables, directory), archive.access.passphrase];
  if (own !== undefined && saved !== undefined && own.trim() !== saved.trim())
    throw otherCluster(
      archive,
      'its state has another passphrase than this folder or this shell',
      'use an empty folder, without PULUMI_CONFIG_PASSPHRASE and PULUMI_CONFIG_PASSPHRASE_FILE',
    );
  const { backend } = archive.manifest;
  const inProject = existsSync(join(directory, 'Pulumi.yaml'))
    ? projectBackend(directory) !== undefined
    : archived('Pulumi.yaml').has('backend');
  // A second state on this machine would compete with the one that others still use.
  const isLoggedIn = shownBackend(namedBackend(directory, variables)?.url ?? '') === backend;
  if (!backend.startsWith('file:') && !environment.PULUMI_BACKEND_URL && !inProject && !isLoggedIn)
    throw new Blocked(
      withNext(
        `The state of this cluster is in ${backend}.`,
        'log in there, or set PULUMI_BACKEND_URL to that, or to a new place if it is lost',
        ' ',
      ),
    );
}

/**
 * Writes the files and the access that the folder lacks. Never replaces one that the user has written.
 * @param place from `choosePlace`.
 * @returns what the user should know, and a function that removes what was written.
 */
export function writeProject(
  { directory, stackName }: Project,
  { files, access, manifest }: Archive,
  token = access.proxmoxToken,
  name = stackName,
  place?: string,
): { notes: string[]; undo: () => void } {
  const undoPrivateFolder = privateFolderUndo(directory);
  const created: string[] = [];
  const replaced = new Map<string, string>();
  const outside: string[] = [];
  const folder = (path: string): void => {
    const first = mkdirSync(path, { recursive: true, mode: 0o700 });
    if (first !== undefined) created.push(first);
  };
  const write = (path: string, content: string | Buffer, executable = false): void => {
    folder(dirname(path));
    if (isLost(path)) created.push(path);
    replaceFile(path, content, { mode: executable ? 0o700 : 0o600 });
  };
  const restore = (file: ProjectFile): string[] => {
    const path = join(directory, file.path);
    const exists = existsSync(path);
    if (exists && readFileSync(path).equals(file.content)) return [];
    if (!exists && isOutside(file)) {
      outside.push(file.path);
      write(join(directory, placeOutside(file.path).copy), file.content, file.executable);
      return [];
    }
    const before = exists && file.path === 'package.json' ? readFileSync(path, 'utf8') : undefined;
    const merged = before && mergedManifest(before, file.content.toString());
    if (merged) {
      replaced.set(path, before);
      replaceFile(path, merged);
      return [];
    }
    const aside = exists ? join(OWN_PATHS.restored, entryName(file)) : undefined;
    write(join(directory, aside ?? file.path), file.content, file.executable);
    return aside === undefined ? [] : [`${file.path}: kept. The archive has another version: ${aside}`];
  };
  // The project's own .gitignore may be an existing one that does not know this folder.
  write(join(directory, OWN_FOLDER, '.gitignore'), '*\n');
  const notes = files.flatMap(restore);
  notes.push(
    ...outsideNotes(directory, outside),
    ...moduleTypeNotes(directory, files),
    ...installNotes(directory, files),
  );
  const scaffolded = PROJECT_FILES.map((name) => join(directory, name));
  created.push(...scaffolded.filter((path) => !existsSync(path)));
  scaffold(directory);
  const isChosen = projectBackend(directory) !== undefined || Boolean(process.env.PULUMI_BACKEND_URL);
  const isLocal = !isChosen && manifest.backend.startsWith('file:');
  if (!hasKeysInProject(directory)) makePrivateFolder(directory, isLocal ? [stackName] : [], place);
  const saved = savedAccess(directory, stackName);
  if (isLocal) folder(saved.state);
  else if (!existsSync(saved.state) && !existsSync(saved.backend)) {
    // With the organization, which a later command may not name.
    useOrganization(name, directory);
    write(saved.backend, backendText(requireBackend(directory).url));
  }
  if (isLost(saved.token)) write(saved.token, `${token}\n`);
  if (isLost(saved.passphrase)) write(saved.passphrase, `${access.passphrase ?? ''}\n`);
  const undo = (): void => {
    undoPrivateFolder();
    for (const path of created) rmSync(path, { recursive: true, force: true });
    for (const [path, text] of replaced) replaceFile(path, text);
  };
  return { notes, undo };
}
