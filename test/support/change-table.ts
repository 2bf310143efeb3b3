import type { ConfigChange } from './config-changes';
import type { Effects } from './change-effects';
import { markdownTable } from './generated-part';

/** A change and its effects. */
export interface Row {
  change: ConfigChange;
  effects: Effects;
}

const VERBS: Record<string, string> = {
  apply: 'applied to',
  drain: 'drains',
  reboot: 'reboots',
  restart: 'restarts',
  upgrade: 'upgrades',
  kubernetes: 'updates Kubernetes on',
  replace: '**replaces**',
  add: 'creates',
  remove: 'removes',
};

/** The effect that the page lists for the change. */
export function effectOnPage(page: string, { key, what }: ConfigChange): string {
  const cells = page.split('\n').map((line) => line.split('|').map((cell) => cell.trim()));
  return cells.find(([, ...row]) => row[0] === `\`${key}\`` && row[1] === what)?.[3] ?? '';
}

/** One Markdown table per topic. @param groups names for sets of nodes, like `every worker` */
export function changeTables(topics: [title: string, rows: Row[]][], groups: [string, string[]][]): string {
  return topics.map(([title, rows]) => `### ${title}\n\n${table(rows, groups)}`).join('\n\n');
}

function table(rows: Row[], groups: [string, string[]][]): string {
  const cells = rows.map(({ change, effects }) => [
    `\`${change.key}\``,
    change.what,
    verdict(effects, groups),
    [...details(effects, groups), ...(change.previewOnly === undefined ? [] : [change.previewOnly])].join('; '),
  ]);
  return markdownTable([['key', 'change', 'effect', 'also affected'], ...cells]);
}

function verdict({ refused, methods, atOnce }: Effects, groups: [string, string[]][]): string {
  if (refused !== undefined) return `**refused**: ${refused}`;
  const parts = Object.entries(methods).map(([action, nodes]) => `${VERBS[action] ?? action} ${named(nodes, groups)}`);
  return (
    [...parts, ...(atOnce.length > 0 ? [`at once on ${named(atOnce, groups)}`] : [])].join('; ') || 'no node changes'
  );
}

function details({ methods, atOnce, stored, shared }: Effects, groups: [string, string[]][]): string[] {
  const quiet = Object.keys(methods).length + atOnce.length === 0 && stored.length > 0;
  return [...(quiet ? [`the next replacement of ${named(stored, groups)}`] : []), ...shared];
}

function named(nodes: string[], groups: [string, string[]][]): string {
  const same = (group: string[]) => group.length === nodes.length && group.every((node) => nodes.includes(node));
  const found = groups.find(([, group]) => same(group));
  if (found) return found[0];
  return nodes.length === 1 ? 'the node' : nodes.join(', ');
}
