import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, join, relative, resolve } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { MIB } from '@prox-ops/operations/runtime/sizes';
import { bootstrapFiles } from '../../../config/addOns/bootstrap';
import { isSopsFile } from '../../../config/reading/sops';
import type { StackConfig } from '../../../config/schema';
import type { Project } from '../../engine/project/project';
import { Blocked } from '../../run/exit';
import { pathBelow, isInFolder, ProgramFiles, type ProgramPath, SOURCE } from '../../stack/programFiles';
import { patchFilesOf } from '../../stack/stackFile';
import type { ProjectFile } from './archive';
import { keptFile } from '../../../config/reading/keptFiles';

/**
 * An archive in an included folder would double the size of each next one. With the project's id, an empty folder would get
 * the old private folder, whose state may be the damaged one.
 */
const NEVER = /^(node_modules|\.git|\.prox-ops|prox-ops-id\.json|.*\.tar\.gz\.age(\.partial)?)$/;

/** For a file or folder that the user has not asked for. A text in the program may happen to be the name of the photos' folder. */
const LARGEST = { bytes: 16 * MIB, files: 2000 };

export interface ProjectContents {
  files: ProjectFile[];
  /** The other files of the project's folder, and those elsewhere that the program names. A whole folder ends with a slash. */
  lacks: string[];
}

/** The stack file, the files that it names, and the user's program. @throws Blocked if an included one is missing. */
export function projectContents(project: Project, config: StackConfig): ProjectContents {
  const { directory, stackFile } = project;
  const program = new ProgramFiles(directory);
  const at = (path: string): ProgramPath => pathBelow(program.project, relative(directory, resolve(directory, path)));
  const archived = ({ path }: ProgramPath, source: string): ProjectFile => ({
    path: relative(program.project.path, path),
    content: readFileSync(source),
    executable: (statSync(source).mode & 0o100) !== 0,
  });
  const saved = new Map<string, { real: string; file: ProjectFile }>();
  const save = (place: ProgramPath, source = place.real): void => {
    if (!saved.has(place.path)) saved.set(place.path, { real: realPathOf(place), file: archived(place, source) });
  };
  // After a run, these must fit the state, even if the folder has another branch by now.
  for (const file of [stackFile, ...patchFilesOf(stackFile)]) save(at(file), keptFile(resolve(directory, file)));
  const named = namedFiles(project, config).flatMap((path) => [...filesIn(at(path))]);
  for (const file of named) save(file);
  program.addPacks(stackFile);
  for (const file of named) if (SOURCE.test(file.path)) program.addSource(file);
  // Without them, `restore` makes a project.
  const ofProject = program.isOurs ? [] : ['Pulumi.yaml', '.gitignore'];
  for (const path of [...ofProject, ...wordsOfChecks(config)]) program.addData(at(path));
  const data = filesOfData(program);
  // Behind a link, two files can have the same path. The one that is really there keeps it.
  const isLinked = ({ path, real }: ProgramPath): number => Number(path !== real);
  const found = [...program.code, ...data].toSorted((left, right) => isLinked(left) - isLinked(right));
  // One that cannot be read is named below.
  for (const file of found) orUndefined(() => save(file));

  const known = [...saved].flatMap(([path, { real }]) => [path, real]);
  const expected = [
    ...(program.isOurs ? [] : [program.project]),
    ...program.data,
    ...program.code,
    ...program.absolute,
  ];
  const lacks = expected
    .flatMap(({ real }) => missingIn(real, known))
    .map(({ path, isFolder }) => relative(program.project.path, path) + (isFolder ? '/' : ''));
  return { files: [...saved.values()].map(({ file }) => file), lacks: [...new Set(lacks)].sort() };
}

/** What the stack file names, besides patches. */
function namedFiles({ directory, stackName }: Project, config: StackConfig): string[] {
  const { cilium, talos, backup: { include = [] } = {} } = config;
  const missing = include.find((path) => !existsSync(resolve(directory, path)));
  if (missing !== undefined)
    throw new Blocked(`No backup was saved, because backup.include names ${missing}, which does not exist.`);
  // Without this file, the program would try to import the secrets again.
  const secrets = [talos.importSecrets ?? []].flat().filter((file) => isSopsFile(resolve(directory, file)));
  return [
    `Pulumi.${stackName}.policies.json`,
    ...(cilium ? [cilium.values, cilium.chart] : []),
    ...bootstrapFiles(config),
    ...secrets,
    ...include,
  ];
}

/** Some of them are the scripts that the checks run. */
function wordsOfChecks({ rollout }: StackConfig): string[] {
  const words = rollout.checks.flatMap(({ command = [] }) =>
    typeof command === 'string' ? command.split(/[\s;&|<>()'"=]+/) : command,
  );
  return words.filter((word) => !word.startsWith('/'));
}

/** The sources among them may name further ones. */
function filesOfData(program: ProgramFiles): ProgramPath[] {
  const files: ProgramPath[] = [];
  for (const place of program.data)
    for (const file of orUndefined(() => fewFilesIn(place)) ?? []) {
      files.push(file);
      if (SOURCE.test(file.path)) program.addSource(file);
    }
  return files;
}

/** None if they are too many or too large. */
function fewFilesIn(place: ProgramPath): ProgramPath[] {
  const files: ProgramPath[] = [];
  let bytes = 0;
  for (const file of filesIn(place)) {
    bytes += statSync(file.real).size;
    if (files.push(file) > LARGEST.files || bytes > LARGEST.bytes) return [];
  }
  return files;
}

/** @param above the folders on the way to it. A link may lead back to one. */
function* filesIn(linked: ProgramPath, above: string[] = []): Generator<ProgramPath> {
  const found = NEVER.test(basename(linked.path)) ? undefined : orUndefined(() => statSync(linked.real));
  const place = { path: linked.path, real: realPathOf(linked) };
  if (found?.isFile() === true) yield place;
  if (found?.isDirectory() !== true || above.includes(place.real)) return;
  for (const name of readdirSync(place.real).sort()) yield* filesIn(pathBelow(place, name), [...above, place.real]);
}

/** The files at this path that are not saved. A folder of which nothing is saved counts as one. */
function missingIn(path: string, saved: string[]): { path: string; isFolder: boolean }[] {
  const found = orUndefined(() => statSync(path));
  if (!found || NEVER.test(basename(path)) || path.endsWith('.age') || saved.includes(path)) return [];
  if (!found.isDirectory()) return [{ path, isFolder: false }];
  const inside = saved.filter((one) => isInFolder(one, path));
  const names = orUndefined(() => readdirSync(path));
  if (names && inside.length > 0) return names.flatMap((name) => missingIn(join(path, name), inside));
  return names?.every((name) => NEVER.test(name)) === true ? [] : [{ path, isFolder: true }];
}

function realPathOf({ real }: ProgramPath): string {
  return orUndefined(() => realpathSync(real)) ?? real;
}
