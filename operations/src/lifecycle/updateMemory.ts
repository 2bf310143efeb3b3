import { omit } from 'es-toolkit/object/omit';
import { pick } from 'es-toolkit/object/pick';
import type { RolloutLease } from '../lease/leaseRecord.js';
import type { NextMachine, NodeTarget, Settings, StepChange, NextVm } from '../runtime/contract/contract.js';

/** What the program describes for the next VM of a node. */
interface Successor extends Pick<NextVm, 'node' | 'devices' | 'needs'> {
  /** Why that VM could not be created. */
  noNewVm?: string | undefined;
}

/** The settings with which the owner accepts a loss. */
const WAIVERS = [
  'expendableVolumes',
  'safeDrivers',
  'acceptMissing',
  'acceptedCephWarnings',
  'evictUnmanagedPods',
] as const;

/**
 * What our providers have learned in one preview or update. The engine gives a delete only the inputs that its resource was
 * last updated with. But it diffs each node's identity and data disk with the current program first, so the diffs write here
 * what the deletes need. It does not diff a node that leaves for good.
 */
export class UpdateMemory {
  /** By the name of the node. */
  readonly successors = new Map<string, Successor>();
  /** By the name of the node, and only in a direct `pulumi up`. */
  readonly nextMachines = new Map<string, NextMachine>();
  /** By the name of the node: the digest of the machine configuration that the state has. */
  readonly appliedDigests = new Map<string, string>();
  /** By the name of the node: the host on which its next VM gets a data disk. */
  readonly dataDiskHosts = new Map<string, string>();
  /** Those of the stack file. Undefined: no identity was diffed, so nothing is waived. */
  settings: Settings | undefined;
  /** The nodes that this update replaces or upgrades. */
  readonly changed = new Set<string>();
  /** The nodes that joined without the LINSTOR guard that the stack file now asks for. */
  readonly unguarded = new Set<string>();
  /** The nodes that have passed their last check. The engine deletes the guard of their VM next. */
  readonly pastLastCheck = new Set<string | undefined>();
  /** The lease before this update. A later read could find the one that this update takes itself. */
  lease: Promise<RolloutLease | undefined> | undefined;
  /** Why the last read of the lease has failed. */
  whyNoLease: string | undefined;

  /**
   * The change for which the engine deletes the steps of a node.
   * @throws Error if its VM would be deleted, and the next one could not be created.
   */
  changeFor({ name, host }: NodeTarget): StepChange {
    const successor = this.successors.get(name);
    if (!successor) return { action: 'remove' };
    const { noNewVm, ...described } = successor;
    if (noNewVm !== undefined) throw new Error(noNewVm);
    const wantsDataDisk = this.dataDiskHosts.get(name) === host;
    const [machine, appliedDigest] = [this.nextMachines.get(name), this.appliedDigests.get(name)];
    return { action: 'replace', next: { ...described, wantsDataDisk, machine, appliedDigest } };
  }

  /** The owner may have added or withdrawn a waiver since the resource was last updated. */
  withCurrentWaivers<Inputs extends { settings: Settings }>(inputs: Inputs): Inputs {
    const current = this.settings && pick(this.settings, WAIVERS);
    return { ...inputs, settings: { ...omit(inputs.settings, WAIVERS), evictUnmanagedPods: false, ...current } };
  }
}

/** States call the providers without arguments, and the engine starts one process for them in each preview or update. */
export const MEMORY_OF_PROCESS = new UpdateMemory();
