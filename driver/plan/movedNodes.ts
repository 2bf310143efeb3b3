import { readMove } from '@prox-ops/operations/dataDisk/custody';
import { diskFate } from '@prox-ops/operations/dataDisk/fate';
import type { Stack } from '@pulumi/pulumi/automation';
import { dataDiskSlots } from '../../config/nodes/placement';
import { planCluster } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { proxmoxOf } from '../engine/access/clients';
import { ownerIn } from '../engine/state/owner';
import type { StackState } from '../engine/state/state';
import type { PlannedNode } from './rollPlan';

/** Finds out whether the next VM of a node that moves to another host gets its data disks from shared storage. */
export async function withKindOfMove(
  stack: Stack,
  { config, state }: { config: StackConfig; state: StackState },
  node: PlannedNode,
): Promise<PlannedNode> {
  const { custody = 'none', change: asked = 'drop' } = node.dataDisk ?? {};
  if (asked === 'drop' || diskFate(custody, asked) !== 'leftBehind') return node;
  const planned = planCluster(config).nodes.find(({ name }) => name === node.name);
  if (!planned || planned.dataDisks.length === 0) return node;
  const { name, vmId, host, dataDisks } = planned;
  const disks = { cluster: config.cluster.name, owner: ownerIn(state), node: name, vmId, host };
  const { writer } = await proxmoxOf(stack, config);
  const change = await readMove(writer, { ...disks, slots: dataDiskSlots(dataDisks) });
  return { ...node, dataDisk: { custody, change } };
}
