import { basename, dirname, join, normalize } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { named } from '@prox-ops/operations/runtime/words';
import { mapping } from '../../../config/reading/values';
import { OWN_PATHS } from '../../../config/run/ownFolder';
import { modulesWith } from '../../../tools/locations';
import { dependenciesIn, readProgramFile } from '../../stack/programFiles';
import { parseJsonSettings } from '../../stack/references';
import { isOutside, type ProjectFile } from './archive';

/**
 * `restore` writes nothing outside of the project. It keeps such files in a tree that one command copies to its place.
 * @returns paths from the project's folder: of the folder above it, of the tree for that folder, and of the file in the tree.
 */
export function placeOutside(path: string): { above: string; tree: string; copy: string } {
  const steps = normalize(path).split('/');
  const ups = steps.filter((step) => step === '..');
  const tree = join(OWN_PATHS.restored, `up-${ups.length}`);
  return { above: ups.join('/'), tree, copy: join(tree, ...steps.slice(ups.length)) };
}

export function outsideNotes(directory: string, paths: string[]): string[] {
  return [...Map.groupBy(paths, (path) => placeOutside(path).above)].map(([above, same]) => {
    const tree = join(directory, placeOutside(same[0]!).tree);
    const [is, it] = same.length === 1 ? ['is', 'it'] : ['are', 'them'];
    const command = `cp -Rn ${shellWord(`${tree}/.`)} ${shellWord(join(directory, above))}`;
    return `${named(same)} ${is} outside of this folder. To copy ${it} there: ${command}`;
  });
}

/** `npm init` writes these keys, and a script that only fails. */
const OF_NPM_INIT = 'name version description main directories scripts keywords author license type'.split(' ');
const NO_TEST = { test: 'echo "Error: no test specified" && exit 1' };

/**
 * The archive's package.json, with the prox-ops that was just installed to run `restore`.
 * @returns undefined if the folder's package.json has more than npm writes for that.
 */
export function mergedManifest(own: string, archived: string): string | undefined {
  const [{ dependencies, ...others }, saved] = [parseJsonSettings(own), parseJsonSettings(archived)];
  const installed = mapping(dependencies);
  const ofNpm = isDeepStrictEqual(others.scripts, NO_TEST) ? OF_NPM_INIT : [];
  if (Object.keys(others).some((key) => !ofNpm.includes(key))) return undefined;
  if (Object.keys(installed).join() !== 'prox-ops') return undefined;
  return `${JSON.stringify({ ...saved, dependencies: { ...mapping(saved.dependencies), ...installed } }, null, 2)}\n`;
}

/** The archive's program needs its own kind of modules, also if the folder's package.json was kept. */
export function moduleTypeNotes(directory: string, files: ProjectFile[]): string[] {
  const archived = (name: string): string | undefined => files.find(({ path }) => path === name)?.content.toString();
  const own = (name: string): string => readProgramFile({ real: join(directory, name) });
  const typeIn = (text = ''): string => (parseJsonSettings(text).type === 'module' ? 'module' : 'commonjs');
  const type = typeIn(archived('package.json'));
  if (archived('Pulumi.yaml') !== own('Pulumi.yaml') || type === typeIn(own('package.json'))) return [];
  const command = `npm pkg set type=${type} --prefix ${shellWord(directory)}`;
  return [`The restored program needs "type": "${type}" in package.json. Before the next command, run: ${command}`];
}

/** How to install the packages that the program and its policy packs need. */
export function installNotes(directory: string, files: ProjectFile[]): string[] {
  return files
    .filter((file) => basename(file.path) === 'package.json')
    .flatMap((file) => {
      const folder = join(directory, dirname(file.path));
      const missing = Object.entries(dependenciesIn(parseJsonSettings(file.content.toString()))).filter(
        ([name]) => name !== 'prox-ops' && modulesWith(name, folder) === undefined,
      );
      if (missing.length === 0) return [];
      // The folder's own package.json may have been kept.
      const listed = isOutside(file)
        ? undefined
        : dependenciesIn(parseJsonSettings(readProgramFile({ real: join(directory, file.path) })));
      const added = missing
        .filter(([name]) => listed && !(name in listed))
        .map(([name, source]) => `${name}@${source}`);
      const command = ['npm', 'install', '--prefix', folder, ...added].map(shellWord).join(' ');
      return [`${file.path} needs ${named(missing.map(([name]) => name))}. Before the next command, run: ${command}`];
    });
}
