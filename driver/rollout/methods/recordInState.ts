import { type NodeInRun, keptInPlace } from '@prox-ops/operations/runtime/contract/runContext';
import type { InPlace } from '@prox-ops/operations/methods/inPlace/inPlace';
import type { ChangeMethod } from '@prox-ops/operations/procedure/changeNodes';
import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import type { NodePlan } from '../../../config/plan';
import { recordUpgrade } from '../../engine/repairs/repairs';
import { schematicFor } from '../../engine/state/schematics';
import { type PlannedNode, ranBefore } from '../../plan/rollPlan';
import { CommandError, messageOf } from '../../run/exit';
import type { Run } from '../common/run';
import { applyUpdate, policyPacksFor } from '../common/update';
import { keepNotes, describeVm, newDescription } from './vmNotes';
import { StackView } from '../../engine/view';
import { type ChangedMachine, recordMachine } from '../../engine/repairs/changedMachine';
import { keepsRelease } from '@prox-ops/operations/runtime/contract/nodeChange';

export interface ChangeToRecord {
  /** What the node runs now, in words. */
  what: string;
  /** The command that repeats the change. */
  again: string;
  inRun: NodeInRun;
  /** The update itself makes the change, so the node may not have it after a failure. */
  isChange?: boolean;
}

/** Makes the state describe the machine as it is now. Otherwise the next update would replace its VM. */
export async function recordInState(
  run: Run,
  planned: NodePlan,
  node: PlannedNode,
  { what, again, inRun, isChange }: ChangeToRecord,
): Promise<void> {
  const { name, urns } = node;
  const report = (message: string): void => run.log.progress(message, name);
  const policyPacks = policyPacksFor(run, [node]);
  const view = new StackView(run.stack);
  try {
    report(`runs ${what}: recording that in the state`);
    if (node.vm.hasOldTemplate && !keepsRelease(node))
      await recordUpgrade(run.stack, name, planned.templateVmId, { report });
    const schematic = schematicFor(planned, await view.state());
    const release =
      keptInPlace(inRun)?.release ?? (schematic === undefined ? undefined : { ...planned.release, schematic });
    if (release) await keepNotes(run, view, planned, release);
    await applyUpdate(run, {
      targets: urns,
      run: { scope: { onlyNodes: [name] }, nodes: { [name]: { ...ranBefore(node), ...inRun } } },
      message: `prox-ops: ${name} runs ${what}`,
      signal: undefined,
      policyPacks,
      isBetweenChanges: keepsRelease(node),
    });
    run.progress.awaitingUpdate.delete(name);
  } catch (error) {
    if (isChange) throw error;
    const next = `${name} runs ${what} and is in service, but the state does not have that yet. Fix the error, then run ${again}`;
    throw new CommandError(`${messageOf(error)}\n${next}`);
  }
}

/*
 * An update takes many seconds, also if it only records what Talos has done. So the driver writes that to the state itself,
 * before the node's lease is released. One update at the end of the run applies edits that cannot hurt, like tags, to all nodes.
 * If that never comes, the state is still right, and agrees with itself.
 */

/** What the machine has after its change. The state keeps the configuration that it has, unless this names one. */
type MachineAfterChange = Pick<ChangedMachine, 'configuration'> & { release: ReleaseTarget; isComplete?: boolean };

/**
 * Adds two ways to `method` to record its change. When the node has passed its checks, the driver edits the state directly.
 * If that is not possible or fails, a Pulumi update of the node follows.
 * @param readMachine returns undefined if the update would still change something that can hurt the machine.
 */
export function withRecord(
  method: InPlace,
  run: Run,
  { planned, node, recorded: change }: { planned: NodePlan; node: PlannedNode; recorded: ChangeToRecord },
  readMachine: (view: StackView) => Promise<MachineAfterChange | undefined>,
): ChangeMethod {
  const { stack, log, progress } = run;
  const report = (message: string): void => log.progress(message, node.name);
  let isStateEdited = false;
  const editState = async (requireLease: () => Promise<unknown>): Promise<void> => {
    const view = new StackView(stack);
    const machine = await readMachine(view);
    if (!machine) return;
    const description = await newDescription(view, planned, machine.release);
    const templateVmId = node.vm.hasOldTemplate && !keepsRelease(node) ? planned.templateVmId : undefined;
    const beforeEdit = async (): Promise<void> => {
      await requireLease();
      if (description !== undefined) await describeVm(run, planned, description);
    };
    const changed = { ...machine, ...ranBefore(node), description, templateVmId };
    await recordMachine(stack, node.name, changed, { report, first: beforeEdit });
    progress.awaitingUpdate.set(node.name, { node, inRun: change.inRun, isComplete: machine.isComplete === true });
    isStateEdited = true;
  };
  if (!node.unrecorded.vm)
    method.whenPassed = (requireLease) =>
      editState(requireLease).catch((error: unknown) =>
        report(`Pulumi has to record its change, which takes longer: ${messageOf(error)}`),
      );
  const updateUnlessEdited = (): Promise<void> =>
    isStateEdited ? Promise.resolve() : recordInState(run, planned, node, change);
  return Object.assign(method, { record: updateUnlessEdited });
}

/** Gives the nodes that were recorded without the engine what cannot hurt them, like tags. @throws CommandError. */
export async function updateRecorded(run: Run): Promise<void> {
  const waiting = [...run.progress.awaitingUpdate.values()];
  const nodes = waiting.map(({ node }) => node);
  const names = nodes.map(({ name }) => name);
  run.log.progress(`finishing with one Pulumi update of ${named(names)}`);
  try {
    await applyUpdate(run, {
      targets: nodes.flatMap(({ urns }) => urns),
      run: {
        scope: { onlyNodes: names },
        nodes: Object.fromEntries(waiting.map(({ node, inRun }) => [node.name, inRun])),
      },
      message: `prox-ops: finish ${named(names)}`,
      signal: undefined,
      policyPacks: policyPacksFor(run, nodes),
    });
  } catch (error) {
    const next = `Only the last update has failed. The changed nodes are in service. Fix the error, then run ${proxOps('roll')}`;
    throw new CommandError(`${messageOf(error)}\n${next}`);
  }
}
