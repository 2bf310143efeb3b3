import { resolve } from 'node:path';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import type { Stack } from '@pulumi/pulumi/automation';
import { z } from 'zod';
import { nextWindow, type NextWindow } from '../../../config/releases/windows';
import { say, warn } from '../../../tools/print';
import type { StackConfig } from '../../../config/schema';
import { readableStack, type Project } from '../../engine/project/project';
import { stackStatus } from '../../plan/stackStatus';
import { failureKey, clearAlarm, raiseAlarm } from './alarms';
import type { PlannedFiles } from './applied/plannedFiles';
import { missedWindow, noteFirstSeen, waitingText } from './waiting';
import { StackNote } from '../../engine/state/stackNote';
import { tryReadLease } from '../../rollout/common/lease';
import { type Pause, pauseText, readPause } from '../../rollout/guards/pause';
import { newRunId } from '../../run/actor';
import { EVENT_VERSION, type RunFinishedEvent } from '../../run/events';
import { ExitCode, exitCodeOfError, messageOf } from '../../run/exit';
import { callingScript } from '../../run/script';
import type { RunSession } from '../../run/session';
import { isUndelivered } from '../../show/notify/notifier';
import { readStackFile } from '../../stack/stackFile';
import { StackView } from '../../engine/view';
import { isActive } from '../../engine/access/ports';

/** The options of the command that an unattended run needs. */
interface UnattendedOptions {
  cwd?: string | undefined;
  stack?: string | undefined;
  json?: boolean | undefined;
  summaryFile?: string | undefined;
}

const DAY = 86_400_000;

/** The errors that a run has sent as its ending. */
const notified = new WeakSet<object>();

/** Runs an unattended command. If it fails before it has an event log, that is sent as a notification. */
export async function withAlarm<T, O extends UnattendedOptions>(
  options: O,
  projectFrom: (options: O) => Project,
  act: (project: Project) => Promise<T>,
): Promise<T> {
  let project: Project | undefined;
  try {
    project = projectFrom(options);
    return await act(project);
  } catch (error) {
    const ending = finished('failed', exitCodeOfError(error), messageOf(error));
    if (!notified.has(Object(error) as object)) await raiseAlarm(project ?? askedFor(options), 'cannot-start', ending);
    notified.add(Object(error) as object);
    throw error;
  }
}

/** A project whose folder or stack file is missing. */
function askedFor({ cwd = '.', stack = process.env.PULUMI_STACK ?? 'prox-ops' }: UnattendedOptions): Project {
  const stackName = stack.replaceAll(/[^\w.-]/g, '-');
  return { directory: resolve(cwd), stackName, stackFile: resolve(cwd, `Pulumi.${stackName}.yaml`) };
}

function finished(outcome: RunFinishedEvent['outcome'], exitCode: ExitCode, message: string): RunFinishedEvent {
  const envelope = { v: EVENT_VERSION, run: newRunId(), at: new Date().toISOString() } as const;
  return { ...envelope, type: 'run.finished', outcome, ms: 0, exitCode, message };
}

/** Sends what waits for a person, once. @param text undefined if nothing does. */
export function reportWaiting(project: Project, text: string | undefined): Promise<void> {
  if (text === undefined) return clearAlarm(project, 'waiting');
  return raiseAlarm(project, 'waiting', finished('paused', ExitCode.ok, text));
}

const shape = z.object({
  /** Id of a run that has begun to change the cluster, and has not ended its rollout. */
  running: z.string().optional(),
  /** The last ending that was sent as a notification, and until when it is not sent again. */
  reported: z.object({ ending: z.string(), until: z.number() }).optional(),
});
type Memory = z.infer<typeof shape>;

/** What runs of `roll --unattended` know of each other. Each may be on another machine, so it is kept next to the state. */
export class UnattendedRun {
  private readonly window: NextWindow | undefined;
  private hasEnded = false;

  private constructor(
    private readonly project: Project,
    private readonly note: StackNote<Memory>,
    private readonly memory: Memory,
    /** Undefined if the stack file is invalid. */
    private readonly config: StackConfig | undefined,
    private readonly now: number,
    private readonly pause: Pause | undefined,
    private readonly onlyInWindows: boolean,
  ) {
    this.window = nextWindow(config?.rollout.windows ?? [], now);
  }

  /**
   * The run itself reports an invalid stack file, and sends a notification then.
   * @throws Error if the notes cannot be read: they may have a pause, or a killed run whose node is still out of service.
   */
  static async read(project: Project, now = Date.now(), onlyInWindows = false): Promise<UnattendedRun> {
    const note = new StackNote(project, 'unattended', shape);
    const config = await readStackFile(project.stackFile).catch(() => undefined);
    const [memory, pause] = await Promise.all([note.read(), readPause(project)]);
    return new UnattendedRun(project, note, memory ?? {}, config, now, pause, onlyInWindows);
  }

  /**
   * Ends the run if its files are older than those that were applied, and says so once. Call it outside the windows, too: an
   * edit may be merged and reverted between two of them.
   */
  async skipIfBehind(files: PlannedFiles, options: UnattendedOptions): Promise<ExitCode | undefined> {
    const { project, config, now } = this;
    if (!config) return undefined;
    await noteFirstSeen(project, config.rollout.windows, now);
    const why = await files.whyBehind();
    if (why === undefined) return clearAlarm(project, 'behind').then(() => undefined);
    const message = `Nothing was changed, because ${why}`;
    if (!this.pause) await raiseAlarm(project, 'behind', finished('paused', ExitCode.ok, message));
    return skipRun(message, options);
  }

