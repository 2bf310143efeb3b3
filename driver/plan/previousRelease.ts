import { listed } from '@prox-ops/operations/runtime/errors';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import type { StackConfig } from '../../config/schema';
import type { PlannedNode } from './plan';

/**
 * A replaced node is rolled back from the templates of a release slot. Warns of each running release that no slot has,
 * as after two releases were set without a rollout in between.
 */
export function previousReleaseFindings(
  { releases }: Pick<StackConfig, 'releases'>,
  nodes: Pick<PlannedNode, 'name' | 'action' | 'from'>[],
): Finding[] {
  const inSlots = [releases.a?.talos, releases.b?.talos];
  const replaced = nodes.filter(({ action }) => action === 'replace');
  const lost = new Set(replaced.flatMap(({ from }) => (from === undefined || inSlots.includes(from) ? [] : [from])));
  const namesWith = (talos: string): string[] => replaced.filter(({ from }) => from === talos).map(({ name }) => name);
  return [...lost].map((talos) => ({
    severity: 'warning',
    topic: 'version',
    object: `Talos ${talos}`,
    expected: 'it in a release slot, as the way back',
    found: `it in none, so these nodes cannot be rolled back: ${listed(namesWith(talos))}`,
    remedy: `write ${talos} and its Kubernetes version into releases.${releases.active === 'a' ? 'b' : 'a'}`,
  }));
}
