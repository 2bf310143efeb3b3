import { apiServerProblems } from '../cluster/apiServers.js';
import { symptomsText } from '../cluster/check.js';
import { readEtcd, type EtcdView } from '../cluster/etcdView.js';
import { awaitsNewerApi } from '../cluster/staticPods.js';
import { KubernetesUnreachable } from '../clients/kubernetes.js';
import type { KubeObject, Pod } from '../clients/kubernetesObjects.js';
import { isServing } from '../clients/podLife.js';
import { TalosError } from '../clients/talos.js';
import { writeTo } from '../clients/talosWrites.js';
import { onError } from '../runtime/errors.js';
import { Downloads } from './downloads.js';
import type { PollResult, WaitTimeout } from '../runtime/time/waiting.js';
import { expectWithin, waitFor, watching, type Step } from '../step/step.js';
import { readNode } from './cordon.js';
import { fenced } from '../lease/rolloutLease.js';
import { blame } from './ownFault.js';
import { ended } from '../runtime/words.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import { talosConditions } from '../cluster/timeoutReasons.js';
import { ownMachine } from './ownMachine.js';

const refusal = refusalsAbout('node');

const API_SERVER = 'kube-apiserver';
const COMPONENTS = [API_SERVER, 'kube-controller-manager', 'kube-scheduler'];
/** Seconds. On a slow disk, `/readyz` fails now and then. */
const OTHERS_ANSWER = 30;
/** Milliseconds. The watch of the static pods shows neither Talos nor `/readyz`. */
const LOOK_EVERY = 2_000;

/**
 * Part of `saveAndHandOver`, which methods call: the other API servers must serve, and one of them gets the VIP.
 * @throws Refusal.
 */
export async function handOverApi(
  step: Step,
  view: EtcdView,
  { timeout = OTHERS_ANSWER, write = fenced } = {},
): Promise<void> {
  const { session, node } = step;
  const look = async (): Promise<PollResult<void>> => {
    const problems = await apiServerProblems(session.apiServers, view, node.address);
    return problems.length === 0 ? { done: undefined } : { waiting: symptomsText(problems) };
  };
  await expectWithin(step, { failure: 'The other API servers were not all ready', timeout, look });
  const running = [...view.live.values()].map(({ address }) => address);
  if (running.length > 1 && running.includes(node.address)) await moveVip(step, write);
}

/**
 * Call right before the member leaves etcd. An API server that stops takes its address out of the Service `kubernetes`.
 * Without etcd it cannot, and pods send it requests for 20 s more. The one that the kubelet starts next is never ready, so
 * it does not add the address again.
 */
export async function stopApiServer(step: Step): Promise<void> {
  const { node } = step;
  const pod = mirrorOf(step, await systemPods(step), API_SERVER);
  // Without the id, Talos may choose an earlier container of the pod.
  const id = /:\/\/(\w+)$/.exec(pod?.status?.containerStatuses?.[0]?.containerID ?? '')?.slice(1) ?? [];
  const container = [`kube-system/${API_SERVER}-${node.name}`, API_SERVER, ...id].join(':');
  try {
    await writeTo(ownMachine(step, fenced), 'stopContainer', container);
  } catch (error) {
    if (!(error instanceof TalosError)) throw error;
    if (error.trouble !== 'not-found') step.report(`its API server was not stopped: ${error.message}`);
  }
}

/**
 * Waits until a control plane runs the static pods of its configuration, and its own API server is ready. The node is
 * Ready, and so is Talos, up to 20 s before these pods even exist.
 * @param holdsLease then a failure is recorded as the node's fault. @param giveUp throws to end the wait early.
 * @throws Refusal.
 */
export async function awaitApiServer(step: Step, holdsLease: boolean, giveUp?: () => Promise<void>): Promise<void> {
  const { session, node, settings } = step;
  if (node.role !== 'controlplane') return;
  const asText = onError([TalosError, KubernetesUnreachable], ({ message }) => `there is no answer (${message})`);
  const look = async (): Promise<PollResult<void>> => {
    await giveUp?.();
    const missing = await missingPods(step, holdsLease).catch(asText);
    if (missing !== '') return { waiting: missing };
    const why = await session.apiServers.notReady(node.address);
    return why === undefined ? { done: undefined } : { waiting: `its API server is not ready (${why})` };
  };
  const onTimeout = async ({ waiting, seconds }: WaitTimeout): Promise<never> => {
    const failure = refusal('api-server-down', {
      ...aboutNode(node.name),
      message: `The API server and the static pods of ${node.name} were not ready within ${seconds} s (rollout.nodeReadyTimeout): ${ended(waiting)}`,
    });
    throw holdsLease && (await isOwnFault(step)) ? await blame(step, failure, waiting) : failure;
  };
  const timeout = settings.nodeReadyTimeout;
  const downloads = new Downloads(step, timeout);
  const explain = (): Promise<string[]> => talosConditions(session.talos, node.address);
  await waitFor<void>(step, {
    timeout,
    every: LOOK_EVERY,
    watch: [watching(step, '/api/v1/namespaces/kube-system/pods', { fieldSelector: `spec.nodeName=${node.name}` })],
    watchCoversAll: false,
    look: async () => ({ explain, ...(await downloads.with(await look())) }),
    onTimeout,
  });
  step.report('its API server is ready');
}

