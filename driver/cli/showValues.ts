import { say } from '../../tools/print';
import type { Plan } from '../plan/rollPlan';
import type { RunSession } from '../run/session';
import { valuesText } from '../show/planView';

/** Logs the old and new values of a plan, and prints them. Call it before the first change. */
export async function showValues({ log, aside }: RunSession, plan: Plan, isPrinted: boolean): Promise<void> {
  const { differences } = plan;
  if (differences.length > 0) log.emit({ type: 'plan.values', differences });
  const text = valuesText(plan);
  if (isPrinted && text !== '') await aside(() => Promise.resolve(say(text)));
}
