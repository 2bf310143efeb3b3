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
export function whyPodIsNotReady(pod: Pod): string {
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

/** Fewer restarts are usual while an application waits for its database. */
const MANY_RESTARTS = 3;
/** Milliseconds that a container must run after a crash. Without a readiness probe, it is Ready between two crashes. */
const RUNS_FOR = 30_000;
/** The kubelet pauses for this many milliseconds only after several crashes in a row. */
const LONG_PAUSE = 60_000;
/** After this many milliseconds without a crash, the kubelet forgets the earlier ones. */
const KUBELET_FORGETS = 10 * 60_000;

/**
 * Whether it has crashed again and again, and has not recovered, whatever its state is at this moment. The health checks and
 * their exemptions both ask this, so a pod either fails them, or must pass them after a change.
 */
export function keepsCrashing(pod: Pod, now: number): boolean {
  return containersOf(pod).some(
    (container) =>
      (container.restartCount ?? 0) >= MANY_RESTARTS &&
      (isCrash(container.state) || sinceCrash(container, now) < timeToRecover(container)),
  );
}

export function hasJustCrashed(pod: Pod, now: number): boolean {
  return containersOf(pod).some((container) => sinceCrash(container, now) < RUNS_FOR);
}

export function hasCrashedLately(pod: Pod, now: number): boolean {
  return containersOf(pod).some((container) => sinceCrash(container, now) < KUBELET_FORGETS);
}

/** A container in a crash loop may run for minutes each time, for example until its memory is full. It must outlast that by far. */
function timeToRecover({ state, lastState }: ContainerStatus): number {
  const { startedAt, finishedAt } = lastState?.terminated ?? {};
  const ranFor = between(startedAt, finishedAt);
  const isInLoop = ranFor < KUBELET_FORGETS && between(finishedAt, state?.running?.startedAt) >= LONG_PAUSE;
  return isInLoop ? Math.min(Math.max(2 * ranFor, RUNS_FOR), KUBELET_FORGETS) : RUNS_FOR;
}

function between(from: Date | undefined, to: Date | undefined): number {
  return from && to ? new Date(to).getTime() - new Date(from).getTime() : 0;
}

/** Milliseconds since a running container was restarted after a crash. */
function sinceCrash({ state, lastState }: ContainerStatus, now: number): number {
  const started = state?.running?.startedAt;
  return isCrash(lastState) && started !== undefined ? now - new Date(started).getTime() : Infinity;
}

/** A reboot leaves the reason Unknown. */
function isCrash(state: ContainerStatus['state']): boolean {
  const { exitCode = 0, reason = '' } = state?.terminated ?? {};
  return exitCode !== 0 && !reason.endsWith('Unknown');
}
