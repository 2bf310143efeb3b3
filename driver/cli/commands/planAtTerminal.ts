import { setTimeout } from 'node:timers/promises';
import { say } from '../../../tools/print';
import { readableStack } from '../../engine/project/project';
import { previewRollbacks } from '../../features/backup/rollbacks';
import { stackStatus } from '../../plan/stackStatus';
import type { ExitCode } from '../../run/exit';
import { FirstValues } from '../../show/firstValues';
import { projectFrom } from './options';
import type { PlanCommandOptions } from './plan';
import { StackView } from '../../engine/view';

/** Milliseconds for which the preview leaves the processor to the comparison. An unreachable node must not delay the plan. */
const HEAD_START = 2000;

/** `prox-ops plan`. A terminal first gets the edits that `status` knows, because the preview takes many seconds. */
export async function planWithFirstValues(flags: PlanCommandOptions): Promise<ExitCode> {
  const first = new FirstValues(say);
  if (process.stdout.isTTY && flags.json !== true) {
    // The plan reads the same, and reports what fails.
    const showing = showEdits(flags, first).catch(() => undefined);
    await Promise.race([showing, setTimeout(HEAD_START, undefined, { ref: false })]);
  }
  try {
    return await (await import('./plan.js')).planCommand(flags, (differences) => first.end(differences));
  } finally {
    first.end([]);
  }
}

async function showEdits(flags: PlanCommandOptions, first: FirstValues): Promise<void> {
  const project = projectFrom(flags);
  const stack = readableStack(project);
  await previewRollbacks(project, stack, () => undefined);
  const { nodes, edits, values } = await stackStatus(new StackView(stack));
  const names = flags.replace ?? flags.nodes;
  const isAsked = ({ node }: { node: string }): boolean =>
    (names?.includes(node) ?? true) &&
    (flags.role === undefined || nodes.some(({ name, role }) => name === node && role === flags.role));
  first.show(edits.filter(isAsked), values().filter(isAsked));
}
