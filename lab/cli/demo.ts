import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import { join } from 'node:path';
import pc from 'picocolors';
import { type LabEnvironment, resolveEnvironment } from '../daemon/environment.js';
import { EXIT, LabError } from '../daemon/errors.js';
import { commandFor } from '../daemon/record.js';
import type { Judgement } from '../monitor/index.js';
import { duration } from '../../tools/index.js';
import { createLabProject, DEMO_RELEASE } from '../inventory/project.js';
import { LabNetwork } from '../world/network.js';
import { clientOf, projectDirectory, type Output, type Target } from './context.js';
import { type DemoStep, demoSteps } from './demo-steps.js';
import { down } from './down.js';
import { startDaemon } from './start-daemon.js';
import { prepare, type UpOptions } from './up.js';
import { judgementExitCode, judgementText } from './verdict-view.js';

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
  const interrupted = interruptions();
  const labOptions = await prepare(target, options);
  try {
    await startDaemon(labOptions, target.directory);
    output.out(`lab '${target.name}' is running on 127.${labOptions.base}.0.0/16`);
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
  const environment = resolveEnvironment(await client.ask<LabEnvironment>('GET', '/environment'), process.env);
  const project = makeProject(target, client.record.base);
  await client.ask('POST', '/monitor/scan', { path: join(project, DRIVER_LOGS) });
  const steps = demoSteps(target, projectDirectory());
  let exitCode: number = EXIT.done;
  for (const [index, step] of steps.entries()) {
    // Ctrl-C while the lab was starting: do not start any step.
    if (signal.aborted) return INTERRUPTED;
    output.out(`\n${pc.bold(`${index + 1}/${steps.length} ${step.title}`)}`);
    exitCode = await runStep(step, { env: environment, cwd: project }, signal);
    if (signal.aborted) exitCode = INTERRUPTED;
    if (exitCode === EXIT.done) continue;
    output.err(`${step.title}: failed with exit code ${exitCode}\n`);
    break;
  }
  const judgement = await client.ask<Judgement>('GET', '/monitor');
  output.out(`\n${judgementText(judgement)}`);
  return exitCode === EXIT.done ? judgementExitCode(judgement) : exitCode;
}

/** The demo writes a new release to the stack file, so it gets a separate project and leaves the checkout unchanged. */
function makeProject({ directory }: Target, base: number): string {
  const project = join(directory.path, 'project');
  createLabProject({
    directory: project,
    repository: projectDirectory(),
    network: new LabNetwork(base),
    release: DEMO_RELEASE,
  });
  return project;
}

/** The terminal sends Ctrl-C to the step as well. A signal that only this process gets is forwarded. */
function runStep(
  { command: [program, ...args] }: DemoStep,
  where: { env: NodeJS.ProcessEnv; cwd: string },
  signal: AbortSignal,
): Promise<number> {
  const child = spawn(program, args, { stdio: 'inherit', ...where });
  const forward = (): void => void child.kill('SIGINT');
  signal.addEventListener('abort', forward, { once: true });
  return new Promise<number>((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code, by) => resolve(code ?? 128 + constants.signals[by ?? 'SIGTERM']));
  }).finally(() => signal.removeEventListener('abort', forward));
}

/** Turns Ctrl-C and other ending signals into an abort, so that the lab is stopped before this process ends. */
function interruptions(): { signal: AbortSignal; stop: () => void } {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const name of signals) process.on(name, abort);
  return {
    signal: controller.signal,
    stop: () => signals.forEach((name) => process.off(name, abort)),
  };
}

function ignoreNotRunning(error: unknown): void {
  if (!(error instanceof LabError) || error.exitCode !== EXIT.notRunning) throw error;
}
