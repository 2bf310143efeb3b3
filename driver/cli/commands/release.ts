import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { messageOf } from '@prox-ops/operations/runtime/errors';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import semver from 'semver';
import { withV } from '../../../config/reading/typed';
import { isSameRelease, oppositeOf } from '../../../config/releases/slots';
import type { Release, StackConfig } from '../../../config/schema';
import { sayResult } from '../../../tools/print';
import { type Project, readableStack } from '../../engine/project/project';
import { NoState } from '../../engine/state/unreadableState';
import { NODE_READY_TYPE, type StackState } from '../../engine/state/state';
import { forgetRollback } from '../../features/backup/rollbacks';
import { isTemporaryRun } from '../../features/backup/runMemory';
import { Blocked, CommandError } from '../../run/exit';
import { callingScript } from '../../run/script';
import type { ActiveRelease } from '../../run/results';
import { knownPins } from '../../stack/pins';
import { readStackFile, setRelease } from '../../stack/stackFile';
import { confirmed } from '../ask';
import { releaseText, undoRelease } from '../../stack/undoRelease';
import { projectFrom, type CommonOptions } from './options';
import { StackView } from '../../engine/view';

export interface ReleaseCommandOptions extends CommonOptions {
  kubernetes?: string;
  undo?: boolean;
}

/**
 * `prox-ops release [v1.12.4]`: writes a release (default: the pinned one, unless that is older) to a slot of the
 * stack file and activates that slot. Changes nothing else.
 */
export async function releaseCommand(talos: string | undefined, options: ReleaseCommandOptions): Promise<void> {
  const project = projectFrom(options);
  if (options.undo === true) {
    if (talos !== undefined) throw new CommandError(`--undo takes no release. Leave out ${talos}, or --undo.`);
    const running = runningReleases(await new StackView(readableStack(project)).state());
    const { kept, dropped } = await undoRelease(project.stackFile, running);
    const text = `The stack file no longer has the release with ${releaseText(dropped)}. It asks for ${releaseText(kept)} again.`;
    return sayResult(options, releaseJson(await readStackFile(project.stackFile), []), text);
  }
  const { kubernetes } = options;
  for (const typed of [talos, kubernetes]) if (typed !== undefined) requireVersion(typed);
  const defaults = talos === undefined ? await pinnedUnlessOlder(project) : undefined;
  const release = {
    ...(defaults ?? { talos: withV(talos ?? '') }),
    ...(kubernetes !== undefined && { kubernetes: withV(kubernetes) }),
  };
  if (talos === undefined && kubernetes !== undefined) release.talos = await talosToSet(project, release.talos);
  const running = await releasesInUse(project, release);
  const before = await readStackFile(project.stackFile);
  const slot = await setRelease(project.stackFile, release, undefined, running);
  const { releases, nodes } = await readStackFile(project.stackFile);
  const freed = Object.keys(nodes).filter((name) => nodes[name]?.release !== before.nodes[name]?.release);
  // A CI job keeps its rollbacks next to the state. If that fails, the next roll names the node that stays.
  if (isTemporaryRun() || isSameRelease(before.releases[before.releases.active], releases[releases.active]))
    await forgetRollback(project, ...Object.keys(nodes)).catch(() => undefined);
  // `running` is also empty if the state was not read. Then the nodes are taken to run the release that was active.
  const skipped = skippedMinors(
    running.length > 0 ? running : [before.releases[before.releases.active]!],
    releases[releases.active]!,
  );
  const lines = [
    `${project.stackFile}: slot ${slot} is now active, with ${releaseText(releases[releases.active] as Release)}. No node was changed yet.`,
    ...(defaults && kubernetes === undefined ? olderPinsText(defaults) : []),
    ...skipped,
    ...freed.map((name) => `${name} follows the active release again: nodes.${name}.release was removed.`),
    `To see what changes: ${proxOps('plan')}`,
    ...(skipped.length > 0 ? [] : [`To change the nodes: ${proxOps('roll')}`]),
    `To revert a release: ${proxOps('release --undo')}`,
  ];
  sayResult(options, releaseJson({ releases }, skipped), lines.join('\n'));
}

