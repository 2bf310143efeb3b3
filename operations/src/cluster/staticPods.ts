import type { Pod } from '../clients/kubernetesObjects.js';
import { isServing } from '../clients/podLife.js';

const MIRROR = 'kubernetes.io/config.mirror';
/** Images of a control plane's static pods. On Talos etcd is a service, not a pod. */
const COMPONENT = /\/(kube-apiserver|kube-controller-manager|kube-scheduler):(v\d+\.(\d+)[^@/:]*)/;

/** A component of the control plane, from its mirror pod. */
export interface StaticPodComponent {
  name: string;
  version: string;
  minor: number;
}

export function componentOf({ metadata, spec }: Pod): StaticPodComponent | undefined {
  const [, name, version, minor] = COMPONENT.exec(spec?.containers?.[0]?.image ?? '') ?? [];
  if (metadata.annotations?.[MIRROR] === undefined || name === undefined || version === undefined) return undefined;
  return { name, version, minor: Number(minor) };
}

/**
 * Talos connects a scheduler to any of the API servers. If that one is older, it may lack an API that the scheduler
 * lists, as 1.33 does for 1.34. The scheduler then runs, but is not Ready until the last control plane is upgraded. An
 * older one does its work meanwhile.
 * @param all at least the pods of kube-system.
 */
export function awaitsNewerApi(pod: Pod, all: readonly Pod[]): boolean {
  const own = componentOf(pod);
  if (own?.name !== 'kube-scheduler' || pod.status?.containerStatuses?.[0]?.started !== true) return false;
  const older = all
    .filter(isServing)
    .flatMap((other) => componentOf(other) ?? [])
    .filter(({ minor }) => minor < own.minor);
  return ['kube-apiserver', own.name].every((needed) => older.some(({ name }) => name === needed));
}
