import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempDisposableSync, readFileSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, relative, resolve, sep } from 'node:path';
import { appendLines } from '@prox-ops/operations/runtime/files/replaceFile';
import { linkTarget } from '@prox-ops/operations/runtime/files/draft';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { enclosingProject } from '@prox-ops/operations/runtime/files/privateFolder';
import { modulesWith } from '../../tools/locations';
import { warn } from '../../tools/print';
import { messageOf } from './exit';
import { OWN_FOLDER } from '../../config/run/ownFolder';

/** A project counts before it is a repository, and its folder before `init` or `restore` has made the project. */
const SIGNS_OF_A_ROOT = ['.git', 'Pulumi.yaml', join('node_modules', 'prox-ops')];
/** Milliseconds. */
const GIT_TIMEOUT = 10_000;

let commandFolder = '.';

/** Names the folder of `--cwd`, which decides what the project is. */
export function setCommandFolder(folder: string): void {
  commandFolder = folder;
}

/** The project of this command, or the folder that `init` would make one. */
function ownProject(): string | undefined {
  const folder = resolve(commandFolder);
  return enclosingProject(folder) ?? (modulesWith('prox-ops', folder) && folder);
}

/**
 * Makes Git ignore a file with secrets, if it is in the project. Call it before such a file is written, and after one was
 * read. Never throws: it warns of a file that Git would still commit, also in another repository.
 */
export function keepOutOfGit(file: string): void {
  protect(dirname(realPath(file)), basename(realPath(file)), false);
}

/** The same for the files of a folder whose names match a pattern, in which only `*` has a meaning. */
export function keepMatchesOutOfGit(folder: string, pattern: string): void {
  protect(realPath(folder), pattern, true);
}

/** The same for a file that the shell has opened with `<` or `>`. Only Linux shows its name. */
export function keepRedirectionOutOfGit(descriptor: 0 | 1): void {
  const link = `/proc/self/fd/${descriptor}`;
  // After a stat of a pipe without `bigint`, Node's `require` follows no symbolic link, and loads linked packages a second time.
  if (statSync(link, { bigint: true, throwIfNoEntry: false })?.isFile() === true) keepOutOfGit(link);
}

/** The same for everything in .prox-ops/. The .gitignore of a project that `init` did not make may not name it. */
export function keepOwnFolderOutOfGit(project: string): void {
  protect(realPath(join(project, OWN_FOLDER)), '*', true, project);
}

/** The same for rollout.snapshotDirectory, with the folders in which a backup takes its snapshot. */
export function keepSnapshotsOutOfGit(folder: string): void {
  for (const pattern of ['etcd-*.db*', '.backup-*']) keepMatchesOutOfGit(folder, pattern);
}

function protect(folder: string, name: string, isPattern: boolean, project = ownProject()): void {
  const shown = relative(process.cwd(), join(folder, name));
  try {
    const nearest = rootOf(folder);
    if (nearest === undefined) return;
    const own = project !== undefined && isWithin(folder, realPath(project)) ? realPath(project) : undefined;
    const root = own !== undefined && isWithin(own, nearest) ? own : nearest;
    const steps = relative(root, join(folder, name)).split(sep);
    const path = steps.join('/');
    if (own === undefined) {
      if (git(root, ...questionAbout(path)) === 1)
        throw new Error('it is outside the project, and no .gitignore names it');
    } else if (steps[0] === OWN_FOLDER) return void addLine(join(root, OWN_FOLDER), '*');
    else if (!isIgnored(root, path)) {
      const line = [
        ...steps.slice(0, -1).map(literal),
        isPattern ? name.split('*').map(literal).join('*') : literal(name),
      ];
      if (addLine(root, `/${line.join('/')}`))
        warn(`Added ${shown} to ${relative(process.cwd(), join(root, '.gitignore'))}, to keep secrets out of Git.`);
      if (isIgnored(root, path) === false) throw new Error('a line with "!" in a .gitignore includes it again');
    }
    if (git(root, 'ls-files', '--error-unmatch', '--', `:(${isPattern ? 'glob' : 'literal'})${path}`) === 0)
      warn(
        `Warning: Git already tracks ${shown}, which has secrets. Remove it with git rm --cached. ` +
          'If you have pushed it without encryption, treat these secrets as leaked.',
      );
  } catch (error) {
    warn(`Warning: Git may commit ${shown}, which has secrets: ${messageOf(error)}. Move it out of this folder.`);
  }
}

/** Follows the links, also one whose target does not exist yet. */
function realPath(path: string): string {
  return orUndefined(() => linkTarget(path)) ?? resolve(path);
}

function isWithin(folder: string, outer: string): boolean {
  return relative(outer, folder).split(sep)[0] !== '..';
}

function rootOf(folder: string): string | undefined {
  if (SIGNS_OF_A_ROOT.some((sign) => existsSync(join(folder, sign)))) return folder;
  return dirname(folder) === folder ? undefined : rootOf(dirname(folder));
}

/** A name as a pattern of .gitignore, which cannot contain the end of a line. */
function literal(name: string): string {
  return name.replaceAll(/[\\*?[]| $/g, '\\$&').replaceAll(/[\r\n]/g, '?');
}

/** @returns false if the .gitignore of the folder has the line already. */
function addLine(folder: string, line: string): boolean {
  const file = join(folder, '.gitignore');
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  if (text.split(/\r?\n/).includes(line)) return false;
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  appendLines(file, [line]);
  return true;
}

/** Git answers with 0 if it ignores the path, with 1 if not, and with 128 outside of a repository. */
function questionAbout(path: string): string[] {
  return ['check-ignore', '--quiet', '--no-index', '--', `./${path}`];
}

/** Undefined if Git is not installed. A folder that is no repository yet borrows an empty one for the question. */
function isIgnored(root: string, path: string): boolean | undefined {
  const question = questionAbout(path);
  let status = git(root, ...question);
  if (status === 128) {
    using empty = mkdtempDisposableSync(join(tmpdir(), 'prox-ops-git-'));
    git(empty.path, 'init', '--bare');
    status = git(root, '--git-dir', empty.path, '--work-tree', '.', ...question);
  }
  return status === 0 || status === 1 ? status === 0 : undefined;
}

/** @returns the exit code. */
function git(cwd: string, ...args: string[]): number | null {
  // In a hook of Git, these name the repository of the hook.
  const env = { ...process.env, GIT_DIR: undefined, GIT_WORK_TREE: undefined, GIT_INDEX_FILE: undefined };
  return spawnSync('git', args, { cwd, env, stdio: 'ignore', timeout: GIT_TIMEOUT }).status;
}
