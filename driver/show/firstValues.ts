import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { editLines } from '../plan/drift/differenceText';
import type { MachineDifference } from '../plan/rollPlan';
import { differenceLines } from './differences';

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
