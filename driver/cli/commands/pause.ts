import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { sayResult } from '../../../tools/print';
import { readableStack } from '../../engine/project/project';
import { pauseNote } from '../../rollout/guards/pause';
import { actor } from '../../run/actor';
import { projectFrom, type CommonOptions } from './options';
import { StackView } from '../../engine/view';

export interface PauseOptions extends CommonOptions {
  reason?: string;
  clear?: boolean;
}

/** `prox-ops pause`: stops a rollout between two nodes, wherever it runs, and keeps unattended ones from starting. */
export async function pauseCommand(options: PauseOptions): Promise<void> {
  const project = projectFrom(options);
  // With the address of another backend, the note would reach no run.
  await new StackView(readableStack(project)).state();
  const { reason, clear = false } = options;
  const pause = clear ? undefined : { by: actor().name, at: new Date().toISOString(), reason };
  await pauseNote(project).write({ pause });
  const text = clear
    ? `Rollouts are not paused. The next unattended run continues. To continue now: ${proxOps('roll')}`
    : 'Rollouts are paused. A running one finishes its current nodes and stops, and no unattended one starts.\n' +
      `To see whether it has stopped: ${proxOps('status')}\nTo end the pause: ${proxOps('pause --clear')}`;
  sayResult(options, { paused: !clear, ...pause }, text);
}
