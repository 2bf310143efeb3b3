import type { Finding } from '../../../runtime/findings/finding.js';
import { valueOf } from '../../../runtime/read.js';
import { concerns } from '../../../runtime/findings/subject.js';
import { effectsOf } from '../../../runtime/contract/nodeChange.js';
import { announcedAddressFindings } from './announcedAddresses.js';
import { bootFindings, bootNeedsOf } from './bootNeeds.js';
import { budgetFindings } from './budgets.js';
import { drainWaitFindings } from './drainWaits.js';
import { crowdingFindings, type Drain, movingPods, podFindings } from './pods.js';
import { podWarnings } from './podWarnings.js';
import type { NodeChange, PreflightRequest } from '../../request.js';
import { returnFindings } from './returnWaits.js';
import type { KubernetesState, ClusterSnapshot } from '../../snapshot.js';
import { volumeServerFindings } from './volumeServers.js';

interface Drains {
  snapshot: ClusterSnapshot;
  rollout: PreflightRequest;
  drains: (Drain & { change: NodeChange })[];
}

/** What would keep these drains from ending, and what is down or lost while their nodes are away. */
export function workloadFindings(state: KubernetesState, { snapshot, rollout, drains }: Drains): Finding[] {
  const { settings, host } = rollout;
  const now = snapshot.at;
  const guests = valueOf(snapshot.proxmox)?.guests ?? [];
  const each = [
    ...drains.flatMap((drain) => podFindings(drain, state, rollout, now)),
    ...drains.flatMap(({ change: { vmId, metal }, ...drain }) => {
      const vmRuns = guests.some(({ vmid, running }) => vmid === vmId && running);
      return drainWaitFindings(drain, state, settings, { now, vmRuns, metal });
    }),
    ...drains.flatMap((drain) => returnFindings(drain, state, rollout, now)),
    ...drains.flatMap(({ change, node }) => {
      const hasImages = effectsOf(change).vm === 'kept' && change.from === (change.release?.talos ?? change.from);
      const away = drains.filter((other) => host !== undefined || other.change === change);
      return bootFindings(node, bootNeedsOf(node, settings, hasImages), away, state);
    }),
  ];
  const all = { evict: drains.flatMap(({ evict }) => evict), unplaceable: drains.flatMap((one) => one.unplaceable) };
  // A budget that allows the drain of each node of a host may not allow all of them.
  const ofHost =
    host === undefined
      ? []
      : [
          ...budgetFindings({ ...all, node: host, repaired: undefined }, state, settings, now),
          ...drains.slice(0, 1).flatMap(({ emptied }) => crowdingFindings(host, drains.flatMap(movingPods), emptied)),
        ];
  return [
    ...each,
    ...ofHost.filter((found) => !each.some((one) => concerns(one, found) && one.severity === found.severity)),
    ...podWarnings(
      drains,
      drains.flatMap(({ node, change }) => (change.action === 'remove' ? node : [])),
    ),
    ...announcedAddressFindings(drains, state),
    ...volumeServerFindings(drains, state),
  ];
}
