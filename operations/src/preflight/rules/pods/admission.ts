import { evictionOf, mayPass } from '../../../workloads/evictionRequest.js';
import { isUnreachable } from '../../../cluster/unreachableNodes.js';
import { isBroken } from '../../../cluster/nodes.js';
import { probeJob } from '../../../checks/probe/manifest.js';
import { KubernetesError, KubernetesUnreachable, type Kubernetes } from '../../../clients/kubernetes.js';
import { workloadOf } from '../../../workloads/objects.js';
import { findingsAbout, type Finding, type FindingOrList } from '../../../runtime/findings/finding.js';
import { leavesService, effectsOf, changesMembers } from '../../../runtime/contract/nodeChange.js';
import { asWarning } from '../../rescues.js';
import { predictDrain, type Drain, deleteCommand } from './pods.js';
import type { PreflightRequest } from '../../request.js';
import { Scene } from '../../../scheduler/scene.js';
import type { KubernetesState } from '../../snapshot.js';
import { readWebhooks, webhookFindings } from './webhooks.js';
import { withSetting } from '../../../runtime/findings/remedy.js';
import { ended } from '../../../runtime/words.js';
import { person } from '../../../runtime/findings/ways.js';

const { blocker, warning } = findingsAbout('pod');

/** The API server's words. Other refusals are those of a budget, or of credentials that may only read. */
const DENIED = /admission webhook .* denied|ValidatingAdmissionPolicy|exceeded quota/;
const WEBHOOK_DOWN = /failed calling webhook/;

/** What admission would refuse during the rollout. It asks with dry runs, as far as the credentials allow that. */
export async function admissionFindings(
  kubernetes: Kubernetes,
  state: KubernetesState,
  request: PreflightRequest,
): Promise<Finding[]> {
  const { changes, settings } = request;
  const scene = new Scene(state);
  // The pods of a dead machine are removed without evictions.
  const drains = changes
    .filter(leavesService)
    .filter(({ name }) => state.nodes.some((node) => node.metadata.name === name && !isUnreachable(node)))
    .map(({ name, action }) => ({
      drain: predictDrain(name, scene, settings, state.controllers),
      boots: effectsOf({ action }).boot !== 'none',
    }));
  const found: FindingOrList[] = [];
  try {
    const webhooks = drains.length > 0 ? await readWebhooks(kubernetes) : [];
    for (const { drain, boots } of drains)
      found.push(await refusedEvictions(kubernetes, drain), webhookFindings(drain, boots, webhooks, state));
    found.push(await refusedProbe(kubernetes, request));
  } catch (error) {
    if (!(error instanceof KubernetesUnreachable || error instanceof KubernetesError)) throw error;
    const about = { topic: 'reachability', object: 'admission', found: error.message } as const;
    const message = `The plan cannot show whether a webhook refuses evictions, because a dry run got no answer: ${ended(error.message)}`;
    const next = person('Check your admission webhooks: one that hangs also stops the drain.');
    found.push(warning('admission-unanswered', { ...about, message, next }));
  }
  const isInterrupted = Boolean(state.lease?.inProgress.length) || changes.some(({ action }) => action === 'finish');
  const isRepair = state.nodes.some((node) => node.metadata.name === changes[0]?.name && isBroken(node));
  return found.flat().map((finding) => {
    if (isInterrupted) return asWarning(finding);
    // The webhook may return with the broken node.
    const isWebhookDown = finding.code === 'eviction-webhook-down' || finding.code === 'probe-webhook-down';
    return isRepair && isWebhookDown ? { ...finding, severity: 'warning' } : finding;
  });
}

/** One finding for each workload. */
async function refusedEvictions(kubernetes: Kubernetes, { node, evict }: Drain): Promise<Finding[]> {
  const asked = evict.map(async (pod): Promise<FindingOrList> => {
    const error = await refusalOf(kubernetes.dryRun(...evictionOf(pod)));
    if (!error) return [];
    const about = { node, object: workloadOf(pod) };
    if (WEBHOOK_DOWN.test(error.explanation))
      return blocker('eviction-webhook-down', {
        ...about,
        object: 'evictions',
        message: `The drain of ${node} cannot evict pods, because an admission webhook does not answer: ${ended(error.explanation)}`,
        next: person('Repair that webhook, or delete its configuration if it is a leftover.'),
      });
    if (mayPass(error))
      return warning('eviction-delayed', {
        ...about,
        message: `The drain of ${node} will take longer, because the eviction of ${about.object} is refused for now: ${ended(error.explanation)}`,
        next: person('The drain waits until its operator has moved the pod (rollout.drainTimeout).'),
      });
    return blocker('eviction-denied', {
      ...about,
      message: `The drain of ${node} would stop at ${about.object}, because an admission rule refuses its eviction: ${ended(error.explanation)}`,
      next: person(
        `Exempt it from that rule; or move it yourself: kubectl cordon ${node}; ${deleteCommand(pod)}; kubectl uncordon ${node}`,
      ),
    });
  });
  const all = (await Promise.all(asked)).flat();
  return [...new Map(all.map((finding) => [`${finding.severity} ${finding.object}`, finding])).values()];
}

async function refusedProbe(kubernetes: Kubernetes, { changes, settings }: PreflightRequest): Promise<FindingOrList> {
  const { probeImage: image, leaseNamespace: namespace, healthCheckTimeout } = settings;
  const node = changes.find((change) => !changesMembers(change))?.name;
  if (image === undefined || node === undefined) return [];
  const job = probeJob({ name: 'prox-ops-probe-plan', namespace, node, image, seconds: Math.ceil(healthCheckTimeout) });
  const error = await refusalOf(kubernetes.dryRun(`/apis/batch/v1/namespaces/${namespace}/jobs`, job));
  if (!error) return [];
  return blocker(WEBHOOK_DOWN.test(error.explanation) ? 'probe-webhook-down' : 'probe-denied', {
    topic: 'health',
    object: 'the network probe',
    message: `The health checks cannot test the network, because admission refuses their Job in ${namespace}: ${ended(error.explanation)}`,
    next: person(
      `Allow Jobs with the label prox-ops.io/probe, or set rollout.probeImage; or skip it: ${withSetting('rollout.networkProbe=false')}`,
    ),
  });
}

async function refusalOf(dryRun: Promise<unknown>): Promise<KubernetesError | undefined> {
  try {
    await dryRun;
    return undefined;
  } catch (error) {
    if (!(error instanceof KubernetesError)) throw error;
    return DENIED.test(error.explanation) || WEBHOOK_DOWN.test(error.explanation) ? error : undefined;
  }
}
