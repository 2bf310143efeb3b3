import { EXIT, LabError } from '../daemon/errors.js';
import { installedPlugins } from '../daemon/installed-plugins.js';
import type { LabOptions } from '../daemon/lab.js';
import { alreadyRunning, commandFor, DEFAULT_NAME, labState } from '../daemon/record.js';
import { ensureTools, printProgress, TOOL_NAMES } from '../../tools/index.js';
import type { ProxmoxRelease } from '../world/inventory.js';
import { LabNetwork } from '../world/network.js';
import { projectDirectory, type Output, type Target } from './context.js';
import { freeNetwork } from './free-network.js';
import { baseOf, moveToNetwork, nodeNames, stackFileOf } from './stack-file.js';
import { startDaemon } from './start-daemon.js';
import { stayInForeground } from './foreground.js';

export interface UpOptions {
  /** A free network when absent. */
  base?: number;
  durations: 'fastest' | 'realistic';
  plugins: 'emulated' | 'installed';
  machines?: 'emulated' | 'real';
  /** Of real machines: the first release, which `lab init` proposes. */
  talos?: string;
  proxmox?: ProxmoxRelease;
  stackFile?: string;
  foreground?: boolean;
}

/** Starts the lab in the background. With `foreground`, it ends with this command. */
export async function up(target: Target, options: UpOptions, output: Output): Promise<number> {
  const labOptions = await prepare(target, options);
  await startDaemon(labOptions, target.directory, options.foreground);
  output.out([...updateStackFile(options, labOptions), upText(labOptions)].join('\n'));
  return options.foreground ? stayInForeground(target, output) : EXIT.done;
}

/** Checks the options before anything is started, and builds missing tools. */
export async function prepare(
  { name, directory }: Target,
  options: UpOptions,
  getTools = (): Promise<LabOptions['tools']> => ensureTools(TOOL_NAMES, { progress: printProgress() }),
): Promise<LabOptions> {
  if (options.talos !== undefined)
    throw new LabError('--talos is for real machines. Leave it out: emulated ones run every release', EXIT.usage);
  const found = labState(directory);
  if (found.state === 'running') throw alreadyRunning(found.record);
  const project = projectDirectory();
  const nodes = nodeNames(project, options.stackFile);
  const wanted = options.base === undefined ? undefined : new LabNetwork(options.base).base;
  const plugins = options.plugins === 'installed' ? installedPlugins(process.env) : undefined;
  const tools = await getTools();
  const base = wanted ?? (await freeNetwork(project, baseOf(stackFileOf(project, options.stackFile))));
  return {
    name,
    directory: directory.path,
    base,
    durations: options.durations,
    nodes,
    project,
    tools,
    ...(plugins && { plugins }),
    ...(options.proxmox && { proxmox: options.proxmox }),
  };
}

/**
 * Writes the lab's network to the stack file, so that `npx prox-ops up` builds the cluster in this lab. A lab started
 * with --name is an additional one: its stack file is left unchanged.
 * @returns the lines to print.
 */
function updateStackFile({ stackFile }: UpOptions, { name, base }: LabOptions): string[] {
  const file = stackFileOf(projectDirectory(), stackFile);
  if (name !== DEFAULT_NAME || !moveToNetwork(file, base)) return [];
  return [`${file}: changed the addresses to 127.${base}.0.0/16`];
}

function upText({ name, base, directory, plugins }: LabOptions): string {
  return [
    `lab '${name}' is running on 127.${base}.0.0/16 (files: ${directory})`,
    ...(plugins ? [`Provider plugins:   ${Object.values(plugins).join(', ')}`] : []),
    `Set up your shell:  eval "$(${commandFor('env', name)})"`,
    `Build the cluster:  npx prox-ops up`,
    `Stop the lab:       ${commandFor('down', name)}`,
  ].join('\n');
}
