import { z } from 'zod';
import { schematicText } from '../../../config/nodes/variants';
import type { StackConfig } from '../../../config/schema';
import { readableStack, type Project } from '../../engine/project';
import { StackNote } from '../../engine/stackNote';
import { readState, SCHEMATIC_TYPE, type StackState } from '../../engine/state';
import { isByHand } from '../../plan/drift/drift';
import { outdatedNodes, stackStatus, type StackStatus } from '../../plan/stackStatus';
import { namesInProgress } from '../../rollout/methods/nodesInProgress';
import { runEvents, runIds } from '../../run/eventLog';
import { ExitCode } from '../../run/exit';
import { splitUrn } from '../../run/urn';
import { readStackFile } from '../../stack/stackFile';

const shape = z.object({
  /** The reason of a rollout that has not finished. */
  why: z.string().optional(),
  /** None of its runs has begun a node. A run that is killed leaves this unset. */
  untouched: z.boolean().optional(),
});

/**
 * Runs an unattended rollout if one is due, or if an earlier one has begun a node and not finished: that may have left
 * changes that no node shows. @returns undefined if there was no reason to roll.
 */
export async function rollIfDue(
  project: Project,
  roll: (why: string) => Promise<ExitCode>,
  currentReason = reasonIn,
): Promise<ExitCode | undefined> {
  const note = new StackNote(project, 'workflow', shape);
  const noted = (await note.read()) ?? {};
  const unfinished = noted.untouched === true ? undefined : noted.why;
  const why = unfinished ?? (await currentReason(project));
  if (unfinished === undefined && (why ?? noted.why) !== undefined) await note.write({ why });
  if (why === undefined) return undefined;
  const earlier = await runIds(project.directory);
  try {
    return await roll(why);
  } finally {
    // A run outside the maintenance windows has no event log.
    const run = (await runIds(project.directory)).find((id) => !earlier.includes(id));
    const events = run === undefined ? [] : await runEvents(project.directory, run);
    const end = events.findLast((event) => event.type === 'run.finished');
    if (end?.exitCode === ExitCode.ok && end.outcome !== 'paused') await note.write({});
    else if (unfinished === undefined && !events.some(({ type }) => type === 'node.started'))
      await note.write({ why, untouched: true });
  }
}

async function reasonIn(project: Project): Promise<string | undefined> {
  const stack = readableStack(project);
  const [config, state] = await Promise.all([readStackFile(project.stackFile), readState(stack)]);
  // The rollout can finish a control plane whose API is down.
  const [halfReplaced] = state.halfReplacedNodes();
  if (halfReplaced !== undefined) return `${halfReplaced} is out of service`;
  const status = await stackStatus(stack);
  // A rollout leaves a change by hand as it is.
  const stale = outdatedNodes(status.drifts.filter((drift) => !isByHand(drift)));
  return reasonToRoll(config, { ...status, stale }, state);
}

/**
 * A rollout is due if a node runs another release or image than the stack file has, or if the control planes get other
 * extensions or kernel arguments. Other changes, like the size of workers or a new node, wait for it or for a person.
 */
export function reasonToRoll(
  config: StackConfig,
  { nodes, stale, state: cluster }: Pick<StackStatus, 'nodes' | 'state'> & { stale: Record<string, string[]> },
  state: Pick<StackState, 'resources'>,
): string | undefined {
  const [inProgress] = namesInProgress(cluster.lease);
  if (inProgress !== undefined) return `${inProgress} is out of service`;
  // A node that is down, or not built yet, has unknown versions.
  const outdated = cluster.nodes.find(({ name, ready }) => ready && name in stale)?.name;
  if (outdated !== undefined) return `${outdated}: ${stale[outdated]?.join('; ') ?? ''}`;
  const isBuilt = (variant: string): boolean =>
    state
      .resources()
      .filter(({ type, urn }) => type === SCHEMATIC_TYPE && splitUrn(urn).name === `schematic-${variant}`)
      .some(({ inputs }) => inputs.schematic === schematicText(config, variant));
  const changed = nodes.find(
    ({ role, variant, installer }) => role === 'controlplane' && installer === undefined && !isBuilt(variant),
  );
  return changed && `${changed.name}: new schematic`;
}
