import { homedir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { findPlugin, installation, KUBERNETES_PROVIDER, pluginOf, PROVIDERS, ToolsError } from '../../tools/index';
import { PulumiCommand, type PulumiCommandOptions } from '@pulumi/pulumi/automation/cmd';
import { version as sdkVersion } from '@pulumi/pulumi/version';
import { SemVer } from 'semver';
import { pinnedTool } from '../../tools/pins';
import { warn } from '../../tools/print';
import { CommandError, messageOf, orFail } from '../run/exit';
import { runPulumi } from './pulumiCli';
import { provideTalosctl } from './talosctl';

/** Pulumi's own way to find and install its CLI. */
export type PulumiInstaller = Record<'get' | 'install', (options: PulumiCommandOptions) => Promise<PulumiCommand>>;

/** The Pulumi CLI, and talosctl in PROX_OPS_TALOSCTL. @throws CommandError that names each missing program. */
export async function enginePrograms(pulumi?: PulumiInstaller): Promise<PulumiCommand> {
  const [cli, talosctl] = await Promise.allSettled([pulumiCli(pulumi), provideTalosctl()]);
  if (cli.status === 'fulfilled' && talosctl.status === 'fulfilled') return cli.value;
  const failed = [cli, talosctl].filter((result) => result.status === 'rejected');
  throw new CommandError(failed.map(({ reason }) => messageOf(reason)).join('\n\n'));
}

/**
 * The Pulumi CLI: from PATH unless it is older than the SDK, else the pinned one from ~/.pulumi/versions, where
 * Pulumi's installer puts it. @throws CommandError with what to install by hand.
 */
export async function pulumiCli(pulumi: PulumiInstaller = PulumiCommand, report = warn): Promise<PulumiCommand> {
  const onPath = await pulumi.get({ version: new SemVer(sdkVersion) }).catch(() => undefined);
  if (onPath) return onPath;
  const version = new SemVer(pinnedTool('pulumi'));
  // The folder of Pulumi's npm package, too.
  const root = join(process.env.PULUMI_HOME ?? join(homedir(), '.pulumi'), 'versions', version.version);
  const kept = await pulumi.get({ version, root }).catch(() => undefined);
  if (!kept) report(`Installing the Pulumi CLI ${version.version} to ${root} …`);
  const cli = kept ?? (await installCli(pulumi, { version, root }, report));
  // For its language host, and for the calls of `runPulumi`.
  process.env.PATH = [dirname(cli.command), process.env.PATH].join(delimiter);
  return cli;
}

/** curl's exit codes for a transfer that was cut, or has timed out. */
const INTERRUPTED = /curl: \((18|28|35|52|56|92)\)/;
const ATTEMPTS = 3;

async function installCli(
  pulumi: PulumiInstaller,
  options: PulumiCommandOptions,
  report: typeof warn,
): Promise<PulumiCommand> {
  for (let attempt = 1; ; attempt++)
    try {
      return await pulumi.install(options);
    } catch (error) {
      if (attempt === ATTEMPTS || !INTERRUPTED.test(messageOf(error))) notInstalled(error);
      report('The download of the Pulumi CLI was interrupted. Starting it again …');
    }
}

function notInstalled(error: unknown): never {
  throw new CommandError(
    `Could not install the Pulumi CLI: ${installerError(error)}\nWithout a network, download version ${sdkVersion} or later on ` +
      'another machine (https://www.pulumi.com/docs/install/versions), and unpack all its programs to a folder on PATH.',
  );
}

/** Installs missing provider plugins, in the versions of package.json. @throws CommandError. */
export async function installPlugins(project: string, install = runPulumi, report = warn): Promise<void> {
  for (const sdk of [...PROVIDERS, KUBERNETES_PROVIDER]) {
    const plugin = orFail(ToolsError, () => pluginOf(project, sdk));
    if (findPlugin(plugin, process.env) !== undefined) continue;
    const command = installation(plugin);
    report(`Installing the provider plugin ${plugin.name} ${plugin.version} …`);
    await install(command, project, process.env).catch((error: unknown) => {
      throw new CommandError(
        `Could not install the provider plugin ${plugin.name} ${plugin.version}: ${messageOf(error)}\nWithout a network, ` +
          `download its archive on another machine, then run: pulumi ${command.join(' ')} --file ARCHIVE`,
      );
    });
  }
}

/** For a failed script, the SDK's message starts with an exit code, and has the script's output further down. */
function installerError(error: unknown): string {
  const message = stripVTControlCharacters(messageOf(error)).trim();
  const output = /\n stderr: (?:Command failed.*\n)?([^]*?)(?:\n err\?:|$)/.exec(message)?.[1]?.trim();
  return output ? `its install script, which needs curl and tar, failed:\n${output}` : (message.split('\n')[0] ?? '');
}
