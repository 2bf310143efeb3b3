import type { RolloutLease } from '@prox-ops/operations/lease/leaseRecord';
import { Blocked } from '../run/exit';

/** Only its owner knows when the work on a host is done. @throws CommandError while one is drained. */
export function refuseDrainedHost(lease: RolloutLease | undefined): void {
  if (lease?.host === undefined) return;
  throw new Blocked(`Host ${lease.host} is drained. Nothing was changed. Next: prox-ops host resume ${lease.host}`);
}
