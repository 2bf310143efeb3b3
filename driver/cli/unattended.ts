import type { Stack } from '@pulumi/pulumi/automation';
import { z } from 'zod';
import { nextWindow, type NextWindow } from '../../config/releases/windows';
import { say, warn } from '../../tools/print';
import type { Project } from '../engine/project';
import { StackNote } from '../engine/stackNote';
import { isActive, tryReadLease } from '../rollout/common/lease';
import { type Pause, pauseText, readPause } from '../rollout/guards/pause';
import { newRunId } from '../run/actor';
import { EVENT_VERSION, type Recorded } from '../run/events';
import { ExitCode, messageOf } from '../run/exit';
import type { Session } from '../run/session';
import { isUndelivered } from '../show/notify/notifier';
import { writeAtomically } from '../show/report/files';
import { readStackFile } from '../stack/stackFile';
import type { RunOptions } from './commands/options';

const DAY = 86_400_000;

const shape = z.object({
  /** Id of a run that has begun to change the cluster, and has not ended its rollout. */
  running: z.string().optional(),
  /** The last ending that was sent as a notification, and until when it is not sent again. */
  reported: z.object({ ending: z.string(), until: z.number() }).optional(),
});
type Memory = z.infer<typeof shape>;
type Finished = Extract<Recorded, { type: 'run.finished' }>;

/** What runs of `roll --unattended` know of each other. Each may be on another machine, so it is kept next to the state. */
export class UnattendedRun {
  private constructor(
    private readonly note: StackNote<Memory>,
    private readonly memory: Memory,
    private readonly window: NextWindow | undefined,
    private readonly now: number,
    private readonly pause: Pause | undefined,
  ) {}

  /** The run itself reports an invalid stack file or a state that does not answer, and sends a notification then. */
  static async read(project: Project, now = Date.now()): Promise<UnattendedRun> {
    const note = new StackNote(project, 'unattended', shape);
    const config = await readStackFile(project.stackFile).catch(() => undefined);
    const [memory, pause] = await Promise.all([note.read(), readPause(project)]).catch(() => []);
    return new UnattendedRun(note, memory ?? {}, nextWindow(config?.rollout.windows ?? [], now), now, pause);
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
    if (!this.window || this.window.open) return undefined;
    return `No maintenance window is open, so nothing was changed. ${this.window.text}`;
  }

  /** Call it before the first change. */
  begin(session: Session): Promise<void> {
    return this.save(session, { running: session.runId });
  }

  /** A timer meets the same blocker many times. It is sent once in each window, and at most once a day. */
  readonly isRepeat = (event: Finished): boolean => {
    const { reported } = this.memory;
    return reported?.ending === endingOf(event) && this.now < reported.until;
  };

  /** Call it after the notifications were sent. */
  async end(session: Session): Promise<void> {
    const { events } = session.log;
    const event = events.findLast((one) => one.type === 'run.finished');
    if (!event) return;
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

  private async save({ log }: Session, changes: Memory): Promise<void> {
    try {
      const before = (await this.note.read()) ?? {};
      const after = { ...before, ...changes };
      // In a bucket with versions, each write stays.
      if (JSON.stringify(after) !== JSON.stringify(before)) await this.note.write(after);
    } catch (error) {
      log.emit({
        type: 'notice',
        subject: 'state',
        message: `The next unattended run will not know about this one, because a note could not be saved next to the state: ${messageOf(error)}`,
      });
    }
  }
}

function endingOf({ outcome, exitCode }: Finished): string {
  return `${outcome} ${exitCode}`;
}

/** Ends a run that has not started. It leaves no event log and no metrics, which would hide those of the last rollout. */
export function skipRun(message: string, { json, summaryFile }: RunOptions): ExitCode {
  const envelope = { v: EVENT_VERSION, run: newRunId(), at: new Date().toISOString() } as const;
  const event: Recorded = { ...envelope, type: 'run.finished', outcome: 'paused', ms: 0, exitCode: 0, message };
  if (json === true) process.stdout.write(`${JSON.stringify(event)}\n`);
  else say(message);
  try {
    if (summaryFile !== undefined) writeAtomically(summaryFile, `${message}\n`, 0o644);
  } catch (error) {
    warn(`The summary file could not be written: ${messageOf(error)}`);
  }
  return ExitCode.ok;
}
