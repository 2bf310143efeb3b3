import { liveOptions, type VmOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import type { SiteDetails, LiveVm } from '@prox-ops/operations/clients/proxmox/details';
import { named } from '@prox-ops/operations/runtime/words';
import { planCluster, type NodePlan } from '../../../config/plan';
import type { Mapping } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { macsOf } from '@prox-ops/operations/vmOptions/nicNames';
import { byHardwareAddress } from '@prox-ops/operations/talosForm/mainDocument';
import type { Findings } from './findings';
import type { LiveNode } from './liveCluster';

/** A node with its VM. */
export interface Pair {
  node: LiveNode;
  /** The key `metal` of a node without a VM. Then `vm` and `options` are empty, and `documents` are as it has them. */
  metal?: Mapping;
  vm: LiveVm;
  options: VmOptions;
  /** Secret: the machine configuration, with each NIC selected by its MAC. */
  documents: Mapping[];
}

/** Finds the VM of each node by its SMBIOS UUID, the only reliable value that both Kubernetes and Proxmox have. */
export function pairNodes(nodes: LiveNode[], { vms, offline }: SiteDetails, findings: Findings): Pair[] {
  return nodes.flatMap((node) => {
    const fitting = vms.filter((vm) => !vm.template && vm.uuid !== '' && vm.uuid === node.uuid);
    const [vm] = fitting;
    if (vm && fitting.length === 1) return [pairOf(node, vm)];
    const ids = named(fitting.map(({ vmId }) => String(vmId)));
    const hint = offline.length > 0 ? ` (offline hosts: ${offline.join(', ')})` : '';
    findings.problem(
      vm
        ? `The VM of ${node.name} is unclear, because the VMs ${ids} all have its SMBIOS UUID ${node.uuid}. Give the others a new UUID.`
        : `No VM has the SMBIOS UUID of ${node.name}, ${node.uuid}${hint}. If the node has no VM, pass --metal ${node.name}`,
    );
    return [];
  });
}

function pairOf(node: LiveNode, vm: LiveVm): Pair {
  const options = liveOptions(vm.config, vm.vmId);
  return { node, vm, options, documents: byHardwareAddress(node.documents, macsOf(options)) };
}

/** Each pair with its node in the stack file. */
export function plannedPairs(config: StackConfig, pairs: Pair[]): [Pair, NodePlan][] {
  return planCluster(config).nodes.flatMap((plan) =>
    pairs.filter(({ node }) => node.name === plan.name).map((pair): [Pair, NodePlan] => [pair, plan]),
  );
}
