import { partition } from 'es-toolkit/array/partition';
import { ended } from '@prox-ops/operations/runtime/words';
import { AWAITS_DISK } from '@prox-ops/operations/vm/diskCopy';
import { swapAndStart } from '@prox-ops/operations/vm/ownSystemDisk';
import { isOnlyDeleted, type RollPlan } from '../../plan/rollPlan';
import type { ResourceChange } from '../../engine/pulumi/changes';
import { recordVms } from '../../engine/repairs/repairs';
import { GUARD_TYPE, IMAGE_TYPE, SCHEMATIC_TYPE, VM_TYPE, readState } from '../../engine/state/state';
import { applyUpdate, type NodeUpdateOptions } from './update';
import { proxmoxOf } from '../../engine/access/clients';
import { recordDiskCopies } from '../../engine/repairs/diskCopies';
import { CommandError, messageOf } from '../../run/exit';
import { nodeOfResource } from '../../run/urn';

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

/**
 * Whether the first node can be changed while the plan's preparation runs. An upgrade in place and its way back use no template,
 * but they need a new schematic. Only one node gets a release before its templates exist: while they fail, each run would
 * otherwise upgrade one more. @param inProgress any other node among them may need a template to return to service.
 */
export async function needsNoPreparation(
  { stack }: NodeUpdateOptions,
  { prepare, nodes: [first] }: Pick<RollPlan, 'prepare' | 'nodes'>,
  inProgress: string[],
): Promise<boolean> {
  if (prepare.length === 0) return true;
  const isOfTemplate = ({ type }: ResourceChange): boolean => [IMAGE_TYPE, VM_TYPE, GUARD_TYPE].includes(type);
  if (first?.action !== 'upgrade' || !prepare.every(isOfTemplate) || inProgress.some((name) => name !== first.name))
    return false;
  const state = await readState(stack);
  return state.builtNodes().every(({ name }) => name === first.name || state.releaseOf(name)?.talos !== first.to);
}

interface VmInputs {
  name: string;
  vmId: number;
  nodeName: string;
  tags?: string[];
  clone?: { vmId: number };
  disks?: { interface: string; size: number; datastoreId: string }[];
}

/**
 * A killed run can leave a new VM that still awaits its system disk. Proxmox does not delete the template of such a linked
 * clone, and the VM's next update comes too late. So the VM gets its disk before `prepare` replaces that template.
 * @throws CommandError.
 */
async function detachLinkedClones({ stack, log }: NodeUpdateOptions, prepare: RollPlan['prepare']): Promise<void> {
  const templateIds = prepare
    .filter((change) => change.type === VM_TYPE && (change.ops.includes('replace') || isOnlyDeleted(change)))
    .map(({ before }) => before?.vmId);
  if (templateIds.length === 0) return;
  for (const { type, urn, parent, inputs, pendingReplacement } of (await readState(stack)).resources()) {
    if (type !== VM_TYPE || pendingReplacement) continue;
    const { name, vmId, nodeName: host, tags = [], clone, disks: [system] = [] } = inputs as unknown as VmInputs;
    if (!system || !clone || !tags.includes(AWAITS_DISK) || !templateIds.includes(clone.vmId)) continue;
    const node = nodeOfResource(urn, parent) ?? name;
    const disk = { interface: system.interface, size: system.size, storage: system.datastoreId };
    log.progress(`giving its new VM its own system disk, so that the template ${clone.vmId} can be deleted`, node);
    try {
      await swapAndStart((await proxmoxOf(stack)).writer, { name, vmId, host, templateVmId: clone.vmId, disk });
    } catch (error) {
      throw new CommandError(
        `The template ${clone.vmId} cannot be deleted, because the new VM of ${node} is its linked clone, and could not get its own system disk. ${ended(messageOf(error))}`,
      );
    }
    await recordDiskCopies(stack, { report: log.reconciled });
  }
}
