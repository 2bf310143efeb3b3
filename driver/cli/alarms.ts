import { createHash } from 'node:crypto';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { warn } from '../../tools/print';
import { readableStack, type Project } from '../engine/project';
import { StackNote } from '../engine/stackNote';
import { decryptedConfig } from '../engine/stackSecrets';
import { messageOf } from '../run/exit';
import { keepOwnFolderOutOfGit } from '../run/outOfGit';
import { secrets } from '../run/secretFilter';
import { postFor } from '../show/notify/bodies';
import type { Message } from '../show/notify/messages';
import { LIMITS } from '../show/notify/notifier';
import { send } from '../show/notify/send';
import { targetsFrom } from '../show/notify/targets';
import type { Recorded } from '../run/events';

/* Notifications of unattended runs that have no event log: they could not start, or they only wait. */

type Kind = 'cannot-start' | 'waiting';
type Finished = Extract<Recorded, { type: 'run.finished' }>;

const TITLES: Record<Kind, Pick<Message, 'title' | 'mood'>> = {
  'cannot-start': { title: 'the rollout cannot start', mood: 'bad' },
  waiting: { title: 'a change is waiting', mood: 'warning' },
};
/** Milliseconds for all tries of one notification. */
const SEND_WITHIN = 10_000;

/** What makes two messages the same cause. Times, ports and ids differ from run to run. */
export function causeOf(text: string): string {
  const words = text.replaceAll(/\b(?=[\w-]*\d)[\w-]{8,}\b|(?<![\w.-])\d+/g, '');
  return createHash('sha256').update(words).digest('hex').slice(0, 12);
}

/** Sends the message of the event to every address that can be read, unless it was the last of its kind. Never throws. */
export async function raiseAlarm(project: Project, kind: Kind, event: Finished): Promise<void> {
  const [memory, cause] = [new LastCause(project, kind), causeOf(event.message ?? '')];
  if ((await memory.read()).includes(cause)) return;
  secrets.addEnvironment(process.env);
  const { targets } = targetsFrom(await decryptedConfig(readableStack(project)).catch(() => ({})));
  const clean = secrets.clean(event);
  const { title, mood } = TITLES[kind];
  const message = { title: `${project.stackName}: ${title}`, text: clean.message ?? '', mood, at: event.at };
  const sent = targets.map(async (target) => {
    const { url, body } = postFor(target, message, clean);
    await send(url, body, { ...LIMITS, signal: AbortSignal.timeout(SEND_WITHIN) });
  });
  const failures = (await Promise.allSettled(sent)).filter((one) => one.status === 'rejected');
  for (const { reason } of failures) warn(`A notification was not sent: ${secrets.clean(messageOf(reason))}`);
  if (failures.length < targets.length) await memory.write(cause);
}

/** The cause is gone, so it is news if it returns. Never throws. */
export async function clearAlarm(project: Project, kind: Kind): Promise<void> {
  const memory = new LastCause(project, kind);
  if ((await memory.read()).length > 0) await memory.write('');
}

/** It is kept next to the state, because a job keeps no files, and in the project, because the state may be the cause. */
class LastCause {
  private readonly file: string;

  constructor(
    private readonly project: Project,
    private readonly kind: Kind,
  ) {
    this.file = join(project.directory, '.prox-ops', `${kind}-${project.stackName}`);
  }

  async read(): Promise<string[]> {
    const found = await Promise.allSettled([this.inState((note) => note.read()), readFile(this.file, 'utf8')]);
    return found.flatMap((one) => (one.status === 'fulfilled' && one.value ? one.value : []));
  }

  async write(cause: string): Promise<void> {
    await Promise.allSettled([this.inState((note) => note.write(cause)), this.writeFile(cause)]);
  }

  private async inState<T>(use: (note: StackNote<string>) => Promise<T>): Promise<T> {
    return await use(new StackNote(this.project, this.kind, z.string()));
  }

  private async writeFile(cause: string): Promise<void> {
    await mkdir(dirname(this.file), { recursive: true, mode: 0o700 });
    keepOwnFolderOutOfGit(this.project.directory);
    await writeFile(this.file, cause);
  }
}
