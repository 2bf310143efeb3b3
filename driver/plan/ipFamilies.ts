import { documentsOf, firstFamily, otherFamilyText } from '@prox-ops/operations/methods/settings/differences';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/finding';
import { patchLayers } from '../../config/machinePatches';
import { planCluster } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import type { StackState } from '../engine/state';
import { appliedConfiguration } from './machines/compare';

const { blocker } = findingsAbout('node');

/**
 * Blocks another order of IPv4 and IPv6 than the cluster was built with. If the control planes differ among themselves,
 * either order passes, so that they can be repaired.
 */
export function ipFamilyFindings(
  config: StackConfig,
  state: Pick<StackState, 'ofNode' | 'joinedNodes' | 'isBootstrapped'>,
): Finding[] {
  if (!state.isBootstrapped()) return [];
  const wanted = firstFamily(patchLayers(config, planCluster(config).first, ''));
  const running = state
    .joinedNodes()
    .filter(({ role }) => role === 'controlplane')
    .flatMap(({ name }) => appliedConfiguration(state, name) ?? [])
    .map((configuration) => firstFamily(documentsOf(configuration)));
  if (running.length === 0 || running.includes(wanted)) return [];
  const { why, remedy } = otherFamilyText(wanted);
  const mismatch = { expected: `IPv${running[0]} first`, found: `IPv${wanted} first`, message: `${why}.` };
  return [blocker({ object: 'cluster.ipv6.first', ...mismatch, remedy })];
}
