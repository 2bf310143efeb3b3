import { counted } from '@prox-ops/operations/runtime/words';
import type { MachineDifference } from '../plan/rollPlan';
import { markdownTable } from './markdown';

const TITLES = { vm: 'VM', image: 'Image', configuration: 'Machine configuration' };

/** Each difference once, with all nodes that have it. */
function shared(differences: MachineDifference[]): MachineDifference[] {
  const groups = Map.groupBy(differences, ({ peer, of, setting, live, next }) =>
    JSON.stringify([peer, of, setting, live, next]),
  );
  return [...groups.values()].flatMap((same) =>
    same.slice(0, 1).map((one) => ({ ...one, setting: shownName(one), node: same.map(({ node }) => node).join(', ') })),
  );
}

/** Proxmox calls the latest snapshot of a VM its `parent`. JSON keeps that name. */
function shownName({ of, setting }: MachineDifference): string {
  return of === 'vm' && setting === 'parent' ? 'snapshot' : setting;
}

function subjectOf({ node, peer }: MachineDifference): string {
  return peer === undefined ? node : `${node}, compared with ${peer}`;
}

/** Shortens the id of a schematic. */
function short(value = '(none)'): string {
  return value.replaceAll(/\b([0-9a-f]{12})[0-9a-f]{52}\b/g, '$1…');
}

/** A difference on one line if it fits a terminal, else on three. */
function changeLines(setting: string, live?: string, next?: string): string[] {
  const line = `  ${setting}: ${short(live)} -> ${short(next)}`;
  return line.length <= 80 ? [line] : [`  ${setting}:`, `       ${short(live)}`, `    -> ${short(next)}`];
}

export function differenceLines(differences: MachineDifference[] = []): string[] {
  const groups = Map.groupBy(shared(differences), (one) => `${TITLES[one.of]} of ${subjectOf(one)}:`);
  return [...groups].flatMap(([title, own]) => [
    '',
    title,
    ...own.flatMap(({ setting, live, next }) => changeLines(setting, live, next)),
  ]);
}

export function differencesMarkdown(differences: MachineDifference[] = []): string[] {
  const rows = shared(differences).map((one) => [
    subjectOf(one),
    TITLES[one.of],
    one.setting,
    short(one.live),
    short(one.next),
  ]);
  if (rows.length === 0) return [];
  const table = markdownTable(['Nodes', 'Of', 'Setting', 'Now', 'Next'], rows);
  return [`<details><summary>${counted(rows.length, 'changed setting')}</summary>\n\n${table}\n</details>\n`];
}
