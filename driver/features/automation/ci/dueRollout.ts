import { z } from 'zod';
import { differenceText } from '@prox-ops/operations/runtime/findings/difference';
import { readableStack, type Project } from '../../../engine/project/project';
import { StackNote } from '../../../engine/state/stackNote';
import { stackStatus, type StackStatus } from '../../../plan/stackStatus';
import { runEvents, runIds } from '../../../run/eventLog';
import { ExitCode } from '../../../run/exit';
import { readStackFile } from '../../../stack/stackFile';
import { warn } from '../../../../tools/print';
import { markdownBlock } from '../../../show/markdown';
import { reportWaiting } from '../unattended';
import { startsWithoutWindow, waitingText } from '../waiting';
import { addSummary } from './job';
import { StackView } from '../../../engine/view';
import { namesInProgress } from '../../../rollout/common/namesInProgress';

const shape = z.object({
  /** The reason of a rollout that has not finished. */
  why: z.string().optional(),
  /** None of its runs has begun a node. A run that is killed leaves this unset. */
  untouched: z.boolean().optional(),
});

/**
 * For a stack file without windows. Runs an unattended rollout if one is due, or if an earlier one has begun a node and not finished: that may have left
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
  const view = new StackView(readableStack(project));
  const [config, state] = await Promise.all([readStackFile(project.stackFile), view.state()]);
  // The rollout can finish a control plane whose API is down.
  const [halfReplaced] = state.halfReplacedNodes();
  if (halfReplaced !== undefined) return `${halfReplaced} is out of service`;
  const status = await stackStatus(view);
  const reason = reasonToRoll(status);
  if (reason !== undefined) return reason;
  const waiting = await waitingText(project, config, status.edits);
  await reportWaiting(project, waiting);
  if (waiting !== undefined) {
    addSummary(markdownBlock(waiting));
    warn(waiting);
  }
  return undefined;
}

export function reasonToRoll({
  nodes,
  edits,
  state,
}: Pick<StackStatus, 'nodes' | 'edits' | 'state'>): string | undefined {
  const [inProgress] = namesInProgress(state.lease);
  if (inProgress !== undefined) return `${inProgress} is out of service`;
  // A node that is down has unknown versions.
  const ready = nodes.filter(({ name }) => state.nodes.some((node) => node.name === name && node.ready));
  const reasons = ready.flatMap(({ name, role }) => {
    const due = edits.filter((edit) => edit.node === name && startsWithoutWindow(edit, role));
    return due.length > 0 ? [`${name}: ${due.map(differenceText).join('; ')}`] : [];
  });
  return reasons[0];
}
