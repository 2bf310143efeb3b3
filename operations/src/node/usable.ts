import { symptom } from '../cluster/check.js';
import type { Finding } from '../runtime/findings/finding.js';
import type { Kubernetes } from '../clients/kubernetes.js';
import { holds, type Condition, type KubeObject, type Node, type Pod } from '../clients/kubernetesObjects.js';
import { nodePath } from './cordon.js';
import { subjectOn } from '../workloads/accepted.js';
import type { ServedByNode, UsableMachine } from '../workloads/served.js';
import { pluginStarts } from './networkPlugins.js';

type CertificateRequest = KubeObject<{ username?: string }, { certificate?: string; conditions?: Condition[] }>;

/** What the next machine of the node is compared with. */
export async function describeUsable(kubernetes: Kubernetes, node: Node, pods: Pod[]): Promise<UsableMachine> {
  const { name, uid = '' } = node.metadata;
  return {
    uid,
    boot: node.status?.nodeInfo?.bootID ?? '',
    plugins: pluginStarts(name, pods),
    lacksCertificate: (await openRequest(kubernetes, name)) !== undefined,
  };
}

/** Why a node that has booted is of less use than before, although it is Ready. */
export async function whyUnusable(kubernetes: Kubernetes, { node: name, machine }: ServedByNode): Promise<Finding[]> {
  const node = machine && (await kubernetes.get<Node>(nodePath(name)));
  if (machine && !node)
    return [symptom(`Kubernetes no longer lists ${name}. Its kubelet registers it when it restarts`, { object: name })];
  if (!machine || !node || node.status?.nodeInfo?.bootID === machine.boot) return [];
  const request = machine.lacksCertificate ? undefined : await openRequest(kubernetes, name);
  if (!request) return [];
  // Without `node`, because the machine of a rollback would need a certificate, too.
  const subject = subjectOn(name, 'serving-certificate');
  const text = `logs, exec and metrics fail on ${name}, because its kubelet has no serving certificate: ${stateOf(request)}`;
  return [symptom(text, { object: subject, acceptedAs: subject })];
}

/** The kubelet's newest request for a serving certificate, unless it is issued. By default a kubelet signs its own. */
async function openRequest(kubernetes: Kubernetes, node: string): Promise<CertificateRequest | undefined> {
  const all =
    (await kubernetes.list<CertificateRequest>('/apis/certificates.k8s.io/v1/certificatesigningrequests', {
      fieldSelector: 'spec.signerName=kubernetes.io/kubelet-serving',
    })) ?? [];
  const newest = all
    .filter(({ spec }) => spec?.username === `system:node:${node}`)
    .sort((a, b) => (a.metadata.creationTimestamp ?? '').localeCompare(b.metadata.creationTimestamp ?? ''))
    .at(-1);
  return newest?.status?.certificate ? undefined : newest;
}

function stateOf(request: CertificateRequest): string {
  const { name } = request.metadata;
  const refusal = request.status?.conditions?.find(({ type }) => type === 'Denied' || type === 'Failed');
  if (refusal) return `the CertificateSigningRequest ${name} was refused (${refusal.message ?? refusal.type})`;
  if (holds(request, 'Approved')) return `the CertificateSigningRequest ${name} is approved, but not signed`;
  return `no one has approved its CertificateSigningRequest (kubectl certificate approve ${name})`;
}
