import type { ChildProcess } from 'node:child_process';
import type { PulumiCommand } from '@pulumi/pulumi/automation';
import * as automationErrors from '@pulumi/pulumi/automation/errors';
import { type EndedProgram, startProgram } from '@prox-ops/operations/runtime/processes/startProgram';
import { endFamilies } from '@prox-ops/operations/runtime/processes/endFamilies';
import { endWithUs } from '@prox-ops/operations/runtime/processes/endWithUs';
import { waitingFor } from '../../run/activity';
import { CommandError, ExitCode } from '../../run/exit';
import { isService, namedBackend } from '../project/backend';
import { cliEnvironment } from './cliEnvironment';
import { endedBy, passphraseProblem } from './engineFailure';
import { ownEngines } from '../locks/owner';
import { enginePrograms, pulumiCli } from './programs';
import { stopsResponding } from '../project/unresponsiveBucket';
import { shortStackName, withFullName } from '../project/stackName';
import { unreadableState } from '../state/unreadableState';
import { guardingState } from '../state/localState';

/** The Automation API's result of a CLI call. */
interface CallResult {
  stdout: string;
  stderr: string;
  code: number;
  err?: Error;
  toString: () => string;
}

/** The API's exit code for a call that has none. */
const NOT_STARTED = -2;

/**
 * Calls that write no state, so that they can be ended at any moment. The CLI itself waits for a backend that does not
 * respond, without a limit.
 */
const READS = /^(whoami|config (get|-)|stack (export|output|history|ls|tag|--output))/;
/** Milliseconds for a read. Other calls end when their bucket has not responded for that long. */
const READ_TIMEOUT = 300_000;

const WORK: Record<string, string> = {
  up: 'Updating the stack with Pulumi',
  destroy: 'Deleting resources with Pulumi',
};

type Listener = (text: string) => void;
/** `run` of the API's `PulumiCommand`, which its type declarations leave out. */
type Run = (
  args: string[],
  cwd: string,
  environment: NodeJS.ProcessEnv,
  onOutput?: Listener,
  onError?: Listener,
  signal?: AbortSignal,
  input?: string,
) => Promise<CallResult>;

/** Recognizes a held lock and a missing stack in the CLI's output. */
const { createCommandError } = automationErrors as unknown as { createCommandError: (result: CallResult) => Error };

/**
 * The Pulumi CLI, with a separate process group for each call. A terminal sends Ctrl-C to the whole process group, so
 * an engine in ours would get it twice: from the terminal and from us. It takes the second one as an order to stop in
 * the middle of a step. It would also end when the terminal is closed. The Automation API has no option for this.
 */
export async function engineCommand(readTimeout = READ_TIMEOUT): Promise<PulumiCommand> {
  const cli = await enginePrograms();
  const run = guarded(confirmingAbsence(runOf(cli.command, readTimeout)));
  const afterTags: Run = async (args, ...rest) => {
    if (!READS.test(args.join(' '))) await tagWrites;
    return waitingFor(WORK[args[0] ?? ''] ?? 'Waiting for Pulumi', () => run(args, ...rest));
  };
  return Object.assign(cli, { run: afterTags });
}

export interface CliPlace {
  directory: string;
  environment?: NodeJS.ProcessEnv;
  /** No call from here can write the state, so each has the timeout of a read. */
  leavesState?: boolean;
}

let ownCli: Promise<PulumiCommand> | undefined;

/** A call that the Automation API lacks, with the same errors. Pass secrets only in `input`. @returns what it has printed. */
export async function callPulumi(
  { directory, environment, leavesState }: CliPlace,
  args: string[],
  input?: string,
): Promise<string> {
  const { command } = await (ownCli ??= pulumiCli());
  const variables = { PULUMI_SKIP_UPDATE_CHECK: 'true', ...environment };
  const run = confirmingAbsence(runOf(command, READ_TIMEOUT, leavesState));
  return (await run(args, directory, variables, undefined, undefined, undefined, input)).stdout;
}

function guarded(run: Run): Run {
  return (args, cwd, environment, ...rest) =>
    guardingState(args, cwd, { ...process.env, ...environment }, () => run(args, cwd, environment, ...rest));
}

/**
 * If a listing fails, Pulumi misses a compressed state, and says that there is no such stack. A caller would then find no pause,
 * or create the stack over its state. So the list of stacks must agree. That call fails if its listing does.
 */