function releaseJson({ releases }: Pick<StackConfig, 'releases'>, warnings: string[]): ActiveRelease {
  const { talos, kubernetes } = releases[releases.active] as Release;
  return { slot: releases.active, talos, kubernetes, warnings };
}

/** The check of the stack file would blame a line of that file. */
function requireVersion(typed: string): void {
  if (semver.valid(withV(typed)) !== null) return;
  throw new CommandError(
    `The release was not set, because '${typed}' is no complete version like v1.13.0. To list them: ${proxOps('versions')}`,
  );
}

/** Only a warning: the nodes may not be built yet, or may have been upgraded manually. */
function skippedMinors(present: Release[], next: Release): string[] {
  return (['talos', 'kubernetes'] as const).flatMap((part) => {
    const old = present.find((one) => semver.minor(next[part]) > semver.minor(one[part]) + 1)?.[part];
    if (old === undefined) return [];
    const between = `v${semver.major(old)}.${semver.minor(old) + 1}`;
    return `Nodes that run ${old} cannot get ${next[part]}, because that skips a minor release. Roll out ${between} first.`;
  });
}

/** A downgrade must be asked for by its version. */
async function pinnedUnlessOlder(project: Project): Promise<Release> {
  const { releases } = await readStackFile(project.stackFile);
  const [pinned, active] = [knownPins().release, releases[releases.active]];
  const newer = (part: 'talos' | 'kubernetes'): string =>
    active && semver.gt(active[part], pinned[part]) ? active[part] : pinned[part];
  return { ...pinned, talos: newer('talos'), kubernetes: newer('kubernetes') };
}

function olderPinsText(chosen: Release): string[] {
  const pinned = knownPins().release;
  if (isSameRelease(chosen, pinned)) return [];
  const back = proxOps(`release ${pinned.talos} --kubernetes ${pinned.kubernetes}`);
  return [`Newer versions than the pinned ones were kept. To go back to ${releaseText(pinned)}: ${back}`];
}

/** What the nodes run. The state is read only if a slot would lose its release. @throws Blocked if that fails. */
async function releasesInUse(project: Project, release: Partial<Release>): Promise<Release[]> {
  const { releases } = await readStackFile(project.stackFile);
  const slot = oppositeOf(releases.active);
  const [active, inactive] = [releases[releases.active], releases[slot]];
  const wanted = active && { ...active, ...release };
  if (!inactive || [active, inactive].some((one) => isSameRelease(one, wanted))) return [];
  try {
    return Object.values(runningReleases(await new StackView(readableStack(project)).state()));
  } catch (error) {
    if (error instanceof NoState) return [];
    throw new Blocked(
      `The release was not set, because only the state shows whether nodes still run slot ${slot} (${releaseText(inactive)}). ` +
        `If you know that none does, delete releases.${slot} from the stack file, and run this again.\n${messageOf(error)}`,
    );
  }
}

/**
 * A user who names only Kubernetes may not expect another Talos. So a terminal asks, and a script on `prox-ops/driver` keeps the
 * current Talos. In a pipe or in CI, the command sets the pinned one.
 */
async function talosToSet(project: Project, pinned: string): Promise<string> {
  const { releases } = await readStackFile(project.stackFile);
  const current = releases[releases.active]?.talos ?? pinned;
  if (callingScript()) return current;
  if (current === pinned || !process.stdin.isTTY || !process.stdout.isTTY) return pinned;
  const question = `Also move Talos from ${current} to the pinned ${pinned}? With no, only Kubernetes changes.`;
  return (await confirmed(question, 'yes', false)) ? pinned : current;
}

/** The release with which each node has last joined. */
function runningReleases(state: StackState): Record<string, Release> {
  const joins = state.resources().filter(({ type }) => type === NODE_READY_TYPE);
  return Object.fromEntries(joins.map(({ inputs }) => [(inputs.node as NodeTarget).name, inputs.release as Release]));
}
