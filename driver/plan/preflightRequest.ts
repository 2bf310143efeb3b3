import { pick } from 'es-toolkit/object/pick';
import { ZONE } from '@prox-ops/operations/clients/topology';
import { isDrained, effectsOf, keepsRelease } from '@prox-ops/operations/runtime/contract/nodeChange';
import type { ChangeRequirement } from '@prox-ops/operations/diagnosis/gates';
import type { PreflightRequest, PreparedTemplate, NodeChange, WantedVm } from '@prox-ops/operations/preflight/request';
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

/** A node that is away for a while, and returns with its hardware and its settings, whatever the stack file has. */
interface Absence {
  node: NodeTarget;
  /** The release that it runs. */
  talos: string;
  /** The one that it returns with, if that is another one. */
  release?: NonNullable<NodeChange['release']>;
}

/** What a command is about to do. */
export interface PreflightPlan extends Plan, Pick<PreflightRequest, 'command' | 'host'> {
  /** In their order. */
  nodes: PlannedNode[];
  /** Only for a command that ignores the stack file: one for each of its nodes. */
  absences?: Absence[];
  /** No control plane can have the VIP. Default: no node has a VM. */
  isVipFree?: boolean;
}

/** The changes of a command that needs no preview. */
export function absencesOf(
  action: 'drain' | 'reboot' | 'restart' | 'upgrade',
  absences: Absence[],
): Pick<PreflightPlan, 'nodes' | 'absences'> {
  const nodes = absences.map(({ node, talos, release }): PlannedNode => {
    const { name, role, metal, vmId, vmName, host, address } = node;
    return {
      ...{ name, role, vmId, action, from: talos, to: release?.talos ?? talos },
      ...(metal && { metal }),
      vm: { host, address, ...(vmName !== undefined && { name: vmName }) },
      dataDisk: { custody: recordedCustody(node), change: 'keep VM' },
      ...{ differences: [], againstNewVm: {}, unrecorded: {}, urns: [], known: true },
    };
  });
  return { nodes, absences };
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
    changes: plan.nodes.map((node) => {
      const change = {
        ...node,
        edits: editsOf(node),
        alwaysEvacuates: settings.alwaysEvacuate === true && isDrained(node),
      };
      if (change.action === 'remove') return change;
      const absence = plan.absences?.find((one) => one.node.name === node.name);
      return { ...change, ...(absence ? afterAbsence(absence) : inStackFile(node, cluster)) };
    }),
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

function editsOf({ differences }: PlannedNode): NodeChange['edits'] {
  return differences.map(({ kind }) => {
    if (kind === 'vm' || kind === 'larger disk') return 'hardware';
    return kind === 'requested' || kind === 'talos' || kind === 'schematic' ? 'image' : 'configuration';
  });
}

type After = Pick<
  Exclude<NodeChange, { action: 'remove' }>,
  'address' | 'etcdAddresses' | 'host' | 'zone' | 'release' | 'wanted'
>;

function afterAbsence({ node, release }: Absence): After {
  const place = pick(node, ['address', 'etcdAddresses', 'host', 'satellite']);
  return { ...place, ...(release && { release }), wanted: 'unchanged' };
}

function inStackFile(node: PlannedNode, cluster: ClusterPlan): After {
  const planned = cluster.nodes.find(({ name }) => name === node.name);
  if (!planned) return { wanted: 'unknown' };
  const isKept = effectsOf(node).vm === 'kept';
  // A VM that Proxmox has migrated stays on that host, and does not need the one that it has left.
  const host = isKept ? (node.vm.host ?? planned.host) : planned.host;
  const template = cluster.templates.find(({ key }) => key === planned.template && host === planned.host);
  const zone = isKept ? undefined : planned.labels[ZONE];
  return {
    address: planned.address,
    ...(planned.etcdAddresses && { etcdAddresses: planned.etcdAddresses }),
    host,
    ...(zone !== undefined && { zone }),
    release: keepsRelease(node)
      ? { talos: node.to, kubernetes: node.kubernetes?.from ?? planned.release.kubernetes }
      : planned.release,
    wanted: {
      ...wantedVm(planned),
      ...(template && { template: pick(template, ['vmId', 'name', 'host']) }),
    },
  };
}

function disksOf({ hardware, storage, dataDisks, vm }: NodePlan): { storage: string; size: number }[] {
  const further = [...dataDisks, ...scratchDisksOf({ vm, storage })];
  return [{ storage, size: hardware.disk }, ...further.map((disk) => ({ storage: disk.storage, size: disk.size }))];
}

function wantedVm(planned: NodePlan): WantedVm {
  const { hardware, cpuType, pci, usb, vm, pool, nics, dataDisks } = planned;
  const dataSlots = dataDiskSlots(dataDisks);
  return {
    hardware: {
      cores: hardware.cores * hardware.sockets,
      memory: hardware.memory,
      disks: disksOf(planned),
      bridges: nics.map(({ bridge }) => bridge),
    },
    cpuType,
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
