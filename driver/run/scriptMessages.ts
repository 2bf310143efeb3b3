import type { PublishedFinding } from '@prox-ops/operations/runtime/findings/published';
import type { LoggedEvent } from './events';

/* What passes between a script (driver/api) and the command that it has started. Both are of the same release. */

/** The callbacks of a script that a run waits for. */
export type Callback = 'confirm' | 'beforeNode' | 'afterNode';

export type CommandMessage =
  | { type: 'event'; event: LoggedEvent }
  | { type: 'question'; callback: Callback; argument: unknown }
  | { type: 'error'; message: string; findings: PublishedFinding[] };

/** The answer to the open question. A run asks one at a time. */
export interface ScriptAnswer {
  /** A clause that can follow "because". Absent: the script agrees. */
  refusal?: string;
}
