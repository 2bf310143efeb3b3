import { plainType } from '../../config/values/plainType';
import type { LoggedEvent } from './events';

export const event = plainType<LoggedEvent>();

/** One event of a run, as in the event log. */
export type RunEvent = typeof event;
/** A blocker or a warning. docs/finding-codes.md lists the codes. */
export type Finding = Extract<RunEvent, { type: 'preflight' }>['blockers'][number];
/** What to do, as a sentence and for a script. */
export type WayOut = NonNullable<Finding['next']>;
