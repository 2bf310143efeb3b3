import type { ContainerStatus, Pod } from '../../clients/kubernetesObjects.js';
import { containersOf, keepsCrashing } from '../../workloads/podState.js';
import type { RawSign } from './sign.js';

/* Why a container does not run, as its kubelet reports it to Kubernetes and to Talos. */

/** Every container waits for these for a moment. */
const STARTING = ['ContainerCreating', 'PodInitializing'];
/** With these reasons, the message is the runtime's. Otherwise the container writes it, or it is the end of its log. */
const NEVER_RAN = ['StartError', 'ContainerCannotRun'];

/** A container without a probe is Ready between two crashes. */
export function failingContainers(status: Pod['status'], now: number): ContainerStatus[] {
  const podWith = (own: Pod['status'] = {}): Pod => ({ metadata: { name: '' }, status: own });
  return containersOf(podWith(status)).filter((container) => {
    const { ready, state: { waiting, terminated } = {}, lastState } = container;
    if (keepsCrashing(podWith({ containerStatuses: [container] }), now)) return true;
    if (waiting) return !STARTING.includes(waiting.reason ?? '');
    if (terminated) return terminated.exitCode !== 0;
    // A reboot leaves the reason Unknown.
    return !ready && Boolean(lastState?.terminated?.exitCode) && lastState?.terminated?.reason !== 'Unknown';
  });
}

/** Without that, it has no log. */
export function hasRun({ state, lastState }: ContainerStatus): boolean {
  return state?.waiting === undefined || lastState?.terminated !== undefined;
}

/** @param subject the container in words. */
export function describeContainer(subject: string, container: ContainerStatus): Pick<RawSign, 'text' | 'at'> {
  const { state: { waiting, terminated } = {}, lastState, restartCount = 0 } = container;
  const end = terminated ?? lastState?.terminated;
  if (!end || (waiting && waiting.reason !== 'CrashLoopBackOff'))
    return { text: [`${subject} does not start`, waiting?.reason, waiting?.message].filter(Boolean).join(': ') };
  const { exitCode, reason = 'Error', message, finishedAt } = end;
  const restarts = restartCount > 0 ? `, restart ${restartCount}` : '';
  const why = message && NEVER_RAN.includes(reason) ? `: ${message}` : '.';
  return {
    text: `${subject} has ended with exit code ${exitCode} (${reason}${restarts})${why}`,
    at: finishedAt ? new Date(finishedAt).getTime() : undefined,
  };
}
