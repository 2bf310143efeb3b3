import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { withV } from '../../../config/reading/typed';
import type { Release } from '../../../config/schema';
import { say } from '../../../tools/print';
import { type Project, readableStack } from '../../engine/project';
import { NODE_READY_TYPE, readState } from '../../engine/state';
import { CommandError, ExitCode } from '../../run/exit';
import { knownPins } from '../../stack/pins';
import { setRelease } from '../../stack/stackFile';
import { releaseText, undoRelease } from '../../stack/undoRelease';
import { projectFrom, type CommonOptions } from './options';

export interface ReleaseCommandOptions extends CommonOptions {
  kubernetes?: string;
  undo?: boolean;
}

/**
 * `prox-ops release [v1.12.4]`: writes a release (default: the pinned one) to the inactive slot of the stack file and
 * activates that slot. Changes nothing else.
 */
export async function releaseCommand(talos: string | undefined, options: ReleaseCommandOptions): Promise<ExitCode> {
  const project = projectFrom(options);
  if (options.undo === true) {
    if (talos !== undefined) throw new CommandError(`--undo takes no release. Leave out ${talos}, or --undo.`);
    return undo(project);
  }
  const release = talos === undefined ? knownPins().release : { talos: withV(talos) };
  const { kubernetes } = options;
  const slot = await setRelease(project.stackFile, {
    ...release,
    ...(kubernetes !== undefined && { kubernetes: withV(kubernetes) }),
  });
  const lines = [
    `${project.stackFile}: slot ${slot} is now active, with Talos ${release.talos}. No node was changed yet.`,
    `To see what changes: ${proxOps('plan')}`,
    `To change the nodes: ${proxOps('roll')}`,
    `To take a release back: ${proxOps('release --undo')}`,
  ];
  say(lines.join('\n'));
  return ExitCode.ok;
}

async function undo(project: Project): Promise<ExitCode> {
  const joins = (await readState(readableStack(project))).resources().filter(({ type }) => type === NODE_READY_TYPE);
  const running = joins.map(
    ({ inputs }) => [(inputs.node as { name: string }).name, inputs.release as Release] as const,
  );
  const { kept, dropped } = await undoRelease(project.stackFile, Object.fromEntries(running));
  say(`The stack file no longer has the release with ${releaseText(dropped)}. It asks for ${releaseText(kept)} again.`);
  return ExitCode.ok;
}
