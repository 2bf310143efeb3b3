import { partition } from 'es-toolkit/array/partition';
import { ended } from '@prox-ops/operations/runtime/words';
import { AWAITS_DISK } from '@prox-ops/operations/vm/diskCopy';
import { swapAndStart } from '@prox-ops/operations/vm/ownSystemDisk';
import { getsNewVm } from '@prox-ops/operations/runtime/contract/nodeChange';
import { type NodePlan, planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { clusterPorts } from '../../engine/access/ports';
import { reconcile } from '../../engine/repairs/reconcile';
import { duration } from '../../run/format';
import { isOnlyDeleted, type PlannedNode, type Preview } from '../../plan/rollPlan';
import type { ResourceChange } from '../../engine/pulumi/changes';
import { recordVms } from '../../engine/repairs/repairs';
import { GUARD_TYPE, guardOf, IMAGE_TYPE, SCHEMATIC_TYPE, VM_TYPE, readState } from '../../engine/state/state';
import type { Run, Session } from './run';
import { applyUpdate } from './update';
import { proxmoxOf } from '../../engine/access/clients';
import { recordDiskCopies } from '../../engine/repairs/diskCopies';
import { CommandError, messageOf } from '../../run/exit';
import { nodeOfResource } from '../../run/urn';

/** Milliseconds between two lines about an update of the templates, which prints nothing itself. */
const SIGN_OF_LIFE = 120_000;

/** Creates what the updates of single nodes depend on. Call it before the first of them. @throws CommandError. */
export async function prepareFor(
  run: Run,
  { prepare, nodes }: Pick<Preview, 'prepare' | 'nodes'>,
  command: string,
): Promise<void> {
  const { stack, log, signal } = run;
  if (prepare.length > 0) {
    const started = Date.now();
    log.emit({ type: 'prepare.started', resources: prepare.length });
    await detachLinkedClones(run, prepare);
    // In one update, the engine would delete a template only after it has created the one that needs its id.
    for (const part of partition(prepare, isOnlyDeleted).filter(({ length }) => length > 0)) {
      const targets = part.map(({ urn }) => urn);
      const update = { targets, run: { scope: { onlyNodes: [] } }, message: `prox-ops ${command}: prepare`, signal };
      await withSignsOfLife(run, applyUpdate(run, update));
    }
    log.emit({ type: 'prepare.finished', ms: Date.now() - started });
  }
  // The state must know what VMs have got without Pulumi, or an update would stop them to set it again.
  const vms = new Map(nodes.flatMap(({ name, unrecorded: { vm } }) => (vm ? [[name, vm] as const] : [])));
  if (vms.size > 0) await recordVms(stack, vms, { report: log.reconciled, signal });
}

async function withSignsOfLife({ stack, log }: Session, update: Promise<void>): Promise<void> {
  const { clock } = clusterPorts(stack);
  const ended = new AbortController();
  const report = async (): Promise<void> => {
    for (let waited = SIGN_OF_LIFE; ; waited += SIGN_OF_LIFE) {
      await clock.delay(SIGN_OF_LIFE, ended.signal);
      log.progress(`still creating the templates and images, for ${duration(waited)}`);
    }
  };
  report().catch(() => undefined);
  await update.finally(() => ended.abort());
}

/** The part of a plan's preparation that new VMs need. Unlike add-ons, it works without the Kubernetes API. */
export function templatesOf({ prepare }: Pick<Preview, 'prepare'>): Pick<Preview, 'prepare' | 'nodes'> {
  return {
    prepare: prepare.filter(({ type }) => [SCHEMATIC_TYPE, IMAGE_TYPE, VM_TYPE, GUARD_TYPE].includes(type)),
    nodes: [],
  };
}

/** The part of a preparation that these nodes need: their schematics, and for a new VM its template. */
export function neededBy(config: StackConfig, prepare: ResourceChange[], nodes: PlannedNode[]): ResourceChange[] {
  if (prepare.length === 0) return [];
  const cluster = planCluster(config);
  const planned = (some: PlannedNode[]): NodePlan[] =>
    cluster.nodes.filter(({ name }) => some.some((node) => node.name === name));
  const withNewVm = planned(nodes.filter(getsNewVm));
  const templates = cluster.templates.filter(({ key }) => withNewVm.some(({ template }) => template === key));
  const isNeeded = ({ type, name, before }: ResourceChange): boolean => {
    if (type === SCHEMATIC_TYPE) return planned(nodes).some(({ variant }) => name === `schematic-${variant}`);
    return templates.some(({ key, vmId, host, variant, release }) =>
      // The name of an own image ends with its digest. Another template may have to give up the id.
      type === IMAGE_TYPE
        ? `${name}-`.startsWith(`image-${host}-${variant}-${release.talos}-`)
        : type === VM_TYPE && (name === `template-${key}` || before?.vmId === vmId),
    );
  };
  const needed = prepare.filter(isNeeded);
  return prepare.filter((one) => needed.includes(one) || needed.some(({ urn }) => guardOf(urn) === one.urn));
}

/** The ids of the templates that a preparation creates. */
export function templateIdsIn(prepare: ResourceChange[]): number[] {
  return prepare.flatMap(({ type, after }) => (type === VM_TYPE && after ? Number(after.vmId) : []));
}

/** Removes the templates whose creation was interrupted. @param prepare only those that it creates again. @throws Blocked. */
export async function removeBegunTemplates(run: Run, prepare?: ResourceChange[]): Promise<void> {
  const neededTemplates = prepare && templateIdsIn(prepare);
  if (neededTemplates?.length !== 0) await reconcile({ ...run, neededTemplates });
}

/**
 * Whether this node can be changed before the plan's preparation. An upgrade in place and its way back use no template, but
 * they need a new schematic. Only one node gets a release before its templates exist: while they fail, each run would
 * otherwise upgrade one more.
 */
export async function mayPrecedeTemplates(
  { stack }: Session,
  prepare: ResourceChange[],
  next: PlannedNode,
): Promise<boolean> {
  const isOfTemplate = ({ type }: ResourceChange): boolean => [IMAGE_TYPE, VM_TYPE, GUARD_TYPE].includes(type);
  if (next.action !== 'upgrade' || !prepare.every(isOfTemplate)) return false;
  const state = await readState(stack);
  return state.builtNodes().every(({ name }) => name === next.name || state.releaseOf(name)?.talos !== next.to);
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
async function detachLinkedClones({ stack, log }: Session, prepare: Preview['prepare']): Promise<void> {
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
