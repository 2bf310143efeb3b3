import type { V1ValidatingWebhook } from '@kubernetes/client-node';
import type { Kubernetes } from '../../../clients/kubernetes.js';
import { namespacedName, type EndpointSlice, type KubeObject, type Pod } from '../../../clients/kubernetesObjects.js';
import { listed } from '../../../runtime/errors.js';
import { staysOnNode, workloadOf } from '../../../workloads/objects.js';
import { findingsAbout, type Finding, type FindingOrList } from '../../../runtime/findings/finding.js';
import { person } from '../../../runtime/findings/ways.js';
import { sentence } from '../../../runtime/words.js';
import { movingPods, type Drain } from './pods.js';
import { namespaceOf, withName } from '../../../scheduler/scene.js';
import { selects } from '../../../scheduler/selectors.js';
import type { KubernetesState } from '../../snapshot.js';

const { blocker, warning } = findingsAbout('pod');

const SPREAD_OR_IGNORE = 'run a replica of it on another node, or set its failurePolicy to Ignore during the rollout';

const API = '/apis/admissionregistration.k8s.io/v1';
/** How a rule of a webhook can name these requests. */
const RESOURCES = {
  creation: ['pods', 'pods/*', '*', '*/*'],
  eviction: ['pods/eviction', 'pods/*', '*/eviction', '*/*'],
};
/** The labels `k8s-app` and `app` of the agents that give the pods of a node their network. */
const NETWORK_AGENTS = ['flannel', 'cilium', 'calico-node', 'canal', 'kube-router'];

type Configuration = KubeObject & { webhooks?: V1ValidatingWebhook[] };
/** `servers`: NAMESPACE/NAME of its Ready pods. */
type Webhook = V1ValidatingWebhook & { servers: string[] };

/** The webhooks whose requests fail while their pods are away. */
export async function readWebhooks(kubernetes: Kubernetes): Promise<Webhook[]> {
  const [validating = [], mutating = [], slices = []] = await Promise.all([
    kubernetes.list<Configuration>(`${API}/validatingwebhookconfigurations`),
    kubernetes.list<Configuration>(`${API}/mutatingwebhookconfigurations`),
    kubernetes.list<EndpointSlice>('/apis/discovery.k8s.io/v1/endpointslices'),
  ]);
  return [...validating, ...mutating]
    .flatMap(({ webhooks = [] }) => webhooks)
    .filter(({ failurePolicy }) => failurePolicy !== 'Ignore')
    .map((webhook) => ({ ...webhook, servers: serversOf(webhook, slices) }));
}

function serversOf({ clientConfig: { service } }: V1ValidatingWebhook, slices: EndpointSlice[]): string[] {
  if (!service) return [];
  const pods = slices
    .filter((slice) => namespaceOf(slice) === service.namespace)
    .filter(({ metadata }) => metadata.labels?.['kubernetes.io/service-name'] === service.name)
    .flatMap(({ endpoints }) => endpoints ?? [])
    .filter(({ conditions }) => conditions?.ready !== false)
    .map(({ targetRef }) => `${service.namespace}/${targetRef?.name ?? ''}`);
  return [...new Set(pods)];
}

/**
 * Webhooks that the drain takes down, and that do not start again on another node.
 * @param boots whether the node returns with a boot, after which the pods of its DaemonSets are created again.
 */
export function webhookFindings(
  drain: Drain,
  boots: boolean,
  webhooks: Webhook[],
  { namespaces }: KubernetesState,
): Finding[] {
  const { node, evict } = drain;
  const moving = movingPods(drain);
  return webhooks.flatMap((webhook): FindingOrList => {
    const own = evict.filter((pod) => webhook.servers.includes(namespacedName(pod)));
    if (own.length === 0 || own.length < webhook.servers.length) return [];
    const asking = (request: keyof typeof RESOURCES, pods: Pod[]): string =>
      listed([...new Set(pods.filter((pod) => isAsked(webhook, request, pod, namespaces)).map(workloadOf))]);
    // Its conditions are not evaluated here, and may exempt these pods.
    const stop = webhook.matchConditions?.length ? warning : blocker;
    const about = {
      node,
      object: `webhook ${webhook.name}`,
      next: person(sentence(SPREAD_OR_IGNORE)),
    };
    // Of several pods, the drain keeps one until a successor exists.
    if (own.length === 1 && asking('creation', own))
      return stop('webhook-admits-itself', {
        ...about,
        message: `The webhook ${webhook.name} would not come back after the drain of ${node}, because it has only one pod, and must admit the next one itself.`,
      });
    if (own.some((pod) => moving.includes(pod))) return [];
    const evicted = asking(
      'eviction',
      evict.filter((pod) => !own.includes(pod)),
    );
    if (evicted)
      return stop('webhook-blocks-eviction', {
        ...about,
        message: `The drain of ${node} could not evict ${evicted}, because the webhook ${webhook.name} must admit that, and can run only on ${node}.`,
      });
    const needsNetwork = boots && own.some(({ spec }) => spec?.hostNetwork !== true);
    const network = asking('creation', needsNetwork ? drain.pods.filter(isNetworkAgent) : []);
    if (network)
      return stop('webhook-blocks-network', {
        ...about,
        message: `${node} may never get its network back after its boot, because the webhook ${webhook.name} must admit the pod of ${network}, and can run only on ${node}, with that network.`,
        next: person(`Exempt ${network} from it, ${SPREAD_OR_IGNORE}.`),
      });
    const down = asking('creation', moving);
    return down
      ? warning('webhook-blocks-pods', {
          ...about,
          message: `No pod of ${down} will start until ${node} is back, because the webhook ${webhook.name} must admit it, and can run only on ${node}.`,
        })
      : [];
  });
}

function isNetworkAgent(pod: Pod): boolean {
  const { labels = {} } = pod.metadata;
  const isKnown = NETWORK_AGENTS.some((name) => name === labels['k8s-app'] || name === labels['app']);
  const installsCni = pod.spec?.volumes?.some(({ hostPath }) => hostPath?.path.startsWith('/etc/cni')) === true;
  return staysOnNode(pod) && (isKnown || (installsCni && pod.spec?.hostNetwork === true));
}

function isAsked(webhook: Webhook, request: keyof typeof RESOURCES, pod: Pod, namespaces: KubeObject[]): boolean {
  const { rules = [], namespaceSelector = {}, objectSelector = {} } = webhook;
  const has = (list: string[] | undefined, wanted: string[]): boolean => wanted.some((one) => list?.includes(one));
  const [namespace] = withName(namespaces, namespaceOf(pod));
  return (
    rules.some(
      ({ apiGroups, operations, resources, scope }) =>
        scope !== 'Cluster' &&
        has(apiGroups, ['', '*']) &&
        has(operations, ['CREATE', '*']) &&
        has(resources, RESOURCES[request]),
    ) &&
    selects(namespaceSelector, namespace?.metadata.labels) &&
    // An Eviction does not have the labels of its pod.
    selects(objectSelector, request === 'creation' ? pod.metadata.labels : {})
  );
}
