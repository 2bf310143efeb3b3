import type { NodeDifference } from '@prox-ops/operations/runtime/findings/difference';
import { machineDigest } from '../../../../config/automation/wantedMachine';
import { hasSecureBoot } from '../../../../config/nodes/images';
import { planCluster, type NodePlan } from '../../../../config/plan';
import type { StackConfig } from '../../../../config/schema';
import { differenceBetween, type VersionStep } from '../../../../config/releases/upgradePath';
import { schematicText } from '../../../../config/nodes/variants';
import { startsWithoutWindow } from '../waiting';

/** Whether a merged change starts a rollout, and whether it needs approval. */
export interface RolloutDecision {
  roll: boolean;
  why: string;
  /** Between the old and new Talos release of the control planes. */
  difference: VersionStep;
  /** A change to another major release must be approved. */
  major: boolean;
}

/** How the merged stack file differs from the one before. `text` is for the comment on the pull request. */
type NodeChange = NodeDifference & { text: string };

/** From the least to the most serious. */
const SEVERITY: VersionStep[] = ['none', 'patch', 'minor', 'older', 'major'];

/**
 * What the workflow of `ci init` will do with a merge, from the two stack files alone.
 * @param hasOtherSecrets an encrypted patch has changed. Neither configuration shows that.
 */
export function decideOnMerge(before: StackConfig, after: StackConfig, hasOtherSecrets = false): RolloutDecision {
  const [old, wanted] = [planCluster(before).nodes, planCluster(after).nodes];
  const oldByName = new Map(old.map((node) => [node.name, node]));
  const changes = [
    ...wanted.flatMap((node) => changesOfNode([before, oldByName.get(node.name)], [after, node])),
    ...old.filter(({ name }) => !(name in after.nodes)).map(({ name }) => nodeChange(name, 'node', `${name} removed`)),
    ...(hasOtherSecrets ? [nodeChange('', 'configuration', 'another encrypted patch')] : []),
  ];
  // With maintenance windows, every change starts automatically. Without them, only some kinds do.
  const hasWindows = after.rollout.windows.length > 0;
  const automatic = changes.filter((one) => hasWindows || startsWithoutWindow(one, after.nodes[one.node]?.role));
  const controlPlaneSteps = wanted.flatMap(({ name, role, release }) => {
    const from = oldByName.get(name)?.release.talos;
    return role === 'controlplane' && from !== undefined ? [differenceBetween(from, release.talos)] : [];
  });
  const difference = SEVERITY.findLast((one) => controlPlaneSteps.includes(one)) ?? 'none';
  const size = { difference, major: difference === 'major' };
  if (automatic.length > 0) return { roll: true, why: describeChanges(automatic), ...size };
  if (changes.length === 0) return { roll: false, why: 'no node changes', ...size };
  const why = `without maintenance windows, this waits for a person: ${describeChanges(changes)}`;
  return { roll: false, why, ...size };
}

function describeChanges(changes: NodeChange[]): string {
  return [...new Set(changes.map(({ text }) => text))].join('; ');
}

function nodeChange(node: string, of: NodeChange['of'], text: string, found?: string, wanted?: string): NodeChange {
  return { node, of, setting: of, text, found, wanted };
}

function changesOfNode(
  [before, old]: [StackConfig, NodePlan | undefined],
  [after, now]: [StackConfig, NodePlan],
): NodeChange[] {
  const { name } = now;
  if (!old) return [nodeChange(name, 'node', `${name} added`)];
  if (machineDigest(before, old) === machineDigest(after, now)) return [];
  const versionChange = (label: string, key: 'talos' | 'kubernetes'): NodeChange[] => {
    const [from, to] = [old.release[key], now.release[key]];
    return from === to ? [] : [nodeChange(name, 'release', `${label} ${from} -> ${to}`, from, to)];
  };
  const changes = [...versionChange('Talos', 'talos'), ...versionChange('Kubernetes', 'kubernetes')];
  if (old.installer !== now.installer)
    changes.push(nodeChange(name, 'image', 'new installer', old.installer, now.installer));
  else if (now.installer === undefined && schematicText(before, old.variant) !== schematicText(after, now.variant))
    changes.push(nodeChange(name, 'image', 'new schematic'));
  if (hasSecureBoot(before, old.variant) !== hasSecureBoot(after, now.variant))
    changes.push(nodeChange(name, 'hardware', 'Secure Boot changed'));
  return changes.length > 0 ? changes : [nodeChange(name, 'configuration', 'other settings or hardware')];
}
