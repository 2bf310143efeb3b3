import type { NodeTarget } from '@prox-ops/operations/runtime/contract';
import { proxOps } from '@prox-ops/operations/runtime/remedy';
import { withV } from '../../../config/reading/typed';
import type { Release } from '../../../config/schema';
import { say } from '../../../tools/print';
import { type Project, readableStack } from '../../engine/project';
import { stateWithoutCli } from '../../engine/directRead';
import { NODE_READY_TYPE, readState, StackState } from '../../engine/state';
import { CommandError } from '../../run/exit';
import { knownPins } from '../../stack/pins';
import { readStackFile, setRelease } from '../../stack/stackFile';
import { confirmed } from '../ask';
import { releaseText, undoRelease } from '../../stack/undoRelease';
import { projectFrom, type CommonOptions } from './options';

export interface ReleaseCommandOptions extends CommonOptions {
  kubernetes?: string;
  undo?: boolean;
}

/**
 * `prox-ops release [v1.12.4]`: writes a release (default: the pinned one) to a slot of the stack file and activates that
 * slot. Changes nothing else.
 */
export async function releaseCommand(talos: string | undefined, options: ReleaseCommandOptions): Promise<void> {
  const project = projectFrom(options);
  if (options.undo === true) {
    if (talos !== undefined) throw new CommandError(`--undo takes no release. Leave out ${talos}, or --undo.`);
    const running = runningReleases(await readState(readableStack(project)));
    const { kept, dropped } = await undoRelease(project.stackFile, running);
    return say(
      `The stack file no longer has the release with ${releaseText(dropped)}. It asks for ${releaseText(kept)} again.`,
    );
  }
  const { kubernetes } = options;
  const release = {
    ...(talos === undefined ? knownPins().release : { talos: withV(talos) }),
    ...(kubernetes !== undefined && { kubernetes: withV(kubernetes) }),
  };
  if (talos === undefined && kubernetes !== undefined) release.talos = await talosToSet(project, release.talos);
  // Without the state, the slot of the running release may be overwritten. A rollback then writes that release again.
  const state = await stateWithoutCli(readableStack(project)).catch(() => undefined);
  const running = state ? Object.values(runningReleases(new StackState(state))) : [];
  const slot = await setRelease(project.stackFile, release, undefined, running);
  const { releases } = await readStackFile(project.stackFile);
  const lines = [
    `${project.stackFile}: slot ${slot} is now active, with ${releaseText(releases[releases.active] as Release)}. No node was changed yet.`,
    `To see what changes: ${proxOps('plan')}`,
    `To change the nodes: ${proxOps('roll')}`,
    `To take a release back: ${proxOps('release --undo')}`,
  ];
  say(lines.join('\n'));
}

/** A user who names only Kubernetes may not expect another Talos. Without a terminal, the pinned one is set. */
async function talosToSet(project: Project, pinned: string): Promise<string> {
  const { releases } = await readStackFile(project.stackFile);
  const current = releases[releases.active]?.talos ?? pinned;
  if (current === pinned || !process.stdin.isTTY || !process.stdout.isTTY) return pinned;
  const question = `Also move Talos from ${current} to the pinned ${pinned}? With no, only Kubernetes changes.`;
  return (await confirmed(question, 'yes', false)) ? pinned : current;
}

/** The release with which each node has last joined. */
function runningReleases(state: StackState): Record<string, Release> {
  const joins = state.resources().filter(({ type }) => type === NODE_READY_TYPE);
  return Object.fromEntries(joins.map(({ inputs }) => [(inputs.node as NodeTarget).name, inputs.release as Release]));
}
