import { differenceText, type NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';

/** The edits that wait for a rollout. Nodes with the same ones share a line. */
export function editLines(edits: readonly NodeDifference[]): string[] {
  const byNode = Map.groupBy(edits, ({ node }) => node);
  const groups = Map.groupBy([...byNode], ([, own]) => own.map(differenceText).join('; '));
  return [...groups].map(([what, same]) => `${same.map(([node]) => node).join(', ')}: ${what}`);
}

/** Follows `editLines`. @param blocked nodes with an obstacle, which was printed before. */
export function rollLine(edits: readonly NodeDifference[], blocked: string[] = []): string {
  const removed = edits.filter((one) => one.of === 'node' && one.setting === 'node' && one.wanted === undefined);
  const removal =
    removed.length > 0 ? `, which removes ${named(removed.map(({ node }) => node))} from the cluster` : '';
  if (blocked.length > 0)
    return `What is reported above about ${named(blocked)} can block the update. Fix that first. Then update the nodes${removal}: ${proxOps('roll')}`;
  return `To update them${removal}: ${proxOps('roll')}`;
}

export function unreadText(nodes: string[]): string {
  return `${named(nodes)} could not be compared with the stack file, because Talos or Proxmox did not answer.`;
}
