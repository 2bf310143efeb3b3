import { setTimeout } from 'node:timers/promises';
import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { say } from '../../../tools/print';
import { readableStack } from '../../engine/project/project';
import { previewRollbacks } from '../../features/backup/rollbacks';
import { stackStatus } from '../../plan/stackStatus';
import type { ExitCode } from '../../run/exit';
import { projectFrom } from './options';
import type { PlanCommandOptions } from './plan';
import { StackView } from '../../engine/view';
import { editLines } from '../../plan/drift/differenceText';
import type { MachineDifference } from '../../plan/rollPlan';
import { differenceLines } from '../../show/differences';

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

/** The edits that a terminal gets before the plan is known. The plan does not repeat their values. */
export class FirstValues {
  private shown: MachineDifference[] = [];
  private isOver = false;

  constructor(private readonly print: (text: string) => void) {}

  /** Prints nothing once the plan or its error has appeared: the verdict comes last. */
  show(edits: NodeDifference[], values: MachineDifference[]): void {
    if (this.isOver) return;
    const hasValues = ({ node, of, setting }: NodeDifference): boolean =>
      values.some((one) => one.node === node && one.of === of && one.setting === setting);
    const others = editLines(edits.filter((edit) => !hasValues(edit))).map((line) => `  ${line}`);
    const lines = [...(others.length > 0 ? ['These nodes differ from the stack file:'] : []), ...others];
    const text = [...lines, ...differenceLines(values)].join('\n').trimStart();
    if (text !== '') this.print(`${text}\n\n`);
    this.shown = values;
  }

  /** @returns those of the plan's differences that were not shown. */
  end(differences: MachineDifference[]): MachineDifference[] {
    this.isOver = true;
    const shown = new Set(this.shown.map(keyOf));
    return differences.filter((one) => !shown.has(keyOf(one)));
  }
}

function keyOf({ node, of, setting, live, next }: MachineDifference): string {
  return JSON.stringify([node, of, setting, live, next]);
}
