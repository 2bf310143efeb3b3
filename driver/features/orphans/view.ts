import { sumBy } from 'es-toolkit/math/sumBy';
import { counted, withNext } from '@prox-ops/operations/runtime/words';
import { bytesText } from '../../run/format';
import type { Leftover, LeftoverSurvey } from './leftover';
import { textTable } from '../../show/table';

/** The survey as text. */
export function surveyText({ leftovers, unknown }: LeftoverSurvey, now: Date): string {
  const lines: string[] = [];
  if (leftovers.length > 0) lines.push(tableText(leftovers, now));
  const orphans = leftovers.filter(({ verdict }) => verdict === 'orphan');
  const size = sumBy(orphans, (leftover) => leftover.size ?? 0);
  lines.push(orphans.length === 0 ? 'No orphans.' : `${counted(orphans.length, 'orphan')}, ${bytesText(size)}.`);
  for (const { kind, name, remedy } of leftovers)
    if (remedy !== undefined) lines.push(withNext(`${kind} ${name} is not deleted.`, remedy, ' '));
  for (const source of unknown) lines.push(`The list may be incomplete, because this could not be read: ${source}`);
  return lines.join('\n');
}

function tableText(leftovers: Leftover[], now: Date): string {
  const rows = leftovers.map(({ verdict, name, kind, where, size, created, evidence }) => {
    return [verdict, name, kind, where, size === undefined ? '' : bytesText(size), age(created, now), evidence];
  });
  return textTable(['', 'what', 'kind', 'where', 'size', 'age', 'evidence'], rows);
}

function age(created: number | undefined, now: Date): string {
  if (created === undefined) return '';
  const days = Math.floor((now.getTime() / 1000 - created) / 86_400);
  return `${Math.max(days, 0)} d, ${new Date(created * 1000).toISOString().slice(0, 10)}`;
}
