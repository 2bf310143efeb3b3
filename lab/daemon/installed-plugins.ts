import { mkdirSync, symlinkSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { findPlugin, KUBERNETES_PROVIDER, pluginOf, programOf, PROVIDERS, type Plugin } from '../../tools/index.js';
import { labRoot } from '../locations.js';
import { EXIT, LabError } from './errors.js';

/** The lab's emulated provider plugins. */
export const EMULATED = join(labRoot(), 'plugins', 'bin');

/** Paths of the provider plugins, by the file name that the engine looks for. */
export type InstalledPlugins = Record<string, string>;

/**
 * Finds the provider plugins that the program needs, on PATH or where Pulumi installs them. Only clusters with
 * add-ons need the one for Kubernetes: when it is not installed, the emulated plugin is used.
 * @throws LabError listing the missing plugins and the command that installs them.
 */
export function installedPlugins(env: NodeJS.ProcessEnv): InstalledPlugins {
  const missing = missingPlugins(env);
  if (missing.length > 0) throw new LabError(missingText(missing), EXIT.usage);
  const found = [...PROVIDERS, KUBERNETES_PROVIDER].map((sdk) => {
    const plugin = pluginOf(sdk);
    return [programOf(plugin), find(plugin, env) ?? join(EMULATED, programOf(plugin))];
  });
  return Object.fromEntries(found) as InstalledPlugins;
}

export function missingPlugins(env: NodeJS.ProcessEnv): Plugin[] {
  return PROVIDERS.map((sdk) => pluginOf(sdk)).filter((plugin) => find(plugin, env) === undefined);
}

/** Links the plugins into a separate folder, so that putting it first on PATH does not hide other programs. */
export function linkPlugins(folder: string, plugins: InstalledPlugins): void {
  mkdirSync(folder, { mode: 0o700 });
  for (const [file, path] of Object.entries(plugins)) symlinkSync(path, join(folder, file));
}

function missingText(missing: Plugin[]): string {
  return [
    'These provider plugins are neither on PATH nor installed by Pulumi:',
    ...missing.map(({ name, version }) => `  ${name} ${version}`),
    'To install them: npx prox-ops lab plugins',
  ].join('\n');
}

/** `lab env` puts the emulated plugins on PATH: skip them. */
function find(plugin: Plugin, env: NodeJS.ProcessEnv): string | undefined {
  const folders = (env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== EMULATED);
  return findPlugin(plugin, { ...env, PATH: folders.join(delimiter) });
}
