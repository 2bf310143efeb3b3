import type { Kubernetes } from '../clients/kubernetes.js';
import { namespacedName, type KubeObject, type Pod } from '../clients/kubernetesObjects.js';
import { orUndefined } from '../runtime/errors.js';

/** A NetworkAttachmentDefinition of Multus. */
export type NetworkAttachment = KubeObject<{ config?: string }>;
type Named = { name?: string; namespace?: string };

const REQUESTED = 'k8s.v1.cni.cncf.io/networks';
const ATTACHED = 'k8s.v1.cni.cncf.io/network-status';

/** The links of a node that each attachment needs, by its NAMESPACE/NAME. */
export async function readMasters(kubernetes: Kubernetes): Promise<Map<string, string[]>> {
  const all =
    (await kubernetes.list<NetworkAttachment>('/apis/k8s.cni.cncf.io/v1/network-attachment-definitions')) ?? [];
  return new Map(all.map((attachment) => [namespacedName(attachment), mastersOf(attachment)]));
}

/** Master links of one plugin or a list of plugins; none if the configuration is on the node's disk. */
export function mastersOf({ spec }: NetworkAttachment): string[] {
  type Plugin = { master?: string };
  const masters = orUndefined(() => {
    const { master, plugins = [] } = JSON.parse(spec?.config ?? '{}') as Plugin & { plugins?: Plugin[] };
    return [master, ...plugins.map((plugin) => plugin.master)].flatMap((link) => link || []);
  });
  return masters ?? [];
}

/** The attachments that a pod asks for, as NAMESPACE/NAME. The annotation is JSON, or a list of NAME@INTERFACE. */
export function requestedNetworks({ metadata: { namespace = 'default', annotations = {} } }: Pod): string[] {
  const text = annotations[REQUESTED] ?? '';
  const names = text.trim().startsWith('[')
    ? namesIn(text)
    : text.split(',').map((item) => item.replace(/@.*/, '').trim());
  return names.filter(Boolean).map((name) => (name.includes('/') ? name : `${namespace}/${name}`));
}

/** Those that it has not got. A pod that starts before Multus is Ready without them. */
export function lackedNetworks(pod: Pod): string[] {
  const attached = namesIn(pod.metadata.annotations?.[ATTACHED] ?? '[]');
  return requestedNetworks(pod).filter((name) => !attached.includes(name));
}

function namesIn(json: string): string[] {
  const full = ({ name = '', namespace }: Named): string => (namespace ? `${namespace}/${name}` : name);
  return orUndefined(() => (JSON.parse(json) as Named[]).map(full)) ?? [];
}
