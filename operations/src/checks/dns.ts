import type { ObjectWithConditions, EndpointSlice } from '../clients/kubernetesObjects.js';
import { skipped, verdict, type Check, symptom } from '../cluster/check.js';
import { counted } from '../runtime/words.js';

const NAMESPACE = 'kube-system';
/** CoreDNS uses the label and the service name of kube-dns. */
const SELECTOR = 'k8s-app=kube-dns';

export const dnsCheck: Check = {
  id: 'dns',
  describe: 'CoreDNS is available and its service has endpoints',
  how: 'Kubernetes: Deployment and EndpointSlices of kube-dns in kube-system',
  excusable: true,
  run: async ({ session }) => {
    const query = { labelSelector: SELECTOR };
    const [deployments, slices] = await Promise.all([
      session.kubernetes.list<ObjectWithConditions>(`/apis/apps/v1/namespaces/${NAMESPACE}/deployments`, query),
      session.kubernetes.list<EndpointSlice>(`/apis/discovery.k8s.io/v1/namespaces/${NAMESPACE}/endpointslices`, {
        labelSelector: 'kubernetes.io/service-name=kube-dns',
      }),
    ]);
    if (!deployments || deployments.length === 0) return skipped(`no Deployment with ${SELECTOR}`);
    const problems = deployments.flatMap(({ metadata, spec, status }) => {
      const available = status?.availableReplicas ?? 0;
      const wanted = spec?.replicas ?? 1;
      const text = `${metadata.name}: ${available} of ${wanted} replicas available`;
      const message = `The DNS server ${metadata.name} has only ${available} of ${counted(wanted, 'replica')} available.`;
      return available < wanted ? [symptom(text, { message, object: metadata.name })] : [];
    });
    const endpoints = (slices ?? [])
      .flatMap((slice) => slice.endpoints ?? [])
      .filter(({ conditions }) => conditions?.ready !== false);
    if (endpoints.length === 0)
      problems.push(
        symptom('the service kube-dns has no endpoint', {
          message: 'Pods cannot resolve names, because the Service kube-dns has no endpoint.',
          object: 'endpoints',
        }),
      );
    return verdict(problems, 'CoreDNS available', counted(endpoints.length, 'endpoint'));
  },
};
