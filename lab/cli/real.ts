import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { ensureTools, printProgress } from '../../tools/index.js';
import { warn } from '../../tools/print.js';
import { EXIT, LabError } from '../daemon/errors.js';
import { installedPlugins } from '../daemon/installed-plugins.js';
import type { RealLabOptions } from '../daemon/lab.js';
import { alreadyRunning, commandFor, labState } from '../daemon/record.js';
import { LAB_STACK } from '../inventory/project.js';
import { checkHost } from '../real/host.js';
import { ensureParts } from '../real/parts/index.js';
import type { RealStatus } from '../real/routes.js';
import { releasesFrom } from '../real/site.js';
import { addLabSettings } from '../real/stack-patches.js';
import { LabNetwork } from '../world/network.js';
import { clientWith, type Output, type Target } from './context.js';
import { proxOps, runInLab } from './in-lab.js';
import { startDaemon } from './start-daemon.js';
import type { UpOptions } from './up.js';
import { stayInForeground } from './foreground.js';

/** Always free: a lab with real machines has its own loopback. */
const NETWORK = new LabNetwork(20);

/** Checks the options and the host before anything is started, and gets what the cache lacks. */
export async function prepareReal({ name, directory }: Target, options: UpOptions): Promise<RealLabOptions> {
  if (options.base !== undefined || options.stackFile !== undefined)
    throw new LabError(
      '--base and --stack-file are for emulated machines. Leave them out: real ones get their own network and project',
      EXIT.usage,
    );
  const found = labState(directory);
  if (found.state === 'running') throw alreadyRunning(found.record);
  checkHost();
  return {
    name,
    directory: directory.path,
    base: NETWORK.base,
    durations: options.durations,
    ...(options.proxmox && { proxmox: options.proxmox }),
    ...(options.plugins === 'installed' && { plugins: installedPlugins(process.env) }),
    tools: await ensureTools(['pulumi', 'talosctl', 'kubectl'], { progress: printProgress() }),
    real: await ensureParts(releasesFrom(options.talos), warn),
  };
}

export async function upReal(target: Target, options: UpOptions, output: Output): Promise<number> {
  const { name, directory } = target;
  await startDaemon(await prepareReal(target, options), directory, options.foreground);
  output.out(
    [
      `lab '${name}' is running with real Talos machines (files: ${directory.path})`,
      `Releases:              ${releasesFrom(options.talos)
        .map(({ talos, kubernetes }) => `Talos ${talos}, Kubernetes ${kubernetes}`)
        .join('; ')}`,
      `Describe a cluster:    ${commandFor('init', name)}`,
      `Build it:              ${commandFor('run', name)} prox-ops up`,
      `Shell in its network:  ${commandFor('run', name)}`,
      `Stop the lab:          ${commandFor('down', name)}`,
    ].join('\n'),
  );
  return options.foreground ? stayInForeground(target, output) : EXIT.done;
}

/** @param args further options of `prox-ops init`, which override the lab's. */
export async function initReal(target: Target, args: string[], { out }: Output): Promise<number> {
  const { talos, kubernetes } = (await clientWith('real', target).ask<RealStatus>('GET', '/status')).firstRelease;
  const answers = ['--talos', talos, '--kubernetes', kubernetes, '--image-factory', NETWORK.imageFactoryUrl];
  // With this folder, the project keeps its private files itself, and they end with the lab.
  mkdirSync(join(target.directory.project, '.prox-ops', 'stacks'), { recursive: true, mode: 0o700 });
  const exitCode = await runReal(target, proxOps('init', '--yes', ...answers, ...args, '--stack', LAB_STACK));
  if (exitCode !== EXIT.done) return exitCode;
  const file = join(target.directory.project, `Pulumi.${LAB_STACK}.yaml`);
  addLabSettings(file);
  out(`Added the lab's settings to ${file}.\nIn the lab, build it with: ${commandFor('run', target.name)} prox-ops up`);
  return EXIT.done;
}

export function runReal(target: Target, command: string[]): Promise<number> {
  clientWith('real', target);
  // The command gets Ctrl-C from the terminal, and may need time to end.
  process.on('SIGINT', () => undefined);
  return runInLab(target, command.length > 0 ? command : [process.env['SHELL'] ?? 'sh']);
}

export async function powerCut(target: Target, node: string, { out }: Output): Promise<number> {
  await clientWith('real', target).ask('POST', '/power-cut', { node });
  out(`${node} has lost its power`);
  return EXIT.done;
}
