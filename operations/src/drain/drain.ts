import { KubernetesError } from '../clients/kubernetes.js';
import { namespacedName, type Pod, type VolumeAttachment, type VolumeClaim } from '../clients/kubernetesObjects.js';
import { isServing, hasEnded, isTerminating } from '../clients/podLife.js';
import { keepProofOfBoot } from '../clients/talosWrites.js';
import { listed, messageOf } from '../runtime/errors.js';
import { WaitTimeout, type PollResult } from '../runtime/time/waiting.js';
import { waitForBootServices } from './bootServices.js';
import { expectWithin, waitFor, watching, type Step } from '../step/step.js';
import { boundClaims, podId } from '../workloads/replicas.js';
import { cordon, readNode } from '../node/cordon.js';
import { reportedBoot } from '../node/ownMachine.js';
import { EvictionOrder } from './evictionOrder.js';
import { evictionOf, mayPass } from '../workloads/evictionRequest.js';
import { waitUntilDispensable } from '../storageSteps/keptStorage.js';
import { stepKeepsDisk } from '../storageSteps/stepFate.js';
import { StorageHolds } from './storageHolds.js';
import { declareIfOff } from './outOfService.js';
import { isUnreachable, STOP_ITS_VM, stopItsMachine } from '../cluster/unreachableNodes.js';
import { sortPods } from '../workloads/podFilters.js';
import { fenced } from '../lease/rolloutLease.js';
import { counted, ended } from '../runtime/words.js';
import { podWarningEvents, referenceTo } from '../cluster/timeoutReasons.js';
import { workloadOf } from '../workloads/objects.js';
import { emptyDirLosses } from '../preflight/rules/storage/lostEmptyDirs.js';
import { refuseLosses } from '../runtime/findings/loss.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { emptyDirsWithData } from '../storage/local/emptyDirs.js';

const refusal = refusalsAbout('pod');

const PODS = '/api/v1/pods';
const ATTACHMENTS = '/apis/storage.k8s.io/v1/volumeattachments';
const BUDGETS = '/apis/policy/v1/poddisruptionbudgets';
/** A refused eviction is retried when pods or budgets change, and at the latest after this time, in milliseconds. */
const RETRY_AFTER = 5_000;
/** Kubernetes notices a dead machine only after about a minute, so a drain asks again this often, in milliseconds. */
const POWER_CHECK_EVERY = 15_000;

/**
 * Cordons the node and evicts its pods within their PodDisruptionBudgets. Returns when pods and volumes have left the
 * node.
 */
export async function drainNode(step: Step): Promise<void> {
  const node = await readNode(step);
  if (!node) return step.report('the Kubernetes node does not exist, so there is nothing to drain');
  await cordon(step, node);
  const { evict, leave, refused } = sortPods(await readPodsOfNode(step), step.settings);
  // Checked before the first eviction: do not start a drain that cannot finish.
  const fix = 'fix these pods or change the setting';
  const message = `${counted(refused.length, 'pod')} must not be evicted: ${ended(listed(refused))}`;
  if (refused.length > 0)
    throw refusal('pod-not-evictable', { ...aboutNode(step.node.name), message, remedy: { fix } });
  step.report(`${counted(evict.length, 'pod')} to evict, ${counted(leave.length, 'stays', 'stay')} on the node`);
  await evictWithRetries(step, await EvictionOrder.of(step, evict));
  await waitUntilDetached(step);
  await waitForBootServices(step);
  // A drain may take hours.
  keepProofOfBoot(step.session.talos, step.node, reportedBoot(await readNode(step)));
  step.report('the node is drained');
}

async function evictWithRetries(step: Step, order: EvictionOrder): Promise<void> {
  const { drainAttempts, drainTimeout } = step.settings;
  const storage = new StorageHolds(step);
  for (let attempt = 1; ; attempt++) {
    await declareIfOff(step);
    try {
      return await new Eviction(step, order, storage).run();
    } catch (error) {
      if (!(error instanceof WaitTimeout)) throw error;
      if (storage.needsMoreTime) continue;
      if (attempt <= drainAttempts)
        step.report(`attempt ${attempt} of ${drainAttempts} timed out after ${drainTimeout} s: ${error.waiting}`);
      // No retry helps if a pod now uses the last copy of its volume from another node.
      if (stepKeepsDisk(step)) await waitUntilDispensable(step, false);
      if (attempt < drainAttempts) continue;
      const node = await readNode(step);
      const stop = step.node.metal ? stopItsMachine(step.node.name) : STOP_ITS_VM;
      const failure = storage.isCopying
        ? `Its pods did not leave, and the storage has made no progress for ${storage.stalledFor} s.`
        : `Its pods did not leave within ${counted(drainAttempts, 'attempt')} of ${drainTimeout} s (rollout.drainAttempts, rollout.drainTimeout).`;
      throw refusal('step-timed-out', {
        ...aboutNode(step.node.name),
        message: `${failure} ${ended(error.waiting)}`,
        remedy: node && isUnreachable(node) ? stop : (order.wayOut ?? storage.wayOut),
      });
    }
  }
}

/** One attempt: evicts pods, and retries at every change until none are left. */
class Eviction {
  /** Why the API server refused to evict a pod, by pod. */
  private readonly refusals = new Map<string, string>();
  private readonly accepted = new Set<string>();
  private powerCheckedAt: number;

  constructor(
    private readonly step: Step,
    private readonly order: EvictionOrder,
    private readonly storage: StorageHolds,
  ) {
    this.powerCheckedAt = step.ctx.clock.elapsed();
  }

