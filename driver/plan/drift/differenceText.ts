import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import { groupedBy } from '../../run/format';

const LABELS: Record<string, string> = { talos: 'Talos', kubernetes: 'Kubernetes' };

/** Short, and without the node: `Talos v1.13.8, wanted v1.13.9`. */
export function differenceText({ of, setting, found, wanted, hidesValues, awaits }: NodeDifference): string {
  if (setting === 'node') return wanted === undefined ? 'no longer in the stack file' : 'not built yet';
  if (of === 'vm' || of === 'disk' || of === 'site') return `${setting} changed in Proxmox`;
  if (hidesValues) return awaits === 'record' ? `${setting} is not recorded yet` : `other ${setting}`;
  const has = `${LABELS[setting] ?? setting} ${found ?? 'none'}`;
  const text = found === wanted ? `${has} is not recorded yet` : `${has}, wanted ${wanted ?? 'none'}`;
  return awaits === 'restart' ? `${text}, which waits for a restart` : text;
}

/** The edits that wait for a rollout. Nodes with the same ones share a line. */
export function editLines(edits: readonly NodeDifference[]): string[] {
  const byNode = groupedBy(edits, ({ node }) => node);
  const groups = groupedBy([...byNode], ([, own]) => own.map(differenceText).join('; '));
  return [...groups].map(([what, same]) => `${same.map(([node]) => node).join(', ')}: ${what}`);
}

/** Follows `editLines`. */
export function rollLine(edits: readonly NodeDifference[]): string {
  const removed = edits.filter((one) => one.of === 'node' && one.setting === 'node' && one.wanted === undefined);
  const removal =
    removed.length > 0 ? `, which removes ${named(removed.map(({ node }) => node))} from the cluster` : '';
  return `To update them${removal}: ${proxOps('roll')}`;
}

export function unreadText(nodes: string[]): string {
  return `${named(nodes)} could not be compared with the stack file, because Talos or Proxmox did not answer.`;
}
