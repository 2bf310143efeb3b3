import { machineDigest } from '../../../config/automation/wantedMachine';
import { hasSecureBoot } from '../../../config/nodes/images';
import { planCluster, type NodePlan } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { differenceBetween, type VersionStep } from '../../../config/releases/upgradePath';
import { schematicText } from '../../../config/nodes/variants';
import type { Drift } from '../../plan/drift/drift';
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

const SEVERITY: VersionStep[] = ['none', 'patch', 'minor', 'older', 'major'];

/**
 * What the workflow of `ci init` will do with a merge, from the two stack files alone.
 * @param hasOtherSecrets an encrypted patch has changed. Neither configuration shows that.
 */
export function decide(before: StackConfig, after: StackConfig, hasOtherSecrets = false): RolloutDecision {
  const [old, wanted] = [planCluster(before).nodes, planCluster(after).nodes];
  const known = new Map(old.map((node) => [node.name, node]));
  const changes = [
    ...wanted.flatMap((node) => changesOf([before, known.get(node.name)], [after, node])),
    ...old.filter(({ name }) => !(name in after.nodes)).map(({ name }) => change(name, 'node', `${name} removed`)),
    ...(hasOtherSecrets ? [change('', 'configuration', 'another encrypted patch')] : []),
  ];
  const hasWindows = after.rollout.windows.length > 0;
  const due = changes.filter((one) => hasWindows || startsWithoutWindow(one, after.nodes[one.node]?.role));
  const steps = wanted.flatMap(({ name, role, release }) => {
    const from = known.get(name)?.release.talos;
    return role === 'controlplane' && from !== undefined ? [differenceBetween(from, release.talos)] : [];
  });
  const difference = SEVERITY.findLast((one) => steps.includes(one)) ?? 'none';
  const waits = `without maintenance windows, this waits for a person: ${textOf(changes)}`;
  const why = due.length > 0 ? textOf(due) : changes.length > 0 ? waits : 'no node changes';
  return { roll: due.length > 0, why, difference, major: difference === 'major' };
}

function textOf(changes: Drift[]): string {
  return [...new Set(changes.map(({ text }) => text))].join('; ');
}

function change(node: string, of: Drift['of'], text: string, found?: string, wanted?: string): Drift {
  return { node, of, setting: of, text, found, wanted };
}

function changesOf([before, old]: [StackConfig, NodePlan | undefined], [after, now]: [StackConfig, NodePlan]): Drift[] {
  const { name } = now;
  if (!old) return [change(name, 'node', `${name} added`)];
  if (machineDigest(before, old) === machineDigest(after, now)) return [];
  const version = (label: string, key: 'talos' | 'kubernetes'): Drift[] => {
    const [from, to] = [old.release[key], now.release[key]];
    return from === to ? [] : [change(name, 'release', `${label} ${from} -> ${to}`, from, to)];
  };
  const named = [...version('Talos', 'talos'), ...version('Kubernetes', 'kubernetes')];
  if (old.installer !== now.installer) named.push(change(name, 'image', 'new installer', old.installer, now.installer));
  else if (now.installer === undefined && schematicText(before, old.variant) !== schematicText(after, now.variant))
    named.push(change(name, 'image', 'new schematic'));
  if (hasSecureBoot(before, old.variant) !== hasSecureBoot(after, now.variant))
    named.push(change(name, 'hardware', 'Secure Boot changed'));
  return named.length > 0 ? named : [change(name, 'configuration', 'other settings or hardware')];
}
