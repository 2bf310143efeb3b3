import { z } from 'zod';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { Project } from '../../engine/project/project';
import { StackNote } from '../../engine/state/stackNote';

const shape = z.object({
  /** Absent if rollouts are not paused. */
  pause: z.object({ by: z.string(), at: z.string(), reason: z.string().optional() }).optional(),
});
export type Pause = NonNullable<z.infer<typeof shape>['pause']>;

/** It is next to the state, so it reaches a run on any machine, and needs neither the stack's lock nor the cluster. */
export function pauseNote(project: Project): StackNote<z.infer<typeof shape>> {
  return new StackNote(project, 'pause', shape);
}

/** No one is known to have paused, and no time. */
const UNKNOWN = { by: '', at: new Date(0).toISOString() };

/** A damaged note may have been a pause, so it counts as one. */
export async function readPause(project: Project): Promise<Pause | undefined> {
  const note = await pauseNote(project).read((place) => ({
    pause: { ...UNKNOWN, reason: `${place} is empty or cut short` },
  }));
  return note?.pause;
}

export function pauseText({ by, at, reason }: Pause): string {
  const why = reason === undefined ? '' : ` (${reason})`;
  const what =
    at === UNKNOWN.at
      ? 'prox-ops takes rollouts to be paused'
      : `${by} paused rollouts on ${at.slice(0, 16).replace('T', ' ')} UTC`;
  return `${what}${why}. To end the pause: ${proxOps('pause --clear')}`;
}

/**
 * An unattended run obeys every pause. A run that a person has started obeys only a later one: it may be the repair.
 * @returns a function that returns why the run must begin no further node.
 */
export async function watchPause(project: Project, isUnattended: boolean): Promise<() => Promise<string | undefined>> {
  const earlier = isUnattended ? undefined : await readPause(project);
  return async () => {
    const pause = await readPause(project);
    return pause && pause.at !== earlier?.at ? pauseText(pause) : undefined;
  };
}
