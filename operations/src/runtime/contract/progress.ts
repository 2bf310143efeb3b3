/** A line that the event log keeps, and that the step log leaves out: always (routine), or unless it lasts (wait). */
export const DETAILS = ['routine', 'wait'] as const;

/**
 * `lock`: a wait for a task of Proxmox, which is shown even during an update of the whole stack.
 * `left to do`: work for the operator, which the driver repeats at the end of the run.
 */
export type ProgressKind = (typeof DETAILS)[number] | 'lock' | 'left to do';

export type Report = (message: string, kind?: ProgressKind) => void;

/** What a step or a hook does or waits for. It has no secret. */
export interface Progress {
  /** Absent: it is about the whole run. */
  node?: string;
  /** The phase, as users see it: `drain`. A hook has none. */
  step?: string;
  text: string;
  kind?: ProgressKind | undefined;
}

/** The words for a person, without the node: `drain: cordoned`. */
export function progressText({ step, text, kind }: Progress): string {
  return [step, kind === 'left to do' && kind, text].filter(Boolean).join(': ');
}

/** The same with the node: `[w1] drain: cordoned`. */
export function progressLine(progress: Progress): string {
  return (progress.node === undefined ? '' : `[${progress.node}] `) + progressText(progress);
}
