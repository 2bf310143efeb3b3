import { say, type Output } from '../../tools/print';
import { currentActivity } from '../run/activity';

/** Milliseconds after the start of a command. The next look then still comes within two seconds. */
const PATIENCE = 1500;
const LOOK_EVERY = 250;

export type Stream = Output & { bytesWritten?: number };

let isInPicture = false;

/** The live view shows the activity itself, and a line from here would break its picture. */
export function showActivityInPicture(isShown: boolean): void {
  isInPicture = isShown;
}

/**
 * Prints on standard error what a slow command is doing, each time that this changes.
 * @param work what the command does in general. A terminal shows it if nothing else has appeared.
 * @returns a function that ends the reports.
 */
export function reportActivity(
  work: string,
  { stdout, stderr }: Record<'stdout' | 'stderr', Stream> = process,
  elapsed: () => number = () => performance.now(),
): () => void {
  let shown: string | undefined;
  const look = (): void => {
    if (elapsed() < PATIENCE || isInPicture) return;
    const isBlank = stderr.isTTY === true && !stderr.bytesWritten && !stdout.bytesWritten;
    const activity = currentActivity() ?? (isBlank ? work : undefined);
    if (activity !== undefined && activity !== shown) say(`${activity} …`, stderr);
    shown = activity;
  };
  const timer = setInterval(look, LOOK_EVERY).unref();
  return () => clearInterval(timer);
}
