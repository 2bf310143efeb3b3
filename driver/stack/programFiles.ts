import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { mapping, type Mapping, valueAt } from '../../config/reading/values';
import { yamlValue } from '../../config/reading/yaml';
import { modulesWith, root } from '../../tools/locations';
import { type Reference, referencesIn, parseJsonSettings, nestedTexts } from './references';
import { packFiles, usersPacks } from './usersPacks';

/** A file or folder of the program. Both paths are absolute. They differ behind a link. */
export interface ProgramPath {
  /** Where the program would look for it if each link were a copy. */
  path: string;
  /** Where it is. Node resolves the imports of a file from there. */
  real: string;
}

/** Maps imports to files, as `paths` of a tsconfig.json does. The pattern and the targets may have a `*`. */
interface Alias {
  pattern: string;
  base: ProgramPath;
  targets: string[];
}

export const SOURCE = /\.[cm]?[jt]sx?$/;
const ENDINGS = ['.ts', '.tsx', '.js', '.jsx', '.mts', '.cts', '.mjs', '.cjs'];
const RELATIVE = /^\.\.?(\/|$)/;
const OF_TOOLS = /(^|\/)\.(git|prox-ops|pulumi)(\/|$)/;
/** The files that make an empty folder a project. */
export const PROJECT_FILES = ['.gitignore', 'package.json', 'index.ts', 'tsconfig.json', 'Pulumi.yaml'];

const LOCK_FILES = ['package-lock.json', 'npm-shrinkwrap.json', 'pnpm-lock.yaml', 'yarn.lock', 'bun.lock'];

/** A file that imports itself through a link would have endless paths. */
const MOST_PATHS = 4;

/** The files of a project's own program: its entry, the scripts next to Pulumi.yaml, and all that these import. */
export class ProgramFiles {
  /** Sources, imported JSON, the settings of Node and TypeScript, and the files of policy packs. */
  readonly code: ProgramPath[] = [];
  /** Other files and folders that the code names, and packages that are installed from a folder. The program may write them. */
  readonly data: ProgramPath[] = [];
  /** Files that it names by an absolute path. Such a text is often meant for another machine. */
  readonly absolute: ProgramPath[] = [];
  readonly project: ProgramPath;
  /** The program is that of prox-ops, as in a clone or in the lab. Its files are not listed. */
  readonly isOurs: boolean;
  /** Where Pulumi runs the program. */
  private readonly workingFolder: ProgramPath;
  private readonly aliases: Alias[] = [];
  private readonly ourRoot = realpathSync(root());

