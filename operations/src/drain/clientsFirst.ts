import type { Kubernetes } from '../clients/kubernetes.js';
import { namespacedName, type VolumeClaim, type Node, type Pod, type Volume } from '../clients/kubernetesObjects.js';
import { readExposed } from '../clients/services.js';
import { servedMounts, serverAddresses, type ServedMount } from '../preflight/rules/pods/volumeServers.js';
import { isStorageServer } from '../storage/parts.js';
import { isDemoted, isPrimary, switchoverHelpers } from '../workloads/cloudNativePg.js';
import { podId } from '../workloads/replicas.js';

/** Pods that `client` needs until it is gone. `service` says what they do for it. */
export type NeededServer = ServedMount & { service: string };

/** What these pods need of each other. */
export async function needsAmong(kubernetes: Kubernetes, pods: Pod[], claims: VolumeClaim[]): Promise<NeededServer[]> {
  const volumes = (await kubernetes.list<Volume>('/api/v1/persistentvolumes')) ?? [];
  const handsOver = (pod: Pod): boolean => isPrimary(pod) || isDemoted(pod);
  const mayMatter = (pod: Pod): boolean =>
    handsOver(pod) || isStorageServer(pod) || serverAddresses(pod, { claims, volumes }).length > 0;
  if (!pods.some(mayMatter)) return [];
  const [nodes = [], exposed] = await Promise.all([kubernetes.list<Node>('/api/v1/nodes'), readExposed(kubernetes)]);
  const servers = switchoverHelpers(pods, exposed.services);
  return [
    ...servedMounts({ nodes, pods, claims, volumes, exposed }).map((one) => ({ ...one, service: 'serves a volume' })),
    ...pods.filter(handsOver).map((client) => ({ client, servers, service: 'is needed for the switchover' })),
  ];
}

/**
 * The ids of the servers that must stay for now, each with the reason. A client can write its last data and unmount only
 * while its server runs, and its pod is gone only after that.
 */
export function heldServers(all: NeededServer[], left: Pod[]): [id: string, reason: string][] {
  const ids = new Set(left.map(podId));
  const open = all.filter(({ client }) => ids.has(podId(client)));
  return open.flatMap(({ client, servers, service }) =>
    servers
      // Pods that serve each other would wait for ever.
      .filter((server) => !needs(server, client, open))
      .map((server): [string, string] => [
        podId(server),
        `${service} of ${namespacedName(client)}, which leaves first`,
      ]),
  );
}

function needs(pod: Pod, other: Pod, mounts: ServedMount[]): boolean {
  const needed = new Set([pod]);
  for (const one of needed)
    for (const server of mounts.flatMap(({ client, servers }) => (client === one ? servers : []))) needed.add(server);
  return needed.has(other);
}
