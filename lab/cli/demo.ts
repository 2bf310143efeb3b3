import { constants } from 'node:os';
import { join } from 'node:path';
import pc from 'picocolors';
import { EXIT, LabError } from '../daemon/errors.js';
import { commandFor } from '../daemon/record.js';
import { duration } from '../../tools/index.js';
import { createLabProject, DEMO_RELEASE } from '../inventory/project.js';
import { LabNetwork } from '../world/network.js';
import { clientOf, projectDirectory, type Output, type Target } from './context.js';
import { demoSteps, realDemoSteps } from './demo-steps.js';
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

export interface DemoOptions extends UpOptions {
  /** Leave the lab running. */
  keep?: boolean;
}

/**
 * Starts the lab, runs the steps, prints the monitor's verdict and stops the lab. Ctrl-C ends the current step and
 * stops the lab. Returns 0 only when every step succeeded, and every invariant was checked and held.
 */
export async function demo(target: Target, options: DemoOptions, output: Output): Promise<number> {
  const startedAt = Date.now();
  const labOptions = await (options.machines === 'real' ? prepareReal : prepare)(target, options);
  const interrupted = interruptions();
  try {
    await startDaemon(labOptions, target.directory, !options.keep);
    const where = 'real' in labOptions ? 'with real Talos machines' : `on 127.${labOptions.base}.0.0/16`;
    output.out(`lab '${target.name}' is running ${where}`);
    const exitCode = await runSteps(target, output, interrupted.signal);
    output.out(
      `\n${exitCode === EXIT.done ? pc.green('Done') : pc.red('Failed')} after ${duration(Date.now() - startedAt)}`,
    );
    return exitCode;
  } finally {
    if (options.keep) output.out(`The lab is still running. Stop it with: ${commandFor('down', target.name)}`);
    else await down(target, output).catch((error: unknown) => ignoreNotRunning(error));
    interrupted.stop();
  }
}

async function runSteps(target: Target, output: Output, signal: AbortSignal): Promise<number> {
  const client = clientOf(target);
  const { machines, base } = client.record;
  if (!machines) await client.ask('POST', '/monitor/scan', { path: join(makeProject(target, base), DRIVER_LOGS) });
  const steps = machines ? realDemoSteps(target) : demoSteps(target);
  let exitCode: number = EXIT.done;
  for (const [index, step] of steps.entries()) {
    // Ctrl-C while the lab was starting: do not start any step.
    if (signal.aborted) return INTERRUPTED;
    output.out(`\n${pc.bold(`${index + 1}/${steps.length} ${step.title}`)}`);
    exitCode = await runInLab(target, step.command, signal);
    if (signal.aborted) exitCode = INTERRUPTED;
    if (exitCode === EXIT.done) continue;
    output.err(`${step.title}: failed with exit code ${exitCode}\n`);
    break;
  }
  const verdict = await verdictOf(client);
  output.out(`\n${verdict.text}`);
  return exitCode === EXIT.done ? verdict.exitCode : exitCode;
}

/** The demo writes a new release to the stack file, so it gets a separate project and leaves the checkout unchanged. */
function makeProject({ directory }: Target, base: number): string {
  const project = directory.project;
  createLabProject({
    directory: project,
    repository: projectDirectory(),
    network: new LabNetwork(base),
    release: DEMO_RELEASE,
  });
  return project;
}

function ignoreNotRunning(error: unknown): void {
  if (!(error instanceof LabError) || error.exitCode !== EXIT.notRunning) throw error;
}
