import type { Cluster, Replica } from './state.js';
import type { SyncWorld } from './sync.js';

/** What the model needs from the lab: the clock and the active faults. */
export interface ModelEnvironment extends SyncWorld {
  /** No pool has room for another replica. */
  noCapacity(): boolean;
  /** One replica of the node should fail. */
  faultyOn(node: string): boolean;
}

/** The part of the model that places and removes replicas. */
export interface ReplicaStore {
  readonly cluster: Cluster;
  readonly world: ModelEnvironment;
  forget(replica: Replica): void;
}
