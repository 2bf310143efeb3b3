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