/** @returns the static pods that do not run; empty if all do. */
async function missingPods(step: Step, holdsLease: boolean): Promise<string> {
  const found = holdsLease ? undefined : await readNode(step);
  // In a first build, the node may wait for the user's CNI. Until then, Kubernetes marks its pods as not ready.
  if (found?.status?.conditions?.some(({ message }) => message?.includes('NetworkPluginNotReady'))) return '';
  const [defined, pods] = await Promise.all([step.session.talos.staticPods(step.node.address), systemPods(step)]);
  // A machine's configuration may disable the other two.
  if (!defined.some(({ metadata }) => metadata.name === API_SERVER)) return 'Talos has not defined its static pods yet';
  return defined
    .filter(({ metadata }) => COMPONENTS.includes(metadata.name))
    .flatMap((wanted) => {
      const { name } = wanted.metadata;
      const pod = mirrorOf(step, pods, name);
      if (!pod || !isCurrent(pod, wanted)) return [`${name} has not started`];
      const reason = pod.status?.containerStatuses?.[0]?.state?.waiting?.reason ?? 'not ready';
      return isServing(pod) || awaitsNewerApi(pod, pods) ? [] : [`${name} does not serve (${reason})`];
    })
    .join(', ');
}

/** Talos annotates a static pod with the versions of its settings and secrets. */
function isCurrent({ metadata }: Pod, wanted: KubeObject): boolean {
  const annotations = Object.entries(wanted.metadata.annotations ?? {});
  return annotations.every(([key, value]) => metadata.annotations?.[key] === value);
}

/** Only if the machine and the other API servers answer, and the node's still fails. */
async function isOwnFault(step: Step): Promise<boolean> {
  const { session, node, inputs } = step;
  try {
    const view = await readEtcd(session.talos, inputs.access.controlPlanes);
    const problems = await apiServerProblems(session.apiServers, view);
    if (view.troubles.length > 0 || problems.some((problem) => problem.node !== node.name)) return false;
    return (await missingPods(step, true)) !== '' || problems.length > 0;
  } catch {
    return false;
  }
}

export async function systemPods({ session }: Step): Promise<Pod[]> {
  return (await session.kubernetes.list<Pod>('/api/v1/namespaces/kube-system/pods')) ?? [];
}

function mirrorOf({ node }: Step, pods: Pod[], component: string): Pod | undefined {
  return pods.find(({ metadata }) => metadata.name === `${component}-${node.name}`);
}

/** Talos lists the kubelet's pods every 15 s. A restart before the first list has no effect, so it is repeated. */
const RESIGNS_WITHIN = 20;
const RESTARTS = 3;
/** Seconds. A machine that is gone keeps its place in the election for 60 s, and may be next. */
const ELECTED_WITHIN = 90;

/**
 * Makes the node give the VIP to another control plane. Call while its etcd member runs: it can resign only through that
 * member, and otherwise no machine has the VIP for a minute.
 *
 * Talos has no call for this, but resigns when the kubelet stops. The node is then last in the election's queue, so the
 * VIP does not return unless all others resign. If the node keeps the VIP, that is only reported: it must still be
 * possible to replace it.
 * @param write `fenced`, unless the caller has no rollout lease.
 */
async function moveVip(step: Step, write: typeof fenced): Promise<void> {
  const { session, node } = step;
  const resigned = async (): Promise<PollResult<boolean>> =>
    (await session.apiServers.holdsVip(node.address)) ? { waiting: 'it still has the VIP' } : { done: true };
  try {
    if ('done' in (await resigned())) return;
    step.report('it has the VIP: restarting its kubelet, so that another control plane takes it');
    for (let restart = 0; restart < RESTARTS; restart++) {
      await writeTo(ownMachine(step, write), 'restartKubelet');
      if (await waitFor(step, { timeout: RESIGNS_WITHIN, look: resigned, onTimeout: () => false }))
        return await awaitNextHolder(step);
    }
    step.report('it keeps the VIP, so the Kubernetes API may not answer there for a minute');
  } catch (error) {
    if (!(error instanceof TalosError)) throw error;
    step.report(`if it has the VIP, the Kubernetes API may not answer there for a minute: ${error.message}`);
  }
}

async function awaitNextHolder(step: Step): Promise<void> {
  const look = async (): Promise<PollResult<string>> => {
    const why = await step.session.apiServers.notReady();
    return why === undefined
      ? { done: 'another control plane has the VIP' }
      : { waiting: `no API server is ready at the VIP yet (${why})` };
  };
  const onTimeout = (): string => 'it gave up the VIP, where no API server answers yet';
  step.report(await waitFor(step, { timeout: ELECTED_WITHIN, look, onTimeout }));
}