  constructor(directory: string) {
    const real = realpathSync(directory);
    const project = (this.project = { path: real, real });
    const settings = mapping(orUndefined(() => yamlValue(readProgramFile(pathBelow(project, 'Pulumi.yaml')))));
    const main = typeof settings.main === 'string' ? settings.main : '.';
    const entry = pathBelow(project, main);
    this.isOurs = real === this.ourRoot || (isAbsolute(main) && this.isInstalled(entry));
    this.workingFolder = isFolder(entry) ? entry : pathBelow(entry, '..');
    if (this.isOurs) return;
    const options = mapping(valueAt(settings, ['runtime', 'options']));
    for (const folder of [this.workingFolder, project])
      for (const file of nestedTexts(options.tsconfig)) this.addTsconfig(pathBelow(folder, file));
    this.addSettings(project);
    for (const name of readdirSync(real).sort()) if (SOURCE.test(name)) this.addSource(pathBelow(project, name));
    this.addModule(entry, true);
    for (const word of nestedTexts(options.nodeargs).flatMap((line) => line.split(/[\s='"]+/)))
      if (RELATIVE.test(word)) this.addModule(pathBelow(this.workingFolder, word), true);
  }

  /** Adds the policy packs of a stack file, except those that npm installs. */
  addPacks(stackFile: string): void {
    for (const file of usersPacks(stackFile).flatMap(packFiles)) {
      const place = pathBelow(this.project, relative(dirname(stackFile), file));
      if (SOURCE.test(file)) this.addSource(place);
      else if (basename(file) === 'package.json') this.addPackage(place);
      else if (basename(file) === 'tsconfig.json') this.addTsconfig(place);
      else this.addCode(place);
    }
  }

  /** Adds a source, with all that it refers to. */
  addSource(place: ProgramPath): void {
    const file = this.addCode(place);
    if (!file) return;
    const folder = pathBelow(file, '..');
    this.addSettings(folder);
    for (const reference of referencesIn(readProgramFile(file))) this.follow(reference, folder);
  }

  /** @returns undefined if it is known already, or is no file of the program. */
  private addCode({ path, real: linked }: ProgramPath): ProgramPath | undefined {
    if (!isFile(linked)) return undefined;
    const file = { path, real: realpathSync(linked) };
    const known = this.code.filter(({ real }) => real === file.real);
    if (this.isInstalled(file) || known.length >= MOST_PATHS || known.some((one) => one.path === path))
      return undefined;
    this.code.push(file);
    return file;
  }

  /** Ignores what does not exist, and a folder that has the whole project. */
  addData(place: ProgramPath): void {
    if (!existsSync(place.real) || OF_TOOLS.test(relative(this.project.path, place.path))) return;
    const real = realpathSync(place.real);
    if (isInFolder(this.project.real, real) || this.isInstalled(place)) return;
    if (!this.data.some(({ path }) => path === place.path)) this.data.push({ path: place.path, real });
  }

  /** `npm install` brings it back. */
  private isInstalled(place: ProgramPath): boolean {
    const real = orUndefined(() => realpathSync(place.real)) ?? place.real;
    if (isInFolder(real, this.project.real)) return real.slice(this.project.real.length).includes(`${sep}node_modules`);
    return real.split(sep).includes('node_modules') || isInFolder(real, this.ourRoot);
  }

  private follow({ text, isImport, isPrefix }: Reference, folder: ProgramPath): void {
    const isPath = RELATIVE.test(text) || (isImport && text.startsWith('/'));
    if (isPrefix && isImport && isPath) return this.addSourcesBehind(text, folder);
    if (isPath && (isImport || !isPrefix)) this.addModule(pathBelow(folder, text), isImport);
    if (isImport && !isPath) return this.addByName(text, folder);
    if (text.startsWith('/')) {
      if (isFile(text) && !this.isInstalled(pathBelow(folder, text))) this.absolute.push(pathBelow(folder, text));
      return;
    }
    // A folder that is imported is a module, and its other files do not belong to it.
    if (isImport && isFolder(pathBelow(folder, text))) return;
    // Of a pattern, only the folder is known.
    const path = isPrefix || text.includes('*') ? text.replace(/[^/*]*(\*.*)?$/, '') : text;
    if (path !== '') for (const from of [folder, this.workingFolder]) this.addData(pathBelow(from, path));
  }

  /** An import with a variable part may load any module that begins with its text. */
  private addSourcesBehind(prefix: string, from: ProgramPath): void {
    const start = prefix.slice(prefix.lastIndexOf('/') + 1);
    const folder = pathBelow(from, prefix.slice(0, prefix.length - start.length));
    for (const name of orUndefined(() => readdirSync(folder.real).sort()) ?? []) {
      if (!name.startsWith(start) || name.startsWith('.')) continue;
      this.addModule(pathBelow(folder, name), true);
      if (isFolder(pathBelow(folder, name))) this.addData(pathBelow(folder, name));
    }
  }

  /** Node, ts-node and TypeScript prefer different endings, so each file that fits counts. */
  private addModule(place: ProgramPath, isImport: boolean): void {
    const name = basename(place.real);
    const stems = new Set([name, name.replace(SOURCE, '')]);
    const endings = [...ENDINGS, '.d.ts', ...(isImport ? ['.json'] : [])];
    const names = [name, ...[...stems].flatMap((stem) => endings.map((ending) => stem + ending))];
    for (const one of new Set(names)) {
      const file = one === name ? place : pathBelow(place, `../${one}`);
      if (SOURCE.test(one)) this.addSource(file);
      else if (isImport && one.endsWith('.json')) this.addCode(file);
    }
    if (!isImport || !isFolder(place) || this.isInstalled(place)) return;
    this.addPackage(pathBelow(place, 'package.json'));
    this.addModule(pathBelow(place, 'index.js'), true);
  }

  /** An alias, or a package. */
  private addByName(name: string, folder: ProgramPath): void {
    for (const { pattern, base, targets } of [...this.aliases]) {
      const [start = '', end] = pattern.split('*');
      if (end === undefined ? name !== start : !name.startsWith(start) || !name.endsWith(end)) continue;
      const rest = name.slice(start.length, name.length - (end?.length ?? 0));
      for (const target of targets) this.addModule(pathBelow(base, target.split('*').join(rest)), true);
    }
    const [packageName = ''] = /^(@[^/]+\/)?[^/]+/.exec(name) ?? [];
    const modules = modulesWith(packageName, folder.real);
    if (modules === undefined) return;
    // npm links a workspace, and a package that was installed from a folder.
    const real = realpathSync(join(modules, packageName));
    if (this.isInstalled({ path: real, real })) return;
    this.addData({ path: real, real });
    this.addModule(pathBelow({ path: real, real }, `.${name.slice(packageName.length)}`), true);
  }

  /** The settings that apply to the sources of a folder: those in it and above it, up to the first package.json. */
  private addSettings(folder: ProgramPath): void {
    if (this.isOurs && folder.real === this.project.real) return;
    // The copy of one behind a link could become that of the project.
    if (folder.path === folder.real) this.addTsconfig(pathBelow(folder, 'tsconfig.json'));
    const manifest = pathBelow(folder, 'package.json');
    if (readProgramFile(manifest) !== '') return this.addPackage(manifest);
    if (dirname(folder.real) !== folder.real) this.addSettings(pathBelow(folder, '..'));
  }

  private addPackage(place: ProgramPath): void {
    if (!this.addCode(place)) return;
    const [folder, manifest] = [pathBelow(place, '..'), parseJsonSettings(readProgramFile(place))];
    for (const name of LOCK_FILES) this.addCode(pathBelow(folder, name));
    this.addAliases(mapping(manifest.imports), folder);
    for (const entry of nestedTexts([manifest.main, manifest.exports])) this.addModule(pathBelow(folder, entry), true);
    for (const [name, source] of Object.entries(dependenciesIn(manifest))) {
      const [, path] = /^(?:file:|link:|(?=\.{0,2}\/))(.*)/.exec(source) ?? [];
      if (path !== undefined && name !== 'prox-ops') this.addData(pathBelow(folder, path));
    }
  }

  /** @returns the folder of its `baseUrl`, which may come from a file that it extends. */
  private addTsconfig(place: ProgramPath): ProgramPath | undefined {
    const isNew = this.addCode(place) !== undefined;
    const [folder, settings] = [pathBelow(place, '..'), parseJsonSettings(readProgramFile(place))];
    const inherited = (isNew ? nestedTexts(settings.extends) : [])
      .flatMap((file) => [file, `${file}.json`])
      .map((file) => this.addTsconfig(pathBelow(folder, file)));
    const { baseUrl, paths } = mapping(settings.compilerOptions);
    const base = typeof baseUrl === 'string' ? pathBelow(folder, baseUrl) : inherited.findLast(Boolean);
    if (isNew) this.addAliases({ ...(base && { '*': '*' }), ...mapping(paths) }, base ?? folder);
    return base;
  }

  private addAliases(aliases: Mapping, base: ProgramPath): void {
    for (const [pattern, targets] of Object.entries(aliases))
      this.aliases.push({ pattern, base, targets: nestedTexts(targets) });
  }
}

/** What `npm install` installs for a package.json: the version or the source of each package, by its name. */
export function dependenciesIn({ dependencies, devDependencies }: Mapping): Record<string, string> {
  const all = Object.entries({ ...mapping(devDependencies), ...mapping(dependencies) });
  return Object.fromEntries(all.map(([name, source]) => [name, String(source)]));
}

export function pathBelow({ path, real }: ProgramPath, steps: string): ProgramPath {
  return { path: resolve(path, steps), real: resolve(real, steps) };
}

export function isInFolder(path: string, folder: string): boolean {
  return path === folder || path.startsWith(folder.endsWith(sep) ? folder : folder + sep);
}

function isFile(path: string): boolean {
  return existsSync(path) && statSync(path).isFile();
}

function isFolder({ real }: ProgramPath): boolean {
  return existsSync(real) && statSync(real).isDirectory();
}

/** Empty if it cannot be read. */
export function readProgramFile({ real }: Pick<ProgramPath, 'real'>): string {
  return orUndefined(() => readFileSync(real, 'utf8')) ?? '';
}
