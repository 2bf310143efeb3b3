import { requireLockableBackend } from '../../engine/backend';
import { readableStack } from '../../engine/project';
import { readState } from '../../engine/state';
import { pauseNote } from '../../rollout/pause';
import { actor } from '../../run/actor';
import { ExitCode } from '../../run/exit';
import { projectFrom, type CommonOptions } from './options';

export interface PauseOptions extends CommonOptions {
  reason?: string;
  clear?: boolean;
}

/** `prox-ops pause`: stops a rollout between two nodes, wherever it runs, and keeps unattended ones from starting. */
export async function pauseCommand(options: PauseOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  requireLockableBackend(project.directory);
  // With the address of another backend, the note would reach no run.
  await readState(readableStack(project));
  const { reason, clear = false, json = false } = options;
  const pause = clear ? undefined : { by: actor().name, at: new Date().toISOString(), reason };
  await pauseNote(project).write({ pause });
  const text = clear
    ? 'Rollouts are not paused. The next unattended run continues. To continue now: npx prox-ops roll'
    : 'Rollouts are paused. A running one finishes its current nodes and stops, and no unattended one starts.\n' +
      'To see whether it has stopped: npx prox-ops status. To end the pause: npx prox-ops pause --clear';
  process.stdout.write(`${json ? JSON.stringify({ paused: !clear, ...pause }, null, 2) : text}\n`);
  return ExitCode.ok;
}
