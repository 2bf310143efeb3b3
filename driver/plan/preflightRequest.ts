import { ZONE } from '@prox-ops/operations/clients/topology';
import { isDrained, effectsOf } from '@prox-ops/operations/runtime/contract/nodeChange';
import type { ChangeRequirement } from '@prox-ops/operations/diagnosis/gates';
import type { PreflightRequest, PreparedTemplate, NodeChange } from '@prox-ops/operations/preflight/request';
import type { NodeTarget } from '@prox-ops/operations/runtime/contract/contract';
import { stepSettings } from '@prox-ops/operations/runtime/contract/settings';
import { bootNeeds } from '../../config/machines/bootNeeds';
import { planCluster, type ClusterPlan, type NodePlan } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { scratchDisksOf } from '../../config/nodes/scratchDisks';
import { type ResourceChange, isTouched } from '../engine/pulumi/changes';
import type { PlannedNode, Plan } from './rollPlan';
import { CONFIGURATION_TYPE, VM_TYPE } from '../engine/state/state';
import { dataDiskSlots, placeOf } from '../../config/nodes/placement';
import { recordedCustody } from '@prox-ops/operations/dataDisk/custody';

export interface PreflightNode extends PlannedNode, Pick<NodeChange, 'release'> {
  /** Only for a node that keeps its hardware and its settings, whatever the stack file has. */
  present?: NodeTarget;
}

/** What a command is about to do. */
export interface PreflightPlan extends Plan, Pick<PreflightRequest, 'command' | 'host'> {
  /** In their order. */
  nodes: PreflightNode[];
  /** No control plane can have the VIP. Default: no node has a VM. */
  isVipFree?: boolean;
}

/** The change of a node that is away for a while, and returns as it is. @param talos the release that it runs. */
export function absenceOf(present: NodeTarget, action: PlannedNode['action'], talos: string): PreflightNode {
  const { name, role, vmId, address: vmAddress, host: vmHost } = present;
  const same = { from: talos, to: talos, differences: [], urns: [], known: true };
  const dataDisk = { custody: recordedCustody(present), change: 'keep VM' } as const;
  return { name, role, vmId, vmAddress, vmHost, action, present, dataDisk, ...same };
}

/** The parts of the plan and the stack file that the preflight checks need. */
export function preflightRequest(plan: PreflightPlan, config: StackConfig): PreflightRequest {
  const cluster = planCluster(config);
  const { linstor } = config;
  const { goneNodes, command = 'roll', host } = plan;
  const settings = {
    ...stepSettings(config),
    bootNeeds: bootNeeds(config),
    ...(goneNodes.length > 0 && { goneNodes }),
  };
  return {
    command,
    ...(host !== undefined && { host }),
    updates: updatesOf(plan),
    changes: plan.nodes.map((node) => ({
      ...nodeChange(node, cluster),
      ...(settings.alwaysEvacuate && isDrained(node) && { alwaysEvacuates: true as const }),
    })),
    vmIds: Object.fromEntries(cluster.nodes.map(({ name, vmId }) => [name, vmId])),
    prepare: plan.prepare.flatMap((change) => preparedTemplate(change, config)),
    settings,
    ...(linstor && { linstorController: { namespace: linstor.namespace, selector: linstor.controllerSelector } }),
  };
}

/** Even a tag needs the VM, and a label the running machine. */
const NEEDS: Record<string, ChangeRequirement[]> = { [VM_TYPE]: ['vm'], [CONFIGURATION_TYPE]: ['vm', 'machine'] };

function updatesOf({ nodes, remaining }: PreflightPlan): NonNullable<PreflightRequest['updates']> {
  return remaining.filter(isTouched).flatMap(({ node: name, type }) => {
    const needs = NEEDS[type];
    return name !== undefined && needs && !nodes.some((node) => node.name === name) ? { name, needs } : [];
  });
}

const NO_NEXT_VM = { hardware: { cores: 0, memory: 0, disks: [], bridges: [] }, pci: [] };

function nodeChange({ present, ...node }: PreflightNode, cluster: ClusterPlan): NodeChange {
  if (present) return { ...present, ...node, ...NO_NEXT_VM, ignoresStackFile: true, keepsConfiguration: true };
  const planned = cluster.nodes.find(({ name }) => name === node.name);
  // A removed node is no longer in the stack file.
  if (!planned) return { ...node, ...NO_NEXT_VM };
  // A VM that Proxmox has migrated stays on that host, and does not need the one that it has left.
  const host = effectsOf(node).vm === 'kept' ? (node.vmHost ?? planned.host) : planned.host;
  const template = cluster.templates.find(({ key }) => key === planned.template && host === planned.host);
  return {
    ...node,
    ...(node.oldVmId !== undefined && { vmId: node.oldVmId, nextVmId: node.vmId }),
    ...(node.differences.every(({ kind }) => kind === 'vm' || kind === 'larger disk') && { keepsConfiguration: true }),
    ...(node.differences.every(({ kind }) => ['requested', 'talos', 'schematic'].includes(kind)) && {
      keepsSettings: true,
    }),
    address: planned.address,
    ...(planned.etcdAddresses && { etcdAddresses: planned.etcdAddresses }),
    host,
    ...(effectsOf(node).vm !== 'kept' && planned.labels[ZONE] !== undefined && { zone: planned.labels[ZONE] }),
    release: node.keepsRelease
      ? { talos: node.to, kubernetes: node.kubernetes?.from ?? planned.release.kubernetes }
      : planned.release,
    ...(template && { template: { vmId: template.vmId, name: template.name, host: template.host } }),
    hardware: {
      cores: planned.hardware.cores * planned.hardware.sockets,
      memory: planned.hardware.memory,
      disks: disksOf(planned),
      bridges: planned.nics.map(({ bridge }) => bridge),
    },
    cpuType: planned.cpuType,
    ...devicesOf(planned),
  };
}

function disksOf({ hardware, storage, dataDisks, vm }: NodePlan): { storage: string; size: number }[] {
  const further = [...dataDisks, ...scratchDisksOf({ vm, storage })];
  return [{ storage, size: hardware.disk }, ...further.map((disk) => ({ storage: disk.storage, size: disk.size }))];
}

function devicesOf({ pci, usb, vm, pool, nics, dataDisks }: NodePlan): Pick<NodeChange, 'pci'> & Partial<NodeChange> {
  const dataSlots = dataDiskSlots(dataDisks);
  return {
    pci,
    usb,
    directories: (vm.virtiofs ?? []).map(({ mapping }) => mapping),
    mtus: nics.flatMap(({ bridge, mtu }) => (mtu === undefined ? [] : [{ bridge, mtu }])),
    ...(pool !== undefined && { pool }),
    ...(dataSlots && { dataSlots }),
  };
}

function preparedTemplate({ type, ops, after }: ResourceChange, config: StackConfig): PreparedTemplate[] {
  const made = ops.some((op) => op === 'create' || op === 'replace' || op === 'create-replacement');
  if (type !== VM_TYPE || !made || !after) return [];
  const [disk] = Array.isArray(after.disks) ? (after.disks as { size?: number }[]) : [];
  const host = String(after.nodeName);
  return [
    {
      vmId: Number(after.vmId),
      name: String(after.name),
      host,
      disk: { storage: placeOf(config, { host }, 'storage'), size: disk?.size ?? 0 },
      imageStorage: placeOf(config, { host }, 'imageStorage'),
    },
  ];
}
