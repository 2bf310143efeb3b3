import { nextBootFindings, type BootsWith } from '@prox-ops/operations/node/bootGuard';
import type { Settings } from '@prox-ops/operations/runtime/contract';
import type { Finding } from '@prox-ops/operations/runtime/finding';
import type { PlannedNode } from './rollPlan';
import type { RolloutContext } from './rolloutContext';
import { keepsVm } from '../../config/planner/change';

/** The nodes that could not boot as they are now, also those that the plan does not change. */
export function nextBoots(planned: PlannedNode[], snapshot: RolloutContext['snapshot'], settings: Settings): Finding[] {
  if ('unbuilt' in snapshot || 'trouble' in snapshot.kubernetes) return [];
  const out = snapshot.kubernetes.value.lease?.inProgress.map(({ node }) => node) ?? [];
  return Object.entries(snapshot.atBoot ?? {}).flatMap(([name, atBoot]) => {
    const first = planned.find((node) => node.name === name && node.action !== 'kubernetes');
    // A node that is already out of service must return, so only its steps stop for this.
    if (!first || out.includes(name)) return nextBootFindings(name, atBoot, 'none', settings);
    return keepsVm(first) || first.keepsDataDisk ? nextBootFindings(name, atBoot, bootsWith(first), settings) : [];
  });
}

/** The first step of a reboot judges the new configuration. */
function bootsWith(node: PlannedNode): BootsWith {
  if (!keepsVm(node)) return 'data disks';
  if (node.action === 'reboot') return node.differences.some(({ kind }) => kind === 'setting') ? 'none' : 'all disks';
  return node.action === 'upgrade' || node.action === 'restart' ? 'all disks' : 'none';
}
