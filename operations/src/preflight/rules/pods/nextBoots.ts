import { type BootsWith, nextBootFindings } from '../../../node/bootGuard.js';
import type { Finding } from '../../../runtime/findings/finding.js';
import { effectsOf, bootsAgain } from '../../../runtime/contract/nodeChange.js';
import { type NodeChange, type PreflightRequest, keepsConfiguration } from '../../request.js';
import type { ClusterSnapshot } from '../../snapshot.js';
import { planKeepsDisk } from '../storage/plannedFate.js';

/** The nodes that could not boot as they are now, also those that the run does not change. */
export function nextBoots(
  { changes, settings }: PreflightRequest,
  { kubernetes, atBoot = {} }: ClusterSnapshot,
): Finding[] {
  if ('trouble' in kubernetes) return [];
  const out = kubernetes.value.lease?.inProgress.map(({ node }) => node) ?? [];
  return Object.entries(atBoot).flatMap(([name, problems]) => {
    const first = changes.find((change) => change.name === name && change.action !== 'kubernetes');
    // A node that is already out of service must return, so only its steps stop for this.
    if (!first || out.includes(name)) return nextBootFindings(name, problems, 'none', settings);
    return effectsOf(first).vm === 'kept' || planKeepsDisk(first)
      ? nextBootFindings(name, problems, bootsWith(first), settings)
      : [];
  });
}

/** The first step of a reboot judges the new configuration. */
function bootsWith(change: NodeChange): BootsWith {
  if (effectsOf(change).vm !== 'kept') return 'data disks';
  if (change.action === 'reboot') return keepsConfiguration(change) ? 'all disks' : 'none';
  return bootsAgain(change) ? 'all disks' : 'none';
}
