import { constants } from 'node:os';
import { join } from 'node:path';
import { styleText } from 'node:util';
import { EXIT, LabError } from '../daemon/errors.js';
import type { LabOptions, RealLabOptions } from '../daemon/lab.js';
import { commandFor } from '../daemon/record.js';
import { elapsedText } from '../../tools/index.js';
import { createLabProject, DEMO_RELEASE } from '../inventory/project.js';
import { PREVIOUS } from '../real/site.js';
import { LabNetwork } from '../world/network.js';
import { clientOf, projectDirectory, type Output, type Target } from './context.js';
import { withSimulation } from './demo-simulation.js';
import { demoSteps, realDemoSteps } from './demo-steps.js';
import { demoTools } from './demo-tools.js';
import { down } from './down.js';
import { interruptions, runInLab } from './in-lab.js';
import { verdictOf } from './monitor.js';
import { prepareReal } from './real.js';
import { startDaemon } from './start-daemon.js';
import { prepare, type UpOptions } from './up.js';

/** Folder in the project directory where the driver writes the event logs and reports of its runs. */
const DRIVER_LOGS = join('.prox-ops', 'runs');
/** The exit code that a shell reports for a command that Ctrl-C ended. */
const INTERRUPTED = 128 + constants.signals.SIGINT;

/** With three of each, etcd keeps its quorum and the workloads have two workers while a node is away. */
const SMALL_CLUSTER = ['k8s-ctrl-1', 'k8s-ctrl-2', 'k8s-ctrl-3', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];

export interface DemoOptions extends UpOptions {
  size?: 'small' | 'production';
  /** Leave the lab running. */
  keep?: boolean;
}

/** The lab of one demo. */
interface Setup {
  lab: LabOptions | RealLabOptions;
  /** The Kubernetes release of emulated machines. */
  kubernetes: string;
}

/**
 * Starts the lab, runs the steps, prints the monitor's verdict and stops the lab. Ctrl-C ends the current step and
 * stops the lab. Returns 0 only when every step succeeded, and every invariant was checked and held.
 */
export async function demo(target: Target, options: DemoOptions, output: Output): Promise<number> {
  const startedAt = Date.now();
  const setup = await prepareDemo(target, options);
  const { lab } = setup;
  const interrupted = interruptions();
  try {
    await startDaemon(lab, target.directory, !options.keep);
    const where = 'real' in lab ? 'with real Talos machines' : `on 127.${lab.base}.0.0/16`;
    output.out(`lab '${target.name}' is running ${where}`);
    const exitCode = await runSteps(target, setup, output, interrupted.signal);
    output.out(`\n${outcomeWord(exitCode)} after ${elapsedText(Date.now() - startedAt)}`);
    return exitCode;
  } finally {
    if (options.keep) output.out(`The lab is still running. Stop it with: ${commandFor('down', target.name)}`);
    else await down(target, output).catch((error: unknown) => ignoreNotRunning(error));
    interrupted.stop();
  }
}

export function outcomeWord(exitCode: number): string {
  if (exitCode === EXIT.done) return styleText('green', 'Done');
  return exitCode === INTERRUPTED ? styleText('yellow', 'Stopped') : styleText('red', 'Failed');
}

/** Checks the options before anything is started, and gets the tools. */
export async function prepareDemo(
  target: Target,
  options: DemoOptions,
  getTools = () => withSimulation(demoTools),
): Promise<Setup> {
  let { kubernetes } = DEMO_RELEASE;
  if (options.machines === 'real') {
    if (options.size !== undefined)
      throw new LabError('--size is for emulated machines. Leave it out: the demo has 5 real ones', EXIT.usage);
    return { lab: await prepareReal(target, { ...options, talos: PREVIOUS.talos }), kubernetes };
  }
  const lab = await prepare(target, options, async () => {
    const found = await getTools();
    kubernetes = found.kubernetes;
    return found.tools;
  });
  const small = options.size === undefined ? options.stackFile === undefined : options.size === 'small';
  return { lab: small ? { ...lab, nodes: SMALL_CLUSTER } : lab, kubernetes };
}

async function runSteps(target: Target, setup: Setup, output: Output, signal: AbortSignal): Promise<number> {
  const client = clientOf(target);
  const { lab, kubernetes } = setup;
  if (!('real' in lab))
    await client.ask('POST', '/monitor/scan', { path: join(makeProject(target, lab, kubernetes), DRIVER_LOGS) });
  const steps = 'real' in lab ? realDemoSteps(target) : demoSteps(target, kubernetes);
  let exitCode: number = EXIT.done;
  for (const [index, step] of steps.entries()) {
    // Ctrl-C while the lab was starting: do not start any step.
    if (signal.aborted) return INTERRUPTED;
    output.out(`\n${styleText('bold', `${index + 1}/${steps.length} ${step.title}`)}`);
    exitCode = await runInLab(target, step.command, { signal, isQuiet: step.isQuiet ?? false });
    if (signal.aborted) exitCode = INTERRUPTED;
    if (exitCode === EXIT.done) continue;
    if (exitCode !== INTERRUPTED) output.err(`${step.title}: failed with exit code ${exitCode}\n`);
    break;
  }
  const verdict = await verdictOf(client);
  output.out(`\n${verdict.text}`);
  return exitCode === EXIT.done ? verdict.exitCode : exitCode;
}

/** The demo writes a new release to the stack file, so it gets a separate project and leaves the checkout unchanged. */
function makeProject({ directory }: Target, { base, nodes }: LabOptions, kubernetes: string): string {
  const project = directory.project;
  createLabProject({
    directory: project,
    repository: projectDirectory(),
    network: new LabNetwork(base),
    nodes: [...nodes],
    release: { ...DEMO_RELEASE, kubernetes },
  });
  return project;
}

function ignoreNotRunning(error: unknown): void {
  if (!(error instanceof LabError) || error.exitCode !== EXIT.notRunning) throw error;
}
