import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { defaultCacheDirectory } from '../../tools/locations';

/** conda-forge and npm both have the versions that are pinned here. */
const NODE = '26.10.0';
/** Renovate supports only this major release. */
export const NODE_OF_RENOVATE = '24.16.0';
export const NPM_INSTALL = [
  'install',
  '--no-package-lock',
  '--ignore-scripts',
  '--omit=optional',
  '--no-audit',
  '--no-fund',
];

export const NPM_12 = '12.2.3';

/** @returns a PATH with this npm. */
export function pathWithNpm(version: string, rest = process.env.PATH): string {
  const folder = cached(`npm-${version}`, (draft) => {
    install('npm', [...NPM_INSTALL, '--prefix', draft, `npm@${version}`], draft);
  });
  return [join(folder, 'node_modules/.bin'), dirname(process.execPath), rest].join(delimiter);
}

/** @returns conda-forge's Node, or without micromamba that of npm. */
export function pinnedNode(version = NODE): string {
  if (spawnSync('micromamba', ['--version']).status === 0) {
    const create = [
      'create',
      '--yes',
      '--quiet',
      '--override-channels',
      '--channel',
      'conda-forge',
      `nodejs=${version}`,
    ];
    const folder = cached(`conda-node-${version}`, (draft) => {
      install('micromamba', [...create, '--prefix', join(draft, 'env')], draft);
    });
    return join(folder, 'env/bin/node');
  }
  const name = `node-${process.platform}-${process.arch}`;
  const folder = cached(`npm-node-${version}`, (draft) => {
    install('npm', [...NPM_INSTALL, '--prefix', draft, `${name}@${version}`], draft);
  });
  return join(folder, 'node_modules', name, 'bin/node');
}

/** A folder in the tool cache. It gets its name only when it is complete, so parallel runs can share it. */
export function cached(name: string, fill: (draft: string) => void): string {
  const folder = join(defaultCacheDirectory(), 'node-programs', name);
  if (existsSync(folder)) return folder;
  process.stdout.write(`Installing ${folder} (once) ...\n`);
  mkdirSync(join(folder, '..'), { recursive: true });
  const draft = mkdtempSync(`${folder}-`);
  try {
    fill(draft);
    renameSync(draft, folder);
  } catch (error) {
    rmSync(draft, { recursive: true, force: true });
    // Another run may have installed it first.
    if (!existsSync(folder)) throw error;
  }
  return folder;
}

export function install(program: string, args: string[], cwd: string): void {
  const { status, stdout, stderr, error } = spawnSync(program, args, { cwd, encoding: 'utf8', timeout: 900_000 });
  if (error) throw error;
  if (status !== 0) throw new Error(`${program} ${args.join(' ')}: exit code ${status}\n${stdout}${stderr}`);
}
