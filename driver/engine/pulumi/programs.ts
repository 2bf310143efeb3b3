import { delimiter, dirname } from 'node:path';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import {
  defaultCacheDirectory,
  findPlugin,
  pluginInstallArguments,
  KUBERNETES_PROVIDER,
  pluginOf,
  PROVIDERS,
} from '../../../tools/index';
import { PulumiCommand } from '@pulumi/pulumi/automation/cmd';
import { version as sdkVersion } from '@pulumi/pulumi/version';
import { SemVer } from 'semver';
import { catalog } from '../../../tools/catalog';
import { ensureDownload } from '../../../tools/ensure';
import { warn } from '../../../tools/print';
import { executablesOnPath } from '../../../tools/probe';
import { CommandError, messageOf } from '../../run/exit';
import { requirePackages } from '../project/packages';
import { runPulumi } from './pulumiCli';
import { provideTalosctl } from '../access/talosctl';

/** The Pulumi CLI, and talosctl in PROX_OPS_TALOSCTL. @throws CommandError that names each missing program. */
export async function enginePrograms(): Promise<PulumiCommand> {
  const [cli, talosctl] = await Promise.allSettled([pulumiCli(), provideTalosctl()]);
  if (cli.status === 'fulfilled' && talosctl.status === 'fulfilled') return cli.value;
  const failed = [cli, talosctl].filter((result) => result.status === 'rejected');
  throw new CommandError(failed.map(({ reason }) => messageOf(reason)).join('\n\n'));
}

/** The Pulumi CLI: from PATH unless it is older than the SDK, else the pinned one. @throws CommandError with what to install. */
export async function pulumiCli(report = warn): Promise<PulumiCommand> {
  const onPath = await PulumiCommand.get({ version: new SemVer(sdkVersion) }).catch(() => undefined);
  if (onPath) return onPath;
  const { pulumi } = catalog();
  // The lab's Pulumi is only the engine, and a build with Go too. A program also needs the language host from the archive.
  const download = pulumi.download && { ...pulumi.download, archiveMember: 'pulumi/' };
  let isReported = false;
  const cli = await ensureDownload({ ...pulumi, download }, ({ kind }) => {
    if (kind !== 'phase' || isReported) return;
    isReported = true;
    report(`Installing the Pulumi CLI ${pulumi.version} to ${defaultCacheDirectory()} …`);
  })
    .then((program) => PulumiCommand.get({ version: new SemVer(pulumi.version), root: dirname(dirname(program)) }))
    .catch(notInstalled);
  // For its language host, and for the calls of `runPulumi`.
  process.env.PATH = [dirname(cli.command), process.env.PATH].join(delimiter);
  return cli;
}

function notInstalled(error: unknown): never {
  throw new CommandError(
    `Could not install the Pulumi CLI: ${messageOf(error).trim()}\nWithout a network, download version ${sdkVersion} or later on ` +
      'another machine (https://www.pulumi.com/docs/install/versions), and unpack all its programs to a folder on PATH.',
  );
}

const RATE_LIMIT =
  'GitHub allows an address 60 requests an hour without a token. Set GITHUB_TOKEN to a token without any permissions, or try again in an hour.';

/** Installs missing provider plugins, once the project's packages can run the program. @throws CommandError. */
export async function installPlugins(project: string, install = runPulumi, report = warn): Promise<void> {
  requirePackages(project);
  for (const sdk of [...PROVIDERS, KUBERNETES_PROVIDER]) {
    const plugin = pluginOf(sdk);
    if (findPlugin(plugin, process.env) !== undefined) continue;
    const command = pluginInstallArguments(plugin);
    report(`Installing the provider plugin ${plugin.name} ${plugin.version} …`);
    await install(command, project, process.env).catch((error: unknown) => {
      // The user's shell does not find a CLI that prox-ops has downloaded.
      const cli = shellWord(executablesOnPath('pulumi')[0] ?? 'pulumi');
      const advice = /rate limit/i.test(messageOf(error))
        ? RATE_LIMIT
        : `Without a network, download its archive on another machine, then run: ${cli} ${command.join(' ')} --file ARCHIVE`;
      throw new CommandError(
        `Could not install the provider plugin ${plugin.name} ${plugin.version}: ${messageOf(error)}\n${advice}`,
      );
    });
  }
}