  async run(): Promise<void> {
    const { step } = this;
    await waitFor(step, {
      timeout: step.settings.drainTimeout,
      every: RETRY_AFTER,
      // A budget's status changes when one of its pods becomes ready on any node. Then it may allow the next eviction.
      watch: [watching(step, PODS, onNode(step)), watching(step, BUDGETS), ...this.order.watchers()],
      look: () => this.look(),
    });
  }

  private async look(): Promise<PollResult<void>> {
    const { settings } = this.step;
    const pods = await readPodsOfNode(this.step);
    // Before each round of evictions, because a pod may have come since the first step.
    if (pods.some((pod) => emptyDirsWithData(pod).length > 0))
      refuseLosses(emptyDirLosses(await readNode(this.step), pods, settings), settings);
    const { evict } = sortPods(pods, settings);
    const returned = await this.order.returned(evict);
    const left = evict.filter((pod) => !returned.includes(pod));
    if (left.length === 0) {
      if (returned.length > 0)
        this.step.report(
          `these pods tolerate the cordon, so they have returned, and will stop with the machine: ${listed(returned.map(namespacedName))}`,
        );
      return { done: undefined };
    }
    await this.checkPower();
    const held = await this.order.held(left);
    const due = left.filter((pod) => !isTerminating(pod) && !this.accepted.has(podId(pod)) && !held.has(podId(pod)));
    await Promise.all(due.map((pod) => this.evict(pod)));
    await this.storage.update(due.filter((pod) => this.refusals.has(podId(pod))));
    const stateOf = (pod: Pod): string =>
      held.get(podId(pod)) ?? this.storage.reasonFor(pod) ?? this.refusals.get(podId(pod)) ?? 'terminating';
    const states = left.map((pod) => `${namespacedName(pod)} (${stateOf(pod)})`);
    const waiting = `${counted(left.length, 'pod')} left: ${listed(states.sort())}`;
    return { waiting, left: { ...this.storage.left, pods: left.length }, explain: () => this.explain(left) };
  }

  /** A pod stays because it does not stop, or because another pod of its workload does not start. */
  private async explain(left: Pod[]): Promise<string[]> {
    const { kubernetes } = this.step.session;
    const workloads = new Set(left.map(workloadOf));
    const all = (await kubernetes.list<Pod>(PODS)) ?? [];
    const stuck = all.filter((pod) => workloads.has(workloadOf(pod)) && !hasEnded(pod) && !isServing(pod));
    return podWarningEvents(kubernetes, stuck.map(referenceTo));
  }

  private async checkPower(): Promise<void> {
    const now = this.step.ctx.clock.elapsed();
    if (now - this.powerCheckedAt < POWER_CHECK_EVERY) return;
    this.powerCheckedAt = now;
    await declareIfOff(this.step, true);
  }

  private async evict(pod: Pod): Promise<void> {
    const { kubernetes } = this.step.session;
    this.refusals.delete(podId(pod));
    try {
      await fenced(this.step, () => kubernetes.create(...evictionOf(pod)));
      this.accepted.add(podId(pod));
    } catch (error) {
      if (!(error instanceof KubernetesError)) throw error;
      // The pod is gone or was replaced, which the next check sees.
      if (error.status === 404 || error.status === 409) return;
      if (mayPass(error)) return void this.refusals.set(podId(pod), error.explanation);
      throw refusal('eviction-denied', {
        object: namespacedName(pod),
        message: `Kubernetes refused to evict ${namespacedName(pod)} (${messageOf(error)}).`,
      });
    }
  }
}

export async function readPodsOfNode(step: Step): Promise<Pod[]> {
  return (await step.session.kubernetes.list<Pod>(PODS, onNode(step))) ?? [];
}

function onNode(step: Step): Record<string, string> {
  return { fieldSelector: `spec.nodeName=${step.node.name}` };
}

/** Waits until volumes are detached. Another node cannot attach a volume that is still attached here. */
async function waitUntilDetached(step: Step): Promise<void> {
  const staying = await volumesOfStayingPods(step);
  const look = async (): Promise<PollResult<void>> => {
    const all = (await step.session.kubernetes.list<VolumeAttachment>(ATTACHMENTS)) ?? [];
    const attached = all.filter(({ spec }) => spec?.nodeName === step.node.name);
    const errors = new Set(attached.flatMap(({ status }) => status?.detachError?.message ?? []));
    const left = attached
      .map(({ spec, metadata }) => spec?.source?.persistentVolumeName ?? metadata.name)
      .filter((volume) => !staying.has(volume));
    if (left.length === 0) return { done: undefined };
    return {
      waiting: `${counted(left.length, 'volume is', 'volumes are')} still attached: ${listed(left.sort())}`,
      left: { volumes: left.length },
      ...(errors.size > 0 && { error: listed([...errors]) }),
    };
  };
  await expectWithin(step, {
    failure: 'Its volumes were not detached',
    setting: 'rollout.drainTimeout',
    timeout: step.settings.drainTimeout,
    watch: [watching(step, ATTACHMENTS)],
    look,
  });
}

/** Volumes of DaemonSet pods stay attached as long as the machine runs. */
async function volumesOfStayingPods(step: Step): Promise<Set<string>> {
  const { leave } = sortPods(await readPodsOfNode(step), step.settings);
  const staying = leave.filter((pod) => !hasEnded(pod));
  const claims = (await step.session.kubernetes.list<VolumeClaim>('/api/v1/persistentvolumeclaims')) ?? [];
  return new Set(staying.flatMap((pod) => boundClaims(pod, claims)).flatMap(({ spec }) => spec?.volumeName ?? []));
}
