import { createRequire } from 'node:module';
import { homedir } from 'node:os';
import { delimiter, join } from 'node:path';
import { root } from './locations';
import { isExecutable } from './probe';

/** A provider plugin of Pulumi, as described in the package.json of its SDK. */
export interface Plugin {
  name: string;
  version: string;
  /** Download server, for plugins that Pulumi does not host. */
  server?: string;
}

/** SDK packages of the providers that every cluster needs. */
export const PROVIDERS = ['@muhlba91/pulumi-proxmoxve', '@pulumiverse/talos', '@pulumi/command'];
/** SDK package of the provider for add-ons. */
export const KUBERNETES_PROVIDER = '@pulumi/kubernetes';

/** The plugin of an SDK that the components load. The project may have another version of that SDK for its own resources. */
export function pluginOf(sdk: string): Plugin {
  const load = createRequire(join(root(), 'package.json'));
  return (load(`${sdk}/package.json`) as { pulumi: Plugin }).pulumi;
}

/** The name of a plugin's program. */
export function programOf({ name }: Plugin): string {
  return `pulumi-resource-${name}`;
}

/** Finds a plugin as the engine does: on PATH in any version, or where Pulumi installs it. */
export function findPlugin(plugin: Plugin, env: NodeJS.ProcessEnv): string | undefined {
  const onPath = (env['PATH'] ?? '').split(delimiter).filter((folder) => folder !== '');
  const homes = [env['PULUMI_HOME'], join(env['HOME'] ?? homedir(), '.pulumi')].filter((home) => home !== undefined);
  const installed = homes.map((home) => join(home, 'plugins', `resource-${plugin.name}-v${plugin.version}`));
  return [...onPath, ...installed].map((folder) => join(folder, programOf(plugin))).find(isExecutable);
}

/** Arguments for `pulumi` that install the plugin. */
export function pluginInstallArguments({ name, version, server }: Plugin): string[] {
  return ['plugin', 'install', 'resource', name, version, ...(server === undefined ? [] : ['--server', server])];
}
