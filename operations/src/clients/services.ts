import type { V1Ingress, V1LabelSelector, V1ServiceSpec, V1ServiceStatus } from '@kubernetes/client-node';
import type { Kubernetes } from './kubernetes.js';
import type { KubeObject, Pod } from './kubernetesObjects.js';

export type Service = KubeObject<V1ServiceSpec, V1ServiceStatus>;
export type Ingress = KubeObject<V1Ingress['spec'], V1Ingress['status']>;
type Route = KubeObject<{ hostnames?: string[]; rules?: { backendRefs?: { namespace?: string; name: string }[] }[] }>;
/** A CiliumL2AnnouncementPolicy. */
type Announcement = KubeObject<{
  loadBalancerIPs?: boolean;
  externalIPs?: boolean;
  serviceSelector?: V1LabelSelector;
  nodeSelector?: V1LabelSelector;
}>;
/** An L2Advertisement or a BGPAdvertisement of MetalLB. */
type Advertisement = KubeObject<{
  ipAddressPools?: string[];
  ipAddressPoolSelectors?: V1LabelSelector[];
  serviceSelectors?: V1LabelSelector[];
  nodeSelectors?: V1LabelSelector[];
}>;

/** The objects that give pods a name or an address outside the cluster. */
export interface ExposingObjects {
  services: Service[];
  ingresses: Ingress[];
  routes: Route[];
  announcements: Announcement[];
  metalLb: { pools: KubeObject[]; advertisements: Advertisement[] };
}

export async function readExposed(kubernetes: Kubernetes): Promise<ExposingObjects> {
  const [services = [], ingresses = [], routes = [], announcements = [], pools = [], l2 = [], bgp = []] =
    await Promise.all([
      kubernetes.list<Service>('/api/v1/services'),
      kubernetes.list<Ingress>('/apis/networking.k8s.io/v1/ingresses'),
      kubernetes.list<Route>('/apis/gateway.networking.k8s.io/v1/httproutes'),
      kubernetes.list<Announcement>('/apis/cilium.io/v2alpha1/ciliuml2announcementpolicies'),
      kubernetes.list<KubeObject>('/apis/metallb.io/v1beta1/ipaddresspools'),
      kubernetes.list<Advertisement>('/apis/metallb.io/v1beta1/l2advertisements'),
      kubernetes.list<Advertisement>('/apis/metallb.io/v1beta1/bgpadvertisements'),
    ]);
  return { services, ingresses, routes, announcements, metalLb: { pools, advertisements: [...l2, ...bgp] } };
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
