import type { NodeInRun } from '@prox-ops/operations/runtime/contract/runContext';
import type { NodePlan } from '../../../config/plan';
import { recordUpgrade } from '../../engine/repairs/repairs';
import { schematicFor } from '../../engine/state/schematics';
import { type PlannedNode, ranBefore } from '../../plan/rollPlan';
import { CommandError, messageOf } from '../../run/exit';
import { applyUpdate, policyPacksFor, type NodeUpdateOptions } from '../common/update';
import { keepNotes } from './vmNotes';
import { StackView } from '../../engine/view';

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
  options: NodeUpdateOptions,
  planned: NodePlan,
  node: PlannedNode,
  { what, again, inRun, isChange }: ChangeToRecord,
): Promise<void> {
  const { name, urns, keepsRelease, newTemplate } = node;
  const report = (message: string): void => options.log.progress(message, name);
  const policyPacks = policyPacksFor(options, [node]);
  report(`runs ${what}: recording that in the state`);
  try {
    if (newTemplate && !keepsRelease) await recordUpgrade(options.stack, name, planned.templateVmId, { report });
    const view = new StackView(options.stack);
    const schematic = schematicFor(planned, await view.state());
    const release = inRun.inPlace?.release ?? (schematic === undefined ? undefined : { ...planned.release, schematic });
    if (release) await keepNotes(options, view, planned, release);
    await applyUpdate(options, {
      targets: urns,
      run: { onlyNodes: [name], nodes: { [name]: { ...ranBefore(node), ...inRun } } },
      message: `prox-ops: ${name} runs ${what}`,
      signal: undefined,
      policyPacks,
      isBetweenChanges: keepsRelease,
    });
    options.awaitingUpdate?.delete(name);
  } catch (error) {
    if (isChange) throw error;
    const next = `${name} runs ${what} and is in service, but the state does not have that yet. Fix the error, then run ${again}`;
    throw new CommandError(`${messageOf(error)}\n${next}`);
  }
}
