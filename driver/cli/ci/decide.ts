import { hasSecureBoot } from '../../../config/nodes/images';
import { planCluster, type NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { differenceBetween, type Difference } from '../../../config/releases/upgradePath';
import { schematicText } from '../../../config/nodes/variants';

/** Whether a merged change starts a rollout, and whether it needs approval. */
export interface Decision {
  roll: boolean;
  why: string;
  /** Between the old and new Talos release of the control planes. */
  difference: Difference;
  /** A change to another major release must be approved. */
  major: boolean;
}

const SEVERITY: Difference[] = ['none', 'patch', 'minor', 'older', 'major'];

/**
 * A merged change starts a rollout if it changes the Talos release, the Kubernetes version or the image schematic of a
 * control plane. Changes that only affect workers wait for the next rollout, or for a person to start one.
 */
export function decide(before: StackConfig, after: StackConfig): Decision {
  const known = new Map(planCluster(before).controlPlanes.map((node) => [node.name, node]));
  const kept = planCluster(after).controlPlanes.flatMap((node) => {
    const previous = known.get(node.name);
    return previous ? [{ node, previous }] : [];
  });
  const changed = kept.flatMap(({ node, previous }) => {
    const what = changesOf(previous, node, before, after);
    return what.length === 0
      ? []
      : [{ what: what.join(', '), difference: differenceBetween(previous.release.talos, node.release.talos) }];
  });
  const difference = SEVERITY.findLast((one) => changed.some((change) => change.difference === one)) ?? 'none';
  const why =
    changed.length === 0
      ? 'the releases and schematics of the control planes are unchanged'
      : [...new Set(changed.map(({ what }) => what))].join('; ');
  return { roll: changed.length > 0, why, difference, major: difference === 'major' };
}

function changesOf(previous: NodePlan, now: NodePlan, before: StackConfig, after: StackConfig): string[] {
  const { release: old } = previous;
  const { release: wanted } = now;
  const changes = [];
  if (old.talos !== wanted.talos) changes.push(`Talos ${old.talos} -> ${wanted.talos}`);
  if (old.kubernetes !== wanted.kubernetes) changes.push(`Kubernetes ${old.kubernetes} -> ${wanted.kubernetes}`);
  const isBuilt = now.installer === undefined;
  if (previous.installer !== now.installer) changes.push('new installer');
  else if (isBuilt && schematicText(before, previous.variant) !== schematicText(after, now.variant))
    changes.push('new schematic');
  if (hasSecureBoot(before, previous.variant) !== hasSecureBoot(after, now.variant))
    changes.push('Secure Boot changed');
  return changes;
}
