import { partition } from 'es-toolkit/array/partition';
import { isOnlyDeleted, type RollPlan } from '../../plan/rollPlan';
import { recordVms } from '../../engine/repairs/repairs';
import { GUARD_TYPE, IMAGE_TYPE, SCHEMATIC_TYPE, VM_TYPE } from '../../engine/state/state';
import { detachLinkedClones } from './detachClones';
import { applyUpdate, type NodeUpdateOptions } from './update';

/** Adds the URNs that the plan's preview deletes to the options for the updates of its run. */
export function withPreview<T extends NodeUpdateOptions>(options: T, { changes }: Pick<RollPlan, 'changes'>): T {
  return changes ? { ...options, deleted: changes.filter(isOnlyDeleted).map(({ urn }) => urn) } : options;
}

/** Creates what the updates of single nodes depend on. Call it before the first of them. @throws CommandError. */
export async function prepareFor(
  options: NodeUpdateOptions,
  { prepare, nodes }: Pick<RollPlan, 'prepare' | 'nodes'>,
  command: string,
): Promise<void> {
  const { stack, log, signal } = options;
  if (prepare.length > 0) {
    const started = Date.now();
    log.emit({ type: 'prepare.started', resources: prepare.length });
    await detachLinkedClones(options, prepare);
    // In one update, the engine would delete a template only after it has created the one that needs its id.
    for (const part of partition(prepare, isOnlyDeleted).filter(({ length }) => length > 0)) {
      const targets = part.map(({ urn }) => urn);
      await applyUpdate(options, { targets, run: { onlyNodes: [] }, message: `prox-ops ${command}: prepare`, signal });
    }
    log.emit({ type: 'prepare.finished', ms: Date.now() - started });
  }
  // The state must know what VMs have got without Pulumi, or an update would stop them to set it again.
  const vms = new Map(nodes.flatMap(({ name, liveVm }) => (liveVm ? [[name, liveVm] as const] : [])));
  if (vms.size > 0) await recordVms(stack, vms, { report: log.reconciled, signal });
}

/** The part of a plan's preparation that a new VM needs. Unlike add-ons, it works without the Kubernetes API. */
export function templatesOf({ prepare }: Pick<RollPlan, 'prepare'>): Pick<RollPlan, 'prepare' | 'nodes'> {
  return {
    prepare: prepare.filter(({ type }) => [SCHEMATIC_TYPE, IMAGE_TYPE, VM_TYPE, GUARD_TYPE].includes(type)),
    nodes: [],
  };
}
