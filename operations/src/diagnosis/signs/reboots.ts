import type { Event } from '../../clients/kubernetesObjects.js';
import { lastSeen } from '../../cluster/timeoutReasons.js';
import type { ClusterView } from '../../cluster/view.js';
import { readLeaseRecord, type RolloutLease } from '../../lease/leaseRecord.js';
import type { Sign } from './sign.js';

/** A single one may be a power cut, or the owner's. */
const MANY_REBOOTS = 2;
/** Kubernetes keeps an event for an hour by default. */
const LAST_MINUTES = 60;

/** A node that keeps crashing is Ready between its boots, so no check finds it. Costs one list. Never throws. */
export async function rebootSigns(view: ClusterView, leaseNamespace: string, now: number): Promise<Sign[]> {
  try {
    // A list would be retried while the API is down.
    if (await view.apiTrouble()) return [];
    const { kubernetes } = view.session;
    const [events = [], lease] = await Promise.all([
      kubernetes.list<Event>('/api/v1/events', { fieldSelector: 'reason=Rebooted' }),
      view.once(readLeaseRecord, kubernetes, leaseNamespace),
    ]);
    const reboots = events.filter(
      ({ reason, involvedObject }) => reason === 'Rebooted' && involvedObject?.kind === 'Node',
    );
    const byNode = Map.groupBy(reboots, ({ involvedObject }) => involvedObject?.name ?? '');
    return [...byNode].flatMap(([node, own]) => signOfNode(node, own, lease, now));
  } catch {
    return [];
  }
}

function signOfNode(node: string, events: Event[], lease: RolloutLease | undefined, now: number): Sign[] {
  // Any reboot before the last write of the lease may be that of a run, unless the lease has the last boot that a run has caused.
  const planned = lease?.baseline?.boots?.[node];
  const ofRun = events.find(({ message }) => planned !== undefined && message?.endsWith(planned));
  const since = Math.max(ofRun ? lastSeen(ofRun) : (lease?.renewedAt ?? 0), now - LAST_MINUTES * 60_000);
  const unplanned = events.filter((event) => lastSeen(event) > since);
  // The message has the boot id, and a kubelet may report one boot several times.
  const { size } = new Set(unplanned.map(({ message }) => message));
  if (size < MANY_REBOOTS || lease?.inProgress.some((one) => one.node === node)) return [];
  const at = Math.max(...unplanned.map(lastSeen));
  const text = `The node has rebooted ${size} times in the last ${LAST_MINUTES} minutes, although no run asked for that.`;
  const secondsAgo = Math.max(0, Math.round((now - at) / 1000));
  return [{ node, source: 'event', at: new Date(at).toISOString(), secondsAgo, text }];
}
