import type { V1Ingress, V1LabelSelector, V1ServiceSpec, V1ServiceStatus } from '@kubernetes/client-node';
import type { Kubernetes } from './kubernetes.js';
import type { KubeObject, Pod } from './kubernetesObjects.js';
import { listIfAllowed } from './listIfAllowed.js';

export type Service = KubeObject<V1ServiceSpec, V1ServiceStatus>;
export type Ingress = KubeObject<V1Ingress['spec'], V1Ingress['status']>;
type Route = KubeObject<{ hostnames?: string[]; rules?: { backendRefs?: { namespace?: string; name: string }[] }[] }>;
/** A CiliumL2AnnouncementPolicy. */
type Announcement = KubeObject<{
  loadBalancerIPs?: boolean;
  serviceSelector?: V1LabelSelector;
  nodeSelector?: V1LabelSelector;
}>;

/** The objects that give pods a name or an address outside the cluster. */
export interface Exposed {
  services: Service[];
  ingresses: Ingress[];
  routes: Route[];
  announcements: Announcement[];
}

export async function readExposed(kubernetes: Kubernetes): Promise<Exposed> {
  const [services, ingresses, routes, announcements] = await Promise.all([
    listIfAllowed<Service>(kubernetes, '/api/v1/services'),
    listIfAllowed<Ingress>(kubernetes, '/apis/networking.k8s.io/v1/ingresses'),
    listIfAllowed<Route>(kubernetes, '/apis/gateway.networking.k8s.io/v1/httproutes'),
    listIfAllowed<Announcement>(kubernetes, '/apis/cilium.io/v2alpha1/ciliuml2announcementpolicies'),
  ]);
  return { services, ingresses, routes, announcements };
}

/** Undefined for a Service without a selector: its endpoints may be anywhere. */
export function podsBehind({ metadata: { namespace }, spec }: Service, pods: readonly Pod[]): Pod[] | undefined {
  const labels = Object.entries(spec?.selector ?? {});
  if (labels.length === 0) return undefined;
  return pods.filter(
    ({ metadata }) =>
      metadata.namespace === namespace && labels.every(([key, value]) => metadata.labels?.[key] === value),
  );
}
