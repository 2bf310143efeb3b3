import type { EngineEvent } from '@pulumi/pulumi/automation';
import { abortNode } from './abort';
import { runningNode } from './runningNode';
import { InPlaceUpdate } from './inPlaceUpdate';
import { PhaseTracker } from './phaseTracker';
import type { Phase, PhaseEvent } from '../run/phases';
import { replacedVms, type PlannedNode } from '../plan/plan';
import { applyUpdate, type ReplacementOptions } from './update';
import { policyPacksFor } from './policyChecks';
import type { Outcome } from '../run/runLog';
import { forgetAdopted, stackFileOf } from '../stack/stackFile';
import { readState } from '../engine/state';

/** Phases that the driver runs itself for a batch member, before and after the engine's update. */
const DRIVER_PHASES: readonly Phase[] = ['preflight', 'drain', 'evacuate', 'restore', 'uncordon', 'health'];

/** The engine's update repeats the driver's phases without doing anything: they are not logged a second time. */
class MemberTracker extends PhaseTracker {
  override note(event: PhaseEvent): void {
    if (!DRIVER_PHASES.includes(event.phase) || event.state === 'failed') super.note(event);
    else if (event.state === 'finished') this.done.push(event.phase);
  }
}

/** What a batch member does to the cluster. Tests replace it. */
export interface MemberActions {
  /** Takes the node out of service. @throws StepError, CommandError; the steps that succeeded are not undone. */
  drain: (options: ReplacementOptions, name: string) => Promise<void>;
  /** Replaces the VMs of all these members in one engine update. @throws UpdateError. */
  replace: (options: ReplacementOptions, members: BatchMember[], signal: AbortSignal | undefined) => Promise<void>;
  /** Returns a node to service whose VM was not deleted. @throws UpdateError, StepError, CommandError. */
  restore: (options: ReplacementOptions, name: string) => Promise<void>;
  /** Returns a node with a new VM to service. @throws StepError, CommandError. */
  uncordon: (options: ReplacementOptions, name: string) => Promise<void>;
}

/**
 * One worker of a batch. The driver drains it, the engine replaces its VM with the others', the driver uncordons it.
 */
export class BatchMember {
  /** Undefined until its replacement has ended. */
  outcome: Outcome | undefined;
  begun = false;
  /** Why it is out of service. Undefined when a rollback would not help. */
  failure?: { phase: Phase | undefined; message: string };
  readonly tracker: PhaseTracker;
  private started = Date.now();

  constructor(
    private readonly options: ReplacementOptions,
    readonly node: PlannedNode,
    private readonly actions: MemberActions = MEMBER_ACTIONS,
  ) {
    this.tracker = new MemberTracker(node.name, options.log);
  }

  get name(): string {
    return this.node.name;
  }

  /** Whether the engine has finished with it: it only has to be uncordoned. */
  get isReplaced(): boolean {
    return this.tracker.done.includes('health');
  }

  /** @throws StepError, CommandError; the steps that succeeded are not undone. */
  async drain(index: number, of: number): Promise<void> {
    const { name, from, to } = this.node;
    this.begun = true;
    this.started = Date.now();
    this.options.log.emit({ type: 'node.started', node: name, index, of, from, to });
    await this.actions.drain(this.options, name);
  }

  /** Takes an engine event about this node. */
  observe(event: EngineEvent): void {
    this.tracker.add(event);
  }

  /** Returns it to service with the VM that it has. @throws UpdateError, StepError, CommandError. */
  restore(): Promise<void> {
    return this.actions.restore(this.options, this.name);
  }

  /** Finishes its replacement after its VM was deleted. @throws UpdateError, StepError, CommandError. */
  async finish(): Promise<void> {
    if (!this.isReplaced) await this.actions.replace(this.options, [this], undefined);
    await this.actions.uncordon(this.options, this.name);
  }

  /** Leaves it out of service. */
  fail(message: string, phase?: Phase): void {
    this.failure = { phase, message };
    this.end('unfinished', message);
  }

  /** Logs how its replacement ended. */
  end(outcome: Outcome, message?: string): void {
    this.outcome = outcome;
    const ms = Date.now() - this.started;
    const { log } = this.options;
    log.emit({ type: 'node.finished', node: this.name, outcome, ms, message });
  }
}

/** Replaces the VMs of all members at the same time, in one engine update. @throws UpdateError. */
async function replaceMembers(
  options: ReplacementOptions,
  members: BatchMember[],
  signal: AbortSignal | undefined,
): Promise<void> {
  const names = members.map(({ name }) => name);
  await applyUpdate(options, {
    targets: members.flatMap(({ node }) => node.urns),
    run: { onlyNodes: names, wholeBatch: true, replacedVms: replacedVms(members.map(({ node }) => node)) },
    onEvent: (event) => {
      const urn = (event.resourcePreEvent ?? event.resOutputsEvent ?? event.resOpFailedEvent)?.metadata.urn;
      // An event without a resource is a line that a lifecycle step printed. It names its node, so any tracker will do.
      const member = urn === undefined ? members[0] : members.find(({ node }) => node.urns.includes(urn));
      member?.observe(event);
    },
    message: `prox-ops roll: ${names.join(', ')}`,
    signal,
    policyPacks: policyPacksFor(
      options,
      members.map(({ node }) => node),
    ),
  });
}

/**
 * Returns a node to service whose VM was not deleted. The engine first recreates the lifecycle steps that it had
 * deleted.
 */
export async function restoreMember(options: ReplacementOptions, name: string): Promise<void> {
  if ((await readState(options.stack)).halfReplacedNodes().includes(name)) await abortNode(options, name);
  await uncordonMember(options, name);
}

/**
 * Moves all replicas to other nodes, also from a data disk: while several nodes are away with their replicas, the storage
 * is not healthy enough for the first one to return.
 */
async function drainMember(options: ReplacementOptions, name: string): Promise<void> {
  const { inputs } = await runningNode(options.stack, name);
  const node = { ...inputs.node };
  delete node.keepsDataDisk;
  await new InPlaceUpdate(options, name).drain({ ...inputs, node });
}

/** An adopted node's entry in the stack file describes its old VM. */
async function uncordonNewMember(options: ReplacementOptions, name: string): Promise<void> {
  await forgetAdopted(stackFileOf(options.stack), name);
  await uncordonMember(options, name);
}

/** Allows replicas and pods on the node again, and releases the lease for it. */
async function uncordonMember(options: ReplacementOptions, name: string): Promise<void> {
  await new InPlaceUpdate(options, name).restore((await runningNode(options.stack, name)).inputs);
}

export const MEMBER_ACTIONS: MemberActions = {
  drain: drainMember,
  replace: replaceMembers,
  restore: restoreMember,
  uncordon: uncordonNewMember,
};
