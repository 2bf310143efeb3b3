import { counted } from '../../../config/problem';
import type { Project } from '../../engine/project';
import { differenceLines } from '../../show/differences';
import type { Adoption } from './adopt';
import type { Deviation } from './findings';

function asFinding({
  node,
  of,
  setting,
  live = '(none)',
  next = '(none)',
  vanishes,
  toKeep,
}: Adoption['differences'][number]): Deviation {
  const keep = toKeep === undefined ? 'the stack file has no key for it' : `to keep it, ${toKeep}`;
  const what = `${node} ${of === 'configuration' ? 'machine configuration ' : ''}${setting}`;
  return { what, live, program: next, settle: vanishes ? keep : 'nothing to do: it changes when the node is replaced' };
}

export function allDifferences({ findings, differences }: Adoption): Deviation[] {
  return [...findings.differences, ...differences.map(asFinding)];
}

/** @param written empty after a dry run. */
export function adoptionText({ stackFile }: Project, adoption: Adoption, written: string[]): string {
  const { findings, nodes, differences } = adoption;
  const changed = differenceLines(differences.filter(({ vanishes }) => !vanishes));
  const lost = differences.filter(({ vanishes }) => vanishes).map(asFinding);
  const lines = [`${counted(nodes.length, 'node')}: the first preview shows no replacement, restart or change.`];
  if (changed.length > 0) lines.push('The first replacement of a node changes these settings.', ...changed);
  if (lost.length > 0) lines.push('', 'The stack file lacks these. Each blocks the replacement of its node:');
  for (const { what, live, settle } of lost) lines.push(`  ✗ ${what}: ${live}`, `      -> ${settle}`);
  for (const { what, live, program, settle } of findings.differences)
    lines.push('', `  ! ${what}: ${live}`, `      prox-ops, ${program}`, `      -> ${settle}`);
  if (written.length === 0) lines.push('', `Nothing was written. ${stackFile} would be:`, '', adoption.stackFile);
  else
    lines.push(
      '',
      `Written: ${written.join(', ')}.`,
      'Next: npx prox-ops up, which creates the templates and changes no machine',
    );
  return `${lines.join('\n')}\n`;
}
