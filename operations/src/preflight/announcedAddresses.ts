import { fullName, type Pod } from '../clients/kubernetesObjects.js';
import { isServing } from '../clients/podLife.js';
import { podsBehind } from '../clients/services.js';
import { findingsAbout, type Finding, type Found } from '../runtime/finding.js';
import type { Drain } from './pods.js';
import { selects } from '../scheduler/selectors.js';
import type { KubernetesState } from './snapshot.js';

const { warning } = findingsAbout('scheduling');

/** From this release on, only a node with a pod of the Service announces its address. */
const FOLLOWS_PODS = '1.20.2';

/** Addresses that Cilium may announce from a node that drops their traffic, because it has no pod of the Service. */
export function announcedAddressFindings(drains: Drain[], { exposed, nodes, pods }: KubernetesState): Finding[] {
  if (!exposed?.announcements.length || followsPods(pods)) return [];
  return exposed.services.flatMap((service): Found => {
    const { metadata, spec, status } = service;
    const address = status?.loadBalancer?.ingress?.[0]?.ip;
    const isCiliums = spec?.loadBalancerClass === undefined || spec.loadBalancerClass === 'io.cilium/l2-announcer';
    if (spec?.externalTrafficPolicy !== 'Local' || address === undefined || !isCiliums) return [];
    const labels = {
      ...metadata.labels,
      'io.kubernetes.service.namespace': metadata.namespace ?? '',
      'io.kubernetes.service.name': metadata.name,
    };
    const policies = exposed.announcements.filter(
      (policy) => policy.spec?.loadBalancerIPs === true && selects(policy.spec.serviceSelector ?? {}, labels),
    );
    const announcers = nodes
      .filter((node) => policies.some((policy) => selects(policy.spec?.nodeSelector ?? {}, node.metadata.labels)))
      .map((node) => node.metadata.name);
    const serving = (podsBehind(service, pods) ?? []).filter(isServing);
    const serves = (node: string): boolean => serving.some((pod) => pod.spec?.nodeName === node);
    const isAtRisk = ({ node, evict }: Drain): boolean =>
      announcers.includes(node) &&
      serves(node) &&
      (!announcers.every(serves) || serving.some((pod) => evict.includes(pod)));
    if (!drains.some(isAtRisk)) return [];
    return warning({
      object: `Service ${fullName(service)}`,
      expected: 'a pod on every node that may announce its address',
      found: `${address} may stop answering after a drain: it has externalTrafficPolicy: Local, and Cilium may announce it from a node without its pod`,
      message: `The Service ${fullName(service)} may stop answering at ${address} after a drain. It has externalTrafficPolicy: Local, and Cilium may announce the address from a node without its pod.`,
      remedy: `set externalTrafficPolicy: Cluster, or update Cilium to ${FOLLOWS_PODS} or later`,
    });
  });
}

function followsPods(pods: Pod[]): boolean {
  const agent = pods.find(({ metadata }) => metadata.labels?.['k8s-app'] === 'cilium');
  const version = /:v(\d+\.\d+\.\d+)/.exec(agent?.spec?.containers?.[0]?.image ?? '')?.[1];
  return version !== undefined && version.localeCompare(FOLLOWS_PODS, 'en', { numeric: true }) >= 0;
}
