import { resolve } from 'node:path';
import { orUndefined } from '@prox-ops/operations/runtime/errors';
import type { StackFile } from '../../config/stackFileType';
import { CommandError, ExitCode } from '../run/exit';
import { commandArguments, type CommandName, refuseUnknown } from './arguments';
import { CommandProcess, type EndedCommand, type Listeners } from './commandProcess';
import { ProxOpsError } from './error';
import { abortedError, failureOf } from './failure';
import type {
  StackAbortOptions,
  StackBackupOptions,
  StackCallOptions,
  StackCheckOptions,
  StackHealthOptions,
  StackKubeconfigOptions,
  StackPlanOptions,
  StackReleaseOptions,
  StackRollbackOptions,
  StackRollOptions,
  ClusterStackOptions,
  StackUpOptions,
} from './options';
import { recordOf } from '../run/record';
import type { ActiveRelease, Health, Plan, PolicyCheck, RunResult, SavedBackup, Status } from '../run/results';
import { IN_CALLBACK, isInCallback } from '../stack/stackFileLock';

const NODE_CHANGERS: CommandName[] = ['up', 'roll', 'rollback', 'abort'];
/** The commands that may write to the stack file. */
const WRITERS: CommandName[] = ['release', ...NODE_CHANGERS];

/**
 * The commands of prox-ops for one stack. It prints nothing, never ends the process, and does not change `process.env`.
 * A call that fails is rejected with a `ProxOpsError`.
 *
 * @example
 * const stack = new ClusterStack({ stack: 'home' });
 * await stack.release({ talos: 'v1.13.9' });
 * await stack.roll({ confirm: (plan) => plan.warnings.length === 0 });
 */
export class ClusterStack {
  private readonly directory: string;
  private readonly running = new Set<CommandProcess>();

  /** Reads nothing. Each call finds the project and the stack as the command does. */
  constructor(private readonly options: ClusterStackOptions = {}) {
    refuseUnknown('new ClusterStack()', options, ['cwd', 'stack', 'env', 'onWarning']);
    // The command would take its default, which may be production.
    if (options.stack === '') throw new ProxOpsError('The name of the stack is empty. Name a stack, or leave it out.');
    this.directory = resolve(options.cwd ?? '.');
  }

  /** Whether the cluster runs, and how its nodes differ from the stack file. If it does not run, `situation` says why. */
  status(options: StackCallOptions = {}): Promise<Status> {
    return this.report('status', options);
  }

  /** What `roll` would do. If something blocks it, `ready` is false. */
  plan(options: StackPlanOptions = {}): Promise<Plan> {
    return this.report('plan', options);
  }

  /** Runs the health checks. If one fails, `ok` is false. */
  health(options: StackHealthOptions = {}): Promise<Health> {
    return this.report('health', options);
  }

  /** Runs all policies on the pending changes. If a mandatory one is violated, `ok` is false. */
  check(options: StackCheckOptions = {}): Promise<PolicyCheck> {
    return this.report('check', options);
  }

  /** The administrator's kubeconfig, as JSON, which kubectl and the Kubernetes clients read like YAML. It is a secret. */
  async kubeconfig(options: StackKubeconfigOptions = {}): Promise<string> {
    return JSON.stringify(await this.report('kubeconfig', options));
  }

  /** Saves the stack file, the state, all credentials and etcd in one encrypted archive. */
  backup(options: StackBackupOptions = {}): Promise<SavedBackup> {
    return this.report('backup', options);
  }

  /** Writes a release into the stack file, for the next `roll`. Changes no node. */
  async release(options: StackReleaseOptions = {}): Promise<ActiveRelease> {
    // An unset variable of a CI job must not choose the pinned release, which may be a minor upgrade.
    const values = Object.entries(options).filter(([key]) => key !== 'signal');
    if (values.length > 0 && values.every(([, value]) => value === undefined))
      throw new ProxOpsError(
        `The release was not set, because ${values[0]?.[0]} is undefined. To choose the pinned release, call release() without it.`,
      );
    return this.report('release', options);
  }

