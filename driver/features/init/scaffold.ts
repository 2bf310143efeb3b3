import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import { appendLines, replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { modulesWith, root } from '../../../tools/locations';
import { refuseOutdatedSdk } from '../../engine/project/packages';
import { enclosingProject } from '../../engine/project/project';
import { Blocked, messageOf } from '../../run/exit';
import { ProgramFiles, SOURCE, readProgramFile } from '../../stack/programFiles';

const PULUMI_YAML = `# The name is part of the URN of every resource. Do not change it.
name: prox-ops
description: A Talos Linux Kubernetes cluster on Proxmox VE
main: index.ts
runtime:
  name: nodejs
  options:
`;

const RUN_BY_NODE = `    # Node runs TypeScript, so Pulumi needs no compiler.
    typescript: false
`;

/** Node only removes types. It does not turn `import` into `require`. */
const COMPILED_BY_PULUMI = `    # Compiles index.ts to CommonJS, without checking its types in every update.
    nodeargs: --require prox-ops/register
`;

const PROGRAM = `import { Cluster } from 'prox-ops';

// The stack file describes the cluster. To add your own resources: ${packagePath('docs/library.md')}
const cluster = new Cluster();

// The prox-ops command reads these outputs.
export const { kubeconfig, talosconfig, facts: clusterFacts } = cluster;
`;

/** Only for the editor and `tsc`. The last three options make them refuse what Node cannot run. */
const TSCONFIG = `{
  "compilerOptions": {
    "strict": true,
    "noEmit": true,
    "target": "esnext",
    "types": ["node"],
    "skipLibCheck": true,
    "allowImportingTsExtensions": true,
    "module": "nodenext",
    "erasableSyntaxOnly": true,
    "verbatimModuleSyntax": true
  }
}
`;

/** No dependency: npm refuses TypeScript 7 next to Pulumi's SDK, and `npm ci` would fail until the next `npm install`. */
const SCRIPTS = { typecheck: 'npm exec --yes --package=typescript@7 -- tsc' };

/** After the two folders come the manual's names for credentials. */
const IGNORED = ['node_modules/', '.prox-ops/', '/*token', '/*secrets.yaml', '/kubeconfig*', '/talosconfig*'];

/**
 * The project that `start` is in; else `start`, where `scaffold` can make one. Writes nothing.
 * @throws Blocked if a project in that folder would not run.
 */
export function projectDirectory(start: string): string {
  const directory = resolve(start);
  const existing = enclosingProject(directory);
  refuseOutdatedSdk(existing ?? directory);
  if (existing !== undefined) return existing;
  if (!existsSync(directory) || modulesWith('prox-ops', directory) === undefined)
    throw refused(
      directory,
      'has no prox-ops in node_modules. Run npm install there, with the Git URL or the tarball of prox-ops',
    );
  const program = join(directory, 'index.ts');
  if (existsSync(program) && !/['"]prox-ops['"]/.test(readFileSync(program, 'utf8')))
    throw refused(program, 'is another program, which does not import prox-ops. Use an empty folder');
  // Throws if the file is invalid, before the user has answered any question.
  manifestIn(directory);
  return directory;
}

/** Makes a project in a folder that has none, and keeps what its files contain. @returns the names of the written files. */
export function scaffold(directory: string): string[] {
  if (existsSync(join(directory, 'Pulumi.yaml'))) return [];
  ignoreCredentials(join(directory, '.gitignore'));
  const manifest = manifestIn(directory);
  const isModule = manifest.type === 'module' || !hasCode(directory);
  const settings = isModule && { type: 'module', scripts: { ...SCRIPTS, ...manifest.scripts } };
  const files = {
    'package.json': `${JSON.stringify({ private: true, ...manifest, ...settings }, null, 2)}\n`,
    ...(!existsSync(join(directory, 'index.ts')) && { 'index.ts': PROGRAM }),
    ...(isModule && !existsSync(join(directory, 'tsconfig.json')) && { 'tsconfig.json': TSCONFIG }),
    // Last, because its existence means that the project is complete.
    'Pulumi.yaml': PULUMI_YAML + (isModule ? RUN_BY_NODE : COMPILED_BY_PULUMI),
  };
  for (const [name, text] of Object.entries(files)) replaceFile(join(directory, name), text);
  return ['.gitignore', ...Object.keys(files)];
}

/** Whether another `type` in package.json could break a file. That key itself says nothing, because `npm init` writes it. */
function hasCode(directory: string): boolean {
  return ['index.ts', 'tsconfig.json'].some((name) => existsSync(join(directory, name))) || hasJavaScript(directory);
}

/** A folder with its own package.json does not count. */
function hasJavaScript(folder: string): boolean {
  return (orUndefined(() => readdirSync(folder, { withFileTypes: true })) ?? []).some((entry) => {
    const path = join(folder, entry.name);
    if (!entry.isDirectory()) return entry.name.endsWith('.js');
    return !/^(\.|node_modules$)/.test(entry.name) && !existsSync(join(path, 'package.json')) && hasJavaScript(path);
  });
}

/** `init` does not edit the program of an existing project. @returns what the user must add; undefined if nothing. */
export function programStep(directory: string): string | undefined {
  const { code, isOurs } = new ProgramFiles(directory);
  const sources = code.filter(({ path }) => SOURCE.test(path));
  const program = sources.map(readProgramFile).join('\n');
  const hasCluster = program.includes('Cluster(') && program.includes('talosconfig');
  if (isOurs || hasCluster || program.includes('prox-ops/build/index')) return undefined;
  return `Your Pulumi program was kept as it is. It needs these lines:

  import { Cluster } from 'prox-ops';
  const cluster = new Cluster();
  export const { kubeconfig, talosconfig } = cluster;

All stacks of a project run the same program, so the stack of the cluster also gets your other resources. See ${packagePath('docs/library.md#an-existing-project')}`;
}

const CILIUM_VALUES = 'cilium.yaml';

/** The project, if it has values for Cilium; else the package, whose values it will get. */
export function folderOfCiliumValues(directory: string): string {
  return existsSync(join(directory, CILIUM_VALUES)) ? directory : root();
}

/** Gives the project values for Cilium, unless it has some. @returns the names of the written files. */
export function addCiliumValues(directory: string): string[] {
  const source = folderOfCiliumValues(directory);
  if (source === directory) return [];
  replaceFile(join(directory, CILIUM_VALUES), readFileSync(join(source, CILIUM_VALUES)));
  return [CILIUM_VALUES];
}

function ignoreCredentials(file: string): void {
  const text = existsSync(file) ? readFileSync(file, 'utf8') : '';
  const missing = IGNORED.filter((line) => !text.split(/\r?\n/).includes(line));
  if (missing.length > 0) appendLines(file, missing);
}

function manifestIn(directory: string): { type?: unknown; scripts?: object } {
  const file = join(directory, 'package.json');
  try {
    return existsSync(file) ? { ...(JSON.parse(readFileSync(file, 'utf8').trim()) as object) } : {};
  } catch (error) {
    throw refused(file, `is not valid JSON: ${messageOf(error)}. Fix the file`);
  }
}

/** @param what continues a sentence that begins with the path. */
function refused(path: string, what: string): Blocked {
  return new Blocked(`${path} ${what}.`);
}
