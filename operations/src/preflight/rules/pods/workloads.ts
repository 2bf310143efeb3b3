import type { Finding } from '../../../runtime/findings/finding.js';
import { valueOf } from '../../../runtime/read.js';
import { concerns } from '../../../runtime/findings/subject.js';
import { effectsOf } from '../../../runtime/contract/nodeChange.js';
import type { ClusterFacts } from '../../clusterFacts.js';
import { announcedAddressFindings } from './announcedAddresses.js';
import { bootFindings, bootNeedsOf } from './bootNeeds.js';
import { budgetFindings } from './budgets.js';
import { drainWaitFindings } from './drainWaits.js';
import { crowdingFindings, movingPods, podFindings } from './pods.js';
import { podWarnings } from './podWarnings.js';
import type { KubernetesState } from '../../snapshot.js';
import { volumeServerFindings } from './volumeServers.js';

/** What these drains would wait for in vain, except budgets. */
export function waitFindings(state: KubernetesState, { snapshot, rollout, drains }: ClusterFacts): Finding[] {
  const guests = valueOf(snapshot.proxmox)?.guests ?? [];
  return drains.flatMap(({ change: { vmId, metal }, ...drain }) => {
    const vmRuns = guests.some(({ vmid, running }) => vmid === vmId && running);
    return drainWaitFindings(drain, state, rollout.settings, { now: snapshot.at, vmRuns, metal });
  });
}

/** The servers that these nodes need to boot, and that are down without them. */
export function bootServerFindings(state: KubernetesState, { rollout, drains }: ClusterFacts): Finding[] {
  const { settings, host } = rollout;
  return drains.flatMap(({ change, node }) => {
    const hasImages = effectsOf(change).vm === 'kept' && change.from === (change.release?.talos ?? change.from);
    const away = drains.filter((other) => host !== undefined || other.change === change);
    return bootFindings(node, bootNeedsOf(node, settings, hasImages), away, state);
  });
}

/** A budget that allows the drain of each node of a host may not allow all of them. */
export function hostEvictionFindings(state: KubernetesState, { snapshot, rollout, drains }: ClusterFacts): Finding[] {
  const { settings, host = '' } = rollout;
  const each = drains.flatMap((drain) => podFindings(drain, state, rollout, snapshot.at));
  const all = { evict: drains.flatMap(({ evict }) => evict), unplaceable: drains.flatMap((one) => one.unplaceable) };
  return [
    ...budgetFindings({ ...all, node: host, repaired: undefined }, state, settings, snapshot.at),
    ...drains.slice(0, 1).flatMap(({ emptied }) => crowdingFindings(host, drains.flatMap(movingPods), emptied)),
  ].filter((found) => !each.some((one) => concerns(one, found) && one.severity === found.severity));
}

/** What is down while these nodes are away. */
export function downtimeWarnings(state: KubernetesState, { drains }: ClusterFacts): Finding[] {
  const removed = drains.flatMap(({ node, change }) => (change.action === 'remove' ? node : []));
  return [
    ...podWarnings(drains, removed),
    ...announcedAddressFindings(drains, state),
    ...volumeServerFindings(drains, state),
  ];
}
