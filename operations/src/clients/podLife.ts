import { holds, type Pod } from './kubernetesObjects.js';

/** Its containers never run again: a finished Job, or what an eviction or a shutdown of its node left behind. */
export function hasEnded({ status }: Pod): boolean {
  return status?.phase === 'Succeeded' || status?.phase === 'Failed';
}

/** It was deleted, and may still run until its grace period is over. */
export function isTerminating({ metadata }: Pod): boolean {
  return metadata.deletionTimestamp !== undefined;
}

/** It runs, or should run. Any other pod is a leftover, and shows nothing about the health of the cluster. */
export function isLiving(pod: Pod): boolean {
  return !hasEnded(pod) && !isTerminating(pod);
}

/** It gets requests. A leftover may still have the condition Ready. */
export function isServing(pod: Pod): boolean {
  return isLiving(pod) && holds(pod, 'Ready');
}
