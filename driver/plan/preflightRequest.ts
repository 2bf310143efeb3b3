import { isDrained, keepsVm } from '@prox-ops/operations/preflight/action';
import type { PreflightRequest, PreparedTemplate, NodeChange } from '@prox-ops/operations/preflight/request';
import { stepSettings } from '@prox-ops/operations/runtime/settings';
import { bootNeeds } from '../../config/machines/bootNeeds';
import { planCluster, type ClusterPlan, type NodePlan } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { scratchDisksOf } from '../../config/nodes/scratchDisks';
import type { Change } from '../engine/changes';
import type { PlannedNode, RollPlan } from './rollPlan';
import { VM_TYPE } from '../engine/state';
import { dataDiskSlots, placeOf } from '../../config/nodes/placement';

/** The parts of the plan and the stack file that the preflight checks need. */
export function preflightRequest(
  plan: Pick<RollPlan, 'nodes' | 'prepare' | 'goneNodes'>,
  config: StackConfig,
): PreflightRequest {
  const cluster = planCluster(config);
  const { linstor } = config;
  const { goneNodes } = plan;
  const settings = { ...stepSettings(config), bootNeeds: bootNeeds(config), ...(goneNodes && { goneNodes }) };
  return {
    changes: plan.nodes.map((node) => ({
      ...nodeChange(node, cluster),
      ...(settings.alwaysEvacuate && isDrained(node) && { alwaysEvacuates: true as const }),
    })),
    prepare: plan.prepare.flatMap((change) => preparedTemplate(change, config)),
    settings,
    ...(linstor && { linstorController: { namespace: linstor.namespace, selector: linstor.controllerSelector } }),
  };
}

function nodeChange(node: PlannedNode, cluster: ClusterPlan): NodeChange {
  const planned = cluster.nodes.find(({ name }) => name === node.name);
  // A removed node is no longer in the stack file.
  if (!planned) return { ...node, hardware: { cores: 0, memory: 0, disks: [], bridges: [] }, pci: [] };
  // A VM that Proxmox has migrated stays on that host, and does not need the one that it has left.
  const host = keepsVm(node) ? (node.vmHost ?? planned.host) : planned.host;
  const template = cluster.templates.find(({ key }) => key === planned.template && host === planned.host);
  return {
    ...node,
    ...(node.oldVmId !== undefined && { vmId: node.oldVmId, nextVmId: node.vmId }),
    address: planned.address,
    ...(planned.etcdAddresses && { etcdAddresses: planned.etcdAddresses }),
    host,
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

function preparedTemplate({ type, ops, after }: Change, config: StackConfig): PreparedTemplate[] {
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
