import { counted } from '@prox-ops/operations/runtime/words';
import type { PolicyReport } from './check';
import { byNode, findingsByNode, type NodeLines, nodeLocationText, rolloutHint, policySummary } from './text';
import { markdownCode, markdownTable, markdownText, shortened } from '../show/markdown';
import { namesByVerb, shownAction } from '../show/planView';
import { reasonsText } from '../show/reasons';
import { ACTIONS, type PlannedChange } from './plannedChanges';

/** Maximum number of changed properties to list for a resource. */
const PATHS = 4;

/** Formats the report for a GitHub step summary or a pull request comment. */
export function markdownReport(report: PolicyReport, lines: NodeLines): string {
  const head = `### Policies: ${report.stack}\n\n${policySummary(report)}.${rolloutHint(report)}\n`;
  const parts = [head, findings(report, lines), changes(report)];
  return shortened(parts.filter((part) => part !== '').join('\n'), '`npx prox-ops check`');
}

function findings(report: PolicyReport, lines: NodeLines): string {
  const rows = findingsByNode(report.findings).flatMap(([node, list]) =>
    list.map(({ level, policy, message }) => [
      node,
      level === 'mandatory' ? '❌' : 'ℹ️',
      { markup: markdownCode(policy) },
      message,
      { markup: markdownCode(nodeLocationText(lines, node)) },
    ]),
  );
  return rows.length === 0 ? '' : markdownTable(['Node', '', 'Policy', 'What to change', 'Where'], rows);
}

/** Collapsed, because a first build changes hundreds of resources. */
function changes({ changes: all, rollout = [], resources }: PolicyReport): string {
  const planned = all.filter(({ node }) => !rollout.some(({ name }) => name === node));
  const text = [
    ...namesByVerb(rollout).map(([verb, names]) => `${verb} ${counted(names.length, 'node')}`),
    ...byAction(planned).map(([action, { length }]) =>
      action === 'other' ? `${length} other` : `${length} to ${action}`,
    ),
  ].join(', ');
  if (text === '') return `#### Changes\n\nNone of ${resources} resources.\n`;
  const lines = [
    ...rollout.map((node) => ({
      node: node.name,
      line: `**${shownAction(node)}** ${markdownText(reasonsText(node))}`,
    })),
    ...byNode(planned).flatMap(([, ofNode]) =>
      byAction(ofNode).map(([action, same]) => ({
        node: same[0]?.node,
        urn: same[0]?.urn,
        line: `**${action}** ${markdownText(same.map(described).join(', '))}`,
      })),
    ),
  ];
  const rows = byNode(lines).map(([node, own]) => [node, { markup: own.map(({ line }) => line).join('\n') }]);
  const body = markdownTable(['Node', 'Changes'], rows);
  return `#### Changes\n\n<details><summary>${text}</summary>\n\n${body}\n</details>\n`;
}

function byAction(planned: PlannedChange[]): [PlannedChange['action'], PlannedChange[]][] {
  const groups = [...Map.groupBy(planned, ({ action }) => action)];
  return groups.sort(([left], [right]) => ACTIONS.indexOf(left) - ACTIONS.indexOf(right));
}

/** `vm (description, clone)`. The name of the resource without that of its node. */
function described({ name, node, paths }: PlannedChange): string {
  const own = node !== undefined && name.startsWith(`${node}-`) ? name.slice(node.length + 1) : name;
  if (paths.length === 0) return own;
  const more = paths.length > PATHS ? `, ${paths.length - PATHS} more` : '';
  return `${own} (${paths.slice(0, PATHS).join(', ')}${more})`;
}
