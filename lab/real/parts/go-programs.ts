import { copyFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildInputs, canBuild, findGo, goBuild, requiredGo } from '../../../tools/go.js';
import { LabError } from '../../daemon/errors.js';
import { labRoot } from '../../locations.js';
import { command } from '../command.js';
import type { Part } from './cache.js';

/** Files of Talos' sources that its root file system needs, with their places in it. */
export const TALOS_FILES: Record<string, string> = {
  'containerd.toml': 'etc/containerd/config.toml',
  'cri-containerd.toml': 'etc/cri/containerd.toml',
  'cri-plugin.part': 'etc/cri/conf.d/00-base.part',
  'nfsmount.conf': 'etc/nfsmount.conf',
};

export function goModule(name: string): string {
  return join(labRoot(), 'real', 'go', name);
}

export const TALOS = 'github.com/siderolabs/talos';

export function talosModule(version: string): string {
  return goModule(`talos-${/\d+\.\d+/.exec(version)?.[0]}`);
}

/** The folder with Talos' sources, once a program was built from them. */
export async function talosSources(version: string): Promise<string> {
  return (await command('go', ['list', '-m', '-f', '{{.Dir}}', TALOS], { cwd: talosModule(version) })).trim();
}

/** @param packages Go packages by the names of their programs. @throws LabError when Go is missing or too old. */
export async function goPrograms(
  name: string,
  moduleDir: string,
  packages: Record<string, string>,
  { cgo = false }: { cgo?: boolean } = {},
): Promise<Part> {
  const builds = Object.entries(packages).map(([program, packagePath]) => ({
    name: program,
    recipe: { moduleDir, packagePath, ldflags: '', cgo },
  }));
  const go = await findGo();
  const { recipe } = builds[0]!;
  if (!go || !canBuild(go, recipe))
    throw new LabError(
      `Building ${name} needs Go ${requiredGo(recipe)} or later, and this machine has ${go?.version ?? 'none'}. Install it: https://go.dev/dl`,
    );
  const sources = readdirSync(moduleDir, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.go'));
  return {
    name,
    inputs: [
      ...builds.flatMap((build) => buildInputs(build, go)),
      ...sources.sort().map((file) => readFileSync(join(moduleDir, file), 'utf8')),
    ],
    async make(output: string): Promise<void> {
      for (const build of builds) await goBuild(go, build, join(output, build.name));
    },
  };
}

/** machined, which is also apid and trustd, with `TALOS_FILES`. */
export async function talosPart(version: string): Promise<Part> {
  const programs = await goPrograms(`talos-${version}`, talosModule(version), {
    machined: `${TALOS}/internal/app/machined`,
  });
  return {
    name: programs.name,
    inputs: [...programs.inputs, ...Object.keys(TALOS_FILES)],
    async make(output: string, scratch: string): Promise<void> {
      await programs.make(output, scratch);
      const sources = await talosSources(version);
      for (const file of Object.keys(TALOS_FILES)) copyFileSync(join(sources, 'hack', file), join(output, file));
    },
  };
}