  /** Builds the cluster, or applies the changes that drain no node. */
  up(options: StackUpOptions = {}): Promise<RunResult> {
    return this.run('up', options);
  }

  /** Changes every node that differs from the stack file, one at a time, or finishes an interrupted rollout. */
  async roll(options: StackRollOptions): Promise<RunResult> {
    requireConfirm('roll', options);
    return this.run('roll', options);
  }

  /** Gives a node its previous release, and writes to the stack file that it stays there. */
  async rollback(options: StackRollbackOptions): Promise<RunResult> {
    requireConfirm('rollback', options);
    return this.run('rollback', options);
  }

  /** Returns a node to service that an interrupted run has drained but not yet changed. */
  abort(options: StackAbortOptions = {}): Promise<RunResult> {
    return this.run('abort', options);
  }

  /**
   * Lets `change` edit the values of the stack file or return new ones, and writes those that differ. Comments and layout stay. If the result is
   * invalid, the file is not changed. Edits run one after the other, also those of other processes.
   * @returns whether the file has changed.
   */
  async edit(change: (file: StackFile) => unknown): Promise<boolean> {
    // Loaded late, because they take longer than all the rest.
    const [{ locateProject }, { editStackFile }] = await Promise.all([
      import('../engine/project/project.js'),
      import('../stack/editStackFile.js'),
    ]);
    try {
      const { stackFile } = locateProject(this.directory, this.options.stack, this.environment());
      return await editStackFile(stackFile, change);
    } catch (error) {
      throw error instanceof CommandError ? new ProxOpsError(error.message, error.exitCode) : error;
    }
  }

  /** The JSON is the result, also if the exit code says that the cluster has a problem. */
  private async report<Result>(command: CommandName, options: Listeners): Promise<Result> {
    const ended = await this.call(command, options);
    const result = ended.error ? undefined : orUndefined(() => JSON.parse(ended.stdout) as Result);
    if (result === undefined) throw failureOf(command, ended);
    return result;
  }

  private async run(command: CommandName, options: Listeners): Promise<RunResult> {
    const ended = await this.call(command, options);
    const finished = ended.events.findLast((event) => event.type === 'run.finished');
    if (ended.code !== ExitCode.ok || !finished) throw failureOf(command, ended);
    return { ...finished, record: recordOf(ended.events) };
  }

  private async call(command: CommandName, options: Listeners): Promise<EndedCommand> {
    const given = commandArguments(command, options);
    if (WRITERS.includes(command) && isInCallback()) throw new ProxOpsError(IN_CALLBACK);
    // The waiting run would continue with its old plan, and might undo this change.
    if (NODE_CHANGERS.includes(command) && [...this.running].some(({ isAsking }) => isAsking))
      throw new ProxOpsError(
        `${command}() has not started, because another run of this stack waits for a callback. Return false from that callback, and call ${command}() when its run has stopped.`,
      );
    if (options.signal?.aborted) throw abortedError(command, options.signal.reason);
    const { stack, onWarning } = this.options;
    // The advice in messages repeats these flags.
    const where = [
      ...(this.directory === process.cwd() ? [] : [`--cwd=${this.directory}`]),
      ...(stack === undefined ? [] : [`--stack=${stack}`]),
    ];
    const args = [command, '--json', ...where, ...given];
    const started = new CommandProcess(args, this.environment(), { ...options, onWarning });
    this.running.add(started);
    return started.ended().finally(() => this.running.delete(started));
  }

  private environment(): NodeJS.ProcessEnv {
    return { ...process.env, ...this.options.env };
  }
}

function requireConfirm(command: CommandName, options: { confirm?: unknown } | undefined): void {
  if (options?.confirm !== undefined) return;
  throw new ProxOpsError(`${command}() needs the option confirm. To accept every plan, pass \`confirm: () => true\`.`);
}