function confirmingAbsence(run: Run): Run {
  return (args, cwd, environment, ...rest) =>
    run(args, cwd, environment, ...rest).catch(async (error: unknown) => {
      if (!(error instanceof automationErrors.StackNotFoundError)) throw error;
      if (isService(namedBackend(cwd, { ...process.env, ...environment })?.url ?? '')) throw error;
      const stack = args[args.indexOf('--stack') + 1] ?? '';
      const refuse = (reason: unknown): never => {
        throw unreadableState(shortStackName(stack), reason, ExitCode.blocked);
      };
      const project = stack.split('/').length === 3 ? ['--project', String(stack.split('/')[1])] : [];
      const { stdout } = await run(['stack', 'ls', '--json', ...project], cwd, environment).catch(refuse);
      if ((JSON.parse(stdout) as { name: string }[]).some(({ name }) => shortStackName(name) === shortStackName(stack)))
        refuse(new Error('The stack exists, but Pulumi could not find its state. Run the same command again.'));
      throw error;
    });
}

let tagWrites: Promise<unknown> = Promise.resolve();

/** An update on a service writes back the tags that it has read at its start. So it waits, like a further write. */
export function whileTagsAreWritten(write: () => Promise<void>): Promise<void> {
  const writing = tagWrites.then(write);
  tagWrites = writing.catch(() => undefined);
  return writing;
}

const updates = new Set<number>();

/** Ends the running updates at once. The next run cleans up as after a crash. */
export function endUpdates(): void {
  void endFamilies([...updates]);
  updates.clear();
}

/** A provider that outlived its run would keep sending its request, in the middle of the next run. */
function supervise(child: ChildProcess, [command]: string[]): void {
  const { pid } = child;
  if (pid === undefined) return;
  ownEngines.add(pid);
  endWithUs(child);
  if (command === 'up') updates.add(pid);
  child.once('exit', (code) => {
    updates.delete(pid);
    if (code !== 0) void endFamilies([pid]);
  });
}

function runOf(command: string, timeout: number, leavesState = false): Run {
  return (args, cwd, environment, onOutput, onError, signal, input) =>
    new Promise((resolve, reject) => {
      const env = cliEnvironment(args, { ...process.env, ...environment, PULUMI_AUTOMATION_API: 'true' });
      const all = withFullName(args, cwd, env);
      all.splice(all.includes('--') ? all.indexOf('--') : all.length, 0, '--non-interactive');
      const { child, ended } = startProgram(command, all, { cwd, env, ...(input !== undefined && { input }) });
      supervise(child, args);
      if (onOutput) child.stdout?.on('data', onOutput);
      if (onError) child.stderr?.on('data', onError);
      const interrupt = () => child.kill('SIGINT');
      signal?.addEventListener('abort', interrupt);
      // After SIGINT, the engine would still wait to write the state. The next run cleans up as after a crash.
      const giveUp = (why: string): void => {
        if (child.pid !== undefined) void endFamilies([child.pid]);
        reject(
          new CommandError(`${why} ${timeout / 1000} s. Check its server and the network, then run the command again.`),
        );
      };
      const watch = new AbortController();
      const isRead = leavesState || READS.test(args.join(' '));
      const timer = isRead ? setTimeout(giveUp, timeout, 'Pulumi could not read the state within') : undefined;
      if (!isRead)
        void stopsResponding(cwd, env, timeout, watch.signal).then((isUnresponsive) => {
          if (isUnresponsive) giveUp('Pulumi was stopped, because the bucket of the state has not answered for');
        });
      const finish = ({ code, signal: killedBy, stdout, stderr }: EndedProgram): void => {
        if (code === 0) return resolve(resultOf(code, stderr, stdout.replace(/\r?\n$/, '')));
        const how = killedBy === null ? `pulumi ${args[0]} failed` : endedBy(String(args[0]), killedBy);
        reject(passphraseProblem(stderr, env, cwd) ?? failed(code ?? NOT_STARTED, `${how}\n${stderr}\n${stdout}`));
      };
      ended
        .finally(() => {
          clearTimeout(timer);
          watch.abort();
          signal?.removeEventListener('abort', interrupt);
        })
        .then(finish, (error: Error) => reject(failed(NOT_STARTED, `${command}: ${error.message}`, error)));
    });
}

function resultOf(code: number, stderr: string, stdout = ''): CallResult {
  return { stdout, stderr, code, toString: () => `code: ${code}\n stderr: ${stderr}` };
}

function failed(code: number, stderr: string, err?: Error): Error {
  return createCommandError(Object.assign(resultOf(code, stderr), err && { err }));
}
