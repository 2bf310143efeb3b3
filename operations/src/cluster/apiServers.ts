import type { ApiServers } from '../clients/apiServers.js';
import { symptom } from './check.js';
import type { Finding } from '../runtime/findings/finding.js';
import type { EtcdView } from './etcdView.js';
import { ended } from '../runtime/words.js';

/**
 * The running etcd members whose API server is not ready. Only `/readyz` at a node's own address shows that: before Talos
 * 1.14 the pod has no probe, so it is Ready between two crashes. Such a problem is never excused.
 * @param except the address of the node that leaves. Its replacement may be the cure.
 */
export async function apiServerProblems(servers: ApiServers, view: EtcdView, except?: string): Promise<Finding[]> {
  const asked = view.members.map(async ({ id, hostname: node }): Promise<Finding[]> => {
    const address = view.live.get(id)?.address;
    const why = address === undefined || address === except ? undefined : await servers.notReady(address);
    if (why === undefined) return [];
    const key = `API server of ${node}`;
    return [symptom(`${key}: ${why}`, { message: `The ${key} is not ready: ${ended(why)}`, object: key, node })];
  });
  return (await Promise.all(asked)).flat();
}

/** Our own client falls back to the nodes' addresses. All other clients need the VIP. */
export async function vipProblems(servers: ApiServers): Promise<Finding[]> {
  const why = await servers.notReady();
  return why === undefined
    ? []
    : [symptom(`API server at the VIP: ${why}`, `The Kubernetes API is not ready at the VIP: ${ended(why)}`)];
}
