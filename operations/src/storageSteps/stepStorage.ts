import type { Step } from '../step/step.js';
import { refuseBlockers } from '../runtime/findings/refusal.js';
import { readStorage, type StorageSnapshot } from '../storage/guard.js';
import { ClusterView } from '../cluster/view.js';

/** All storage, for a step. @param patience seconds for a system's own API to answer; by default, its setting. */
export function storageIn(step: Step, view: ClusterView, patience?: number): Promise<StorageSnapshot> {
  return readStorage({ view, apiUse: { by: 'step', step, patience } });
}

/** The same, read afresh. */
export function storageNow(step: Step): Promise<StorageSnapshot> {
  return storageIn(step, ClusterView.of(step));
}

/** The same for a node that leaves. @throws Refusal if the answers of a system cannot be trusted. */
export async function trustedStorage(step: Step): Promise<StorageSnapshot> {
  const storage = await storageNow(step);
  refuseBlockers(storage.systems.flatMap((system) => system.doubts?.(step.node, step.settings) ?? []));
  return storage;
}
