import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, isAbsolute, join, relative, resolve } from 'node:path';
import { parse } from 'yaml';
import { bootstrapFiles } from '../../../config/addOns/bootstrap';
import { isSopsFile } from '../../../config/reading/sops';
import type { StackConfig } from '../../../config/schema';
import { root } from '../../../tools/locations';
import type { Project } from '../../engine/project';
import { Blocked } from '../../run/exit';
import { patchFilesOf } from '../../stack/stackFile';
import type { ProjectFile } from './archive';
import { keptFile } from '../../../config/reading/keptFiles';

const PROGRAM = /^(Pulumi\.yaml|package(-lock)?\.json|tsconfig\.json|\.gitignore|.*\.[cm]?[jt]s)$/;
/** An archive in an included folder would double the size of each next one. */
const NEVER = /^(node_modules|\.git|\.prox-ops|.*\.tar\.gz\.age(\.partial)?)$/;

/** The stack file, the files that it names, and the user's program. @throws Blocked if an included one is missing. */
export function projectFiles({ directory, stackName, stackFile }: Project, config: StackConfig): ProjectFile[] {
  const exists = (path: string): boolean => existsSync(resolve(directory, path));
  const { cilium, talos, backup: { include = [] } = {} } = config;
  const missing = include.find((path) => !exists(path));
  if (missing !== undefined)
    throw new Blocked(`No backup was saved, because backup.include names ${missing}, which does not exist.`);
  const optional = [
    `Pulumi.${stackName}.policies.json`,
    ...(cilium ? [cilium.values, cilium.chart] : []),
    ...bootstrapFiles(config),
  ];
  // Without this file, the program would try to import the secrets again.
  if (talos.importSecrets !== undefined && isSopsFile(resolve(directory, talos.importSecrets)))
    optional.push(talos.importSecrets);
  // After a run, these must fit the state, even if the folder has another branch by now.
  const planned = [stackFile, ...patchFilesOf(stackFile)].map((path) => resolve(directory, path));
  const others = [...optional.filter(exists), ...include, ...program(directory)];
  return [...new Set([...planned, ...others.flatMap((path) => filesIn(resolve(directory, path)))])].map((file) => {
    const source = planned.includes(file) ? keptFile(file) : file;
    const executable = (statSync(source).mode & 0o100) !== 0;
    return { path: relative(directory, file), content: readFileSync(source), executable };
  });
}

/** Nothing if the program is that of prox-ops, as in a clone or in the container image. `restore` then makes a project. */
function program(directory: string): string[] {
  const { main = '' } = parse(readFileSync(join(directory, 'Pulumi.yaml'), 'utf8')) as { main?: string };
  if (isAbsolute(main) || realpathSync(directory) === realpathSync(root())) return [];
  const files = readdirSync(directory).filter((name) => PROGRAM.test(name));
  return resolve(directory, main) === directory ? files : [...files, main];
}

function filesIn(path: string): string[] {
  const found = NEVER.test(basename(path)) ? undefined : statSync(path, { throwIfNoEntry: false });
  if (found?.isDirectory() === true) return readdirSync(path).flatMap((name) => filesIn(join(path, name)));
  return found?.isFile() === true ? [path] : [];
}
