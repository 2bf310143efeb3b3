import { stepSettings, type PreflightRequest, type PreparedTemplate, type NodeChange } from '@prox-ops/operations';
import { planCluster, type ClusterPlan, type NodePlan } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import type { Change } from '../engine/changes';
import type { PlannedNode, RollPlan } from './plan';
import { VM_TYPE } from '../engine/state';

/** The parts of the plan and the stack file that the preflight checks need. */
export function preflightRequest(plan: Pick<RollPlan, 'nodes' | 'prepare'>, config: StackConfig): PreflightRequest {
  const cluster = planCluster(config);
  const { linstor } = config;
  return {
    changes: plan.nodes.map((node) => nodeChange(node, cluster, config)),
    prepare: plan.prepare.flatMap((change) => preparedTemplate(change, config)),
    settings: stepSettings(config),
    kubeletArgs: config.talos.kubelet.extraArgs,
    ...(linstor && { linstorController: { namespace: linstor.namespace, selector: linstor.controllerSelector } }),
  };
}

function nodeChange(node: PlannedNode, cluster: ClusterPlan, config: StackConfig): NodeChange {
  const { name, role, vmId, vmName, vmHost, vmAddress, from } = node;
  // These are drained and evacuated like a replacement.
  const action = node.action === 'roll back' || node.action === 'upgrade' ? 'replace' : node.action;
  const optional = {
    ...(from !== undefined && { from }),
    ...(vmName !== undefined && { vmName }),
    ...(vmHost !== undefined && { vmHost }),
    ...(vmAddress !== undefined && { vmAddress }),
    ...(node.part !== undefined && { part: node.part }),
    ...(node.action === 'upgrade' && { keepsVm: true as const }),
    ...(node.keepsDataDisk && { keepsDataDisk: true as const }),
  };
  const common = { name, role, vmId, action, ...optional };
  const planned = cluster.nodes.find((candidate) => candidate.name === name);
  // A removed node is no longer in the stack file.
  if (!planned) return { ...common, hardware: { cores: 0, memory: 0, disks: [], bridges: [] }, pci: [] };
  const template = cluster.templates.find(({ key }) => key === planned.template);
  return {
    ...common,
    address: planned.address,
    host: planned.host,
    release: planned.release,
    ...(template && { template: { vmId: template.vmId, name: template.name, host: template.host } }),
    hardware: {
      cores: planned.hardware.cores * planned.hardware.sockets,
      memory: planned.hardware.memory,
      disks: disksOf(planned, config),
      bridges: planned.nics.map(({ bridge }) => bridge),
    },
    cpuType: config.proxmox.cpuType,
    pci: planned.pci,
  };
}

function disksOf({ hardware }: NodePlan, { proxmox }: StackConfig): { storage: string; size: number }[] {
  const system = { storage: proxmox.storage, size: hardware.disk };
  if (hardware.dataDisk === undefined) return [system];
  return [system, { storage: proxmox.dataStorage, size: hardware.dataDisk }];
}

function preparedTemplate({ type, ops, after }: Change, { proxmox }: StackConfig): PreparedTemplate[] {
  const made = ops.some((op) => op === 'create' || op === 'replace' || op === 'create-replacement');
  if (type !== VM_TYPE || !made || !after) return [];
  const [disk] = Array.isArray(after.disks) ? (after.disks as { size?: number }[]) : [];
  return [
    {
      vmId: Number(after.vmId),
      name: String(after.name),
      host: String(after.nodeName),
      disk: { storage: proxmox.storage, size: disk?.size ?? 0 },
      imageStorage: proxmox.imageStorage,
    },
  ];
}
