import type { ContainerStatus, Pod } from '../clients/kubernetesObjects.js';
import { whyUnscheduled } from './replicas.js';

/** How long a pod may take to start, in milliseconds. */
export const STARTS_WITHIN = 5 * 60_000;

export function containersOf({ status }: Pod): ContainerStatus[] {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

/** Milliseconds since the pod was last Ready, or since it was created. */
export function notReadyFor({ metadata, status }: Pod, now: number): number {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const since = ready?.lastTransitionTime ?? metadata.creationTimestamp;
  return since === undefined ? 0 : now - Date.parse(since);
}

/** What a pod that is not Ready waits for, as far as its status shows it. */
export function whyNotReady(pod: Pod): string {
  const { name } = pod.metadata;
  const unscheduled = whyUnscheduled(pod);
  if (unscheduled !== undefined) return `${name} has no node: ${unscheduled}`;
  const [reason] = containersOf(pod).flatMap(
    ({ state }) =>
      state?.waiting?.reason ?? (state?.terminated?.exitCode ? `exit code ${state.terminated.exitCode}` : []),
  );
  const phase = pod.status?.phase ?? 'Pending';
  const where = pod.spec?.nodeName === undefined ? '' : ` on ${pod.spec.nodeName}`;
  return `${name}${where}: ${reason ?? (phase === 'Running' ? 'not Ready' : phase)}`;
}

/** Longer than the kubelet's longest pause between two restarts, in milliseconds. */
const CRASHES_EVERY = 15 * 60_000;
/** Fewer restarts are usual while an application waits for its database. */
const MANY_RESTARTS = 3;
/** Milliseconds that a container must run after a crash. Without a readiness probe, it is Ready between two crashes. */
const RUNS_FOR = 30_000;

/** Whether it crashes again and again, whatever its state is at this moment. */
export function keepsCrashing(pod: Pod, now: number): boolean {
  return containersOf(pod).some(
    (container) => (container.restartCount ?? 0) >= MANY_RESTARTS && sinceCrash(container, now) < CRASHES_EVERY,
  );
}

export function hasJustCrashed(pod: Pod, now: number): boolean {
  return containersOf(pod).some((container) => sinceCrash(container, now) < RUNS_FOR);
}

/** Milliseconds since a running container was restarted after a crash. A reboot leaves the reason Unknown. */
function sinceCrash({ state, lastState }: ContainerStatus, now: number): number {
  const { exitCode = 0, reason = '' } = lastState?.terminated ?? {};
  const started = state?.running?.startedAt;
  if (exitCode === 0 || reason.endsWith('Unknown') || started === undefined) return Infinity;
  return now - new Date(started).getTime();
}
