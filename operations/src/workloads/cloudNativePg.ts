import type { KubeObject, Pod } from '../clients/kubernetesObjects.js';
import { podsBehind, type Service } from '../clients/services.js';
import { ownerOf } from './objects.js';

/** A PostgreSQL cluster of CloudNativePG. It owns its pods directly. */
export type Database = KubeObject<{ instances?: number }, { readyInstances?: number; instanceNames?: string[] }>;

function isInstance(pod: Pod): boolean {
  return ownerOf(pod)?.kind === 'Cluster' && pod.metadata.labels?.['cnpg.io/cluster'] !== undefined;
}

/** The operator gives this role to another instance when the node is cordoned. */
export function isPrimary(pod: Pod): boolean {
  const { labels = {} } = pod.metadata;
  return isInstance(pod) && (labels['cnpg.io/instanceRole'] ?? labels['role']) === 'primary';
}

/** The pods that a switchover needs: the operator, and the plugins that it asks before each change. */
export function switchoverHelpers(pods: readonly Pod[], services: readonly Service[]): Pod[] {
  const plugins = services.filter(({ metadata }) => metadata.labels?.['cnpg.io/pluginName'] !== undefined);
  return [
    ...pods.filter(({ metadata }) => metadata.labels?.['app.kubernetes.io/name'] === 'cloudnative-pg'),
    ...plugins.flatMap((service) => podsBehind(service, pods) ?? []),
  ].filter((pod) => !isInstance(pod));
}

export function wantedInstances({ metadata, spec }: Database): number {
  return metadata.annotations?.['cnpg.io/hibernation'] === 'on' ? 0 : (spec?.instances ?? 1);
}
