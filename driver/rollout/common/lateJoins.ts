import { credentialsIn } from '../../engine/repairs/unfinishedBuild';
import { recordJoined } from '../../engine/repairs/lateJoin';
import { clusterPorts } from '../../engine/access/ports';
import type { StackState } from '../../engine/state/state';
import type { Deletion } from '../../engine/vms/doomed';
import { lateNodes } from '../../plan/deletions';
import type { Session } from './run';

/** Finishes the join of the nodes that a plan would delete as half built. @returns whether that plan is outdated now. */
export async function finishLateJoins(
  { stack, log, signal }: Session,
  state: StackState,
  deletions: Deletion[],
): Promise<boolean> {
  // A write would drop the operations of a killed engine. Another plan follows when they are cleared.
  const late = state.pendingOperations().length > 0 ? [] : lateNodes(deletions);
  for (const { name, address } of late) {
    const talos = clusterPorts(stack).talos(credentialsIn(state).talosconfig ?? '');
    const configuration = await talos.machineConfiguration(address).catch(() => undefined);
    await recordJoined(stack, name, configuration, { report: log.reconciled, signal });
    log.reconciled(`${name} has joined the cluster after its run had ended: recorded in the state`);
  }
  return late.length > 0;
}
