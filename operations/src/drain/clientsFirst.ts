import type { Kubernetes } from '../clients/kubernetes.js';
import { fullName, type Claim, type Node, type Pod, type Volume } from '../clients/kubernetesObjects.js';
import { readExposed } from '../clients/services.js';
import { servedMounts, serverAddresses, type ServedMount } from '../preflight/volumeServers.js';
import { podId } from '../workloads/replicas.js';

/** The volumes that these pods serve to each other. */
export async function mountsAmong(kubernetes: Kubernetes, pods: Pod[], claims: Claim[]): Promise<ServedMount[]> {
  const volumes = (await kubernetes.list<Volume>('/api/v1/persistentvolumes')) ?? [];
  if (pods.every((pod) => serverAddresses(pod, { claims, volumes }).length === 0)) return [];
  const [nodes = [], exposed] = await Promise.all([kubernetes.list<Node>('/api/v1/nodes'), readExposed(kubernetes)]);
  return servedMounts({ nodes, pods, claims, volumes, exposed });
}

/**
 * The ids of the servers that must stay for now, each with the reason. A client can write its last data and unmount only
 * while its server runs, and its pod is gone only after that.
 */
export function heldServers(mounts: ServedMount[], left: Pod[]): [id: string, reason: string][] {
  const ids = new Set(left.map(podId));
  const open = mounts.filter(({ client }) => ids.has(podId(client)));
  return open.flatMap(({ client, servers }) =>
    servers
      // Pods that serve each other would wait for ever.
      .filter((server) => !needs(server, client, open))
      .map((server): [string, string] => [podId(server), `serves a volume of ${fullName(client)}, which leaves first`]),
  );
}

function needs(pod: Pod, other: Pod, mounts: ServedMount[]): boolean {
  const needed = new Set([pod]);
  for (const one of needed)
    for (const server of mounts.flatMap(({ client, servers }) => (client === one ? servers : []))) needed.add(server);
  return needed.has(other);
}