  /**
   * Outside a window or in a pause, a run starts only after one that was killed or has handed over: its node must not stay
   * out of service, and Flux not suspended, for that long. @returns why this one does not start; undefined if it does.
   */
  async whyNotNow(open: () => Promise<Stack>): Promise<string | undefined> {
    const reason = this.reasonToWait();
    if (reason === undefined) return undefined;
    const { running } = this.memory;
    if (running !== undefined) {
      const stack = await open();
      const lease = await tryReadLease(stack);
      if (!isActive(stack, lease) && (!lease?.inProgress.length || lease.run === running)) return undefined;
    }
    return reason;
  }

  private reasonToWait(): string | undefined {
    if (this.pause) return `Nothing was changed, because ${pauseText(this.pause)}`;
    if (this.onlyInWindows && this.config && !this.window)
      return 'Nothing was changed, because the stack file has no maintenance window.';
    if (!this.window || this.window.open) return undefined;
    return `No maintenance window is open, so nothing was changed. ${this.window.text}`;
  }

  /**
   * Ends a run that does not start, and reports the changes that no later one may apply either.
   * @param obstacle why no later run may start either.
   */
  async skip(reason: string, options: UnattendedOptions): Promise<ExitCode> {
    if (this.pause) return skipRun(reason, options);
    // The run in a window reports a cluster that does not answer.
    const waiting = await this.waiting().catch(() => undefined);
    if (waiting) await reportWaiting(this.project, waiting.text);
    return skipRun([reason, waiting?.text ?? []].flat().join('\n'), options);
  }

  /** Undefined before the window of the last commit: then the cluster is not asked. */
  private async waiting(): Promise<{ text: string | undefined } | undefined> {
    const { project, config } = this;
    if (!config || (this.window && !(await missedWindow(project, config.rollout.windows)))) return undefined;
    return {
      text: await waitingText(project, config, (await stackStatus(new StackView(readableStack(project)))).edits),
    };
  }

  /** Follows the run. Once that has an event log, it sends its own ending. */
  async started(run: Promise<ExitCode>): Promise<ExitCode> {
    try {
      return await run;
    } catch (error) {
      if (this.hasEnded) notified.add(Object(error) as object);
      throw error;
    }
  }

  /** Call it before the first change. */
  begin(session: RunSession): Promise<void> {
    return this.save(session, { running: session.runId });
  }

  /** A timer meets the same blocker many times. It is sent once in each window, and at most once a day. */
  readonly isRepeat = (event: RunFinishedEvent): boolean => {
    const { reported } = this.memory;
    return reported?.ending === endingOf(event) && this.now < reported.until;
  };

  /** Call it after the notifications were sent. */
  async end(session: RunSession): Promise<void> {
    const { events } = session.log;
    const event = events.findLast((one) => one.type === 'run.finished');
    if (!event) return;
    this.hasEnded = true;
    await clearAlarm(this.project, 'cannot-start');
    const changes: Memory = {};
    if (event.exitCode !== ExitCode.handedOver && event.exitCode !== ExitCode.held) changes.running = undefined;
    if (!this.isRepeat(event)) {
      const until = Math.min(this.now + DAY, this.quietEnd());
      const isNews = event.exitCode !== ExitCode.ok || event.outcome === 'paused';
      changes.reported = isNews && !events.some(isUndelivered) ? { ending: endingOf(event), until } : undefined;
    }
    await this.save(session, changes);
  }

  private quietEnd(): number {
    return this.window ? Date.parse(this.window.open ? this.window.end : this.window.start) : Infinity;
  }

  private async save({ log }: RunSession, changes: Memory): Promise<void> {
    try {
      const before = (await this.note.read()) ?? {};
      const after = { ...before, ...changes };
      // In a bucket with versions, each write stays.
      if (JSON.stringify(after) !== JSON.stringify(before)) await this.note.write(after);
    } catch (error) {
      const why = `a note could not be saved next to the state: ${messageOf(error)}`;
      log.notice('state', `The next unattended run will not know about this one, because ${why}`);
    }
  }
}

function endingOf({ outcome, exitCode, message }: RunFinishedEvent): string {
  return `${outcome} ${exitCode}${outcome === 'failed' ? ` ${failureKey(message ?? '')}` : ''}`;
}

/** Ends a run that has not started. It leaves no event log and no metrics, which would hide those of the last rollout. */
function skipRun(message: string, { json, summaryFile }: UnattendedOptions): ExitCode {
  const event = finished('paused', ExitCode.ok, message);
  const script = callingScript();
  if (script) script.send({ type: 'event', event });
  else if (json === true) process.stdout.write(`${JSON.stringify(event)}\n`);
  else say(message);
  try {
    if (summaryFile !== undefined) replaceFile(summaryFile, `${message}\n`, { mode: 0o644 });
  } catch (error) {
    warn(`The summary file could not be written: ${messageOf(error)}`);
  }
  return ExitCode.ok;
}
