import type { Node } from '../clients/kubernetesObjects.js';
import type { Step } from '../step/step.js';

/**
 * What a storage system changes while a node leaves and joins. The `steps/index.ts` of its folder exports it, and
 * `systems/steps.ts` lists it. Each member must be safe to repeat, and must do nothing in a cluster without that system.
 */
export interface StorageSteps {
  evacuation?: EvacuationSteps;
  /** Right before the VM is deleted. @param node undefined if Kubernetes does not list it. */
  beforeDelete?: (step: Step, node: Node | undefined) => Promise<void>;
  /** Instead of that, if the VM no longer exists. */
  whenVmIsGone?: (step: Step, node: Node | undefined) => Promise<void>;
  /** For a node that has never been out of service. */
  afterFirstJoin?: (step: Step) => Promise<void>;
  /** For a node that is back, before the wait for its copies. */
  afterReturn?: (step: Step) => Promise<void>;
  /** Before Kubernetes forgets a machine that still runs. @throws if the system still needs that machine. */
  beforeForgettingMachine?: (step: Step) => Promise<void>;
  /** Removes its record of a node that has left for good. */
  forgetNode?: (step: Step) => Promise<void>;
  /** The same for a machine that no stack file names. `what` is the name of that record in `prox-ops orphans`. */
  orphan?: { what: string; forget: (step: Step) => Promise<void> };
}

/** For a system that moves its copies to other nodes. See `Evacuation`. */
export interface EvacuationSteps {
  /** After the drain. */
  leave: (step: Step) => Promise<void>;
  /** Before the uncordon. @param pendingRestore prox-ops took the node out of service. @returns what the state stores. */
  join: (step: Step, pendingRestore: boolean) => Promise<Record<string, string>>;
  /** Reverts a leave that has failed or was killed. @returns the state after that, as a clause. */
  undo: (step: Step) => Promise<string>;
}
