// `prox-ops/driver` loads this file, so it imports nothing.

/** How the change of a node can succeed. */
const GOOD = [
  'replaced',
  // Talos was upgraded in place.
  'upgraded',
  // Kubernetes was updated in place.
  'updated',
  // It got new settings while it kept running.
  'configured',
  'rebooted',
  // Its VM was stopped, changed and started.
  'restarted',
  'added',
  'removed',
  // An interrupted replacement was completed.
  'finished',
] as const;

/** How the change of a node can end. */
export const OUTCOMES = [
  ...GOOD,
  // Nothing was changed.
  'refused',
  // Nothing was changed, because another run has the rollout lease.
  'locked',
  // The node is in service again with its old VM and its old settings.
  'restored',
  // The node runs its previous release again.
  'rolled back',
  // The node is out of service or unhealthy.
  'unfinished',
] as const;

export type RunOutcome = (typeof OUTCOMES)[number];

/** Whether the change of a node succeeded. */
export function isSuccess(outcome: string | undefined): boolean {
  return GOOD.some((good) => good === outcome);
}
