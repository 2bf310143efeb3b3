import { once } from 'es-toolkit/function/once';
import type { NodePlan, TemplatePlan } from '../config/plan';
import type { ClusterNode, NodeMember, ResourcesOfNode, TemplateMember, VmResource } from './publicTypes';

export function clusterNodeOf({ name, role, vmId, host, address, release, metal }: NodePlan): ClusterNode {
  return { name, role, vmId, host, address, release, ...(metal && { metal: true as const }) };
}

/** @param resources is called only when the program reads one of them: an update of another node must then describe this one. */
export function nodeMember(node: NodePlan, resources: () => ResourcesOfNode): NodeMember {
  const read = once(resources);
  return {
    ...clusterNodeOf(node),
    macAddress: node.nics.find(({ network, trunks }) => network === undefined && trunks === undefined)?.mac,
    get vm() {
      return read().vm;
    },
    get configuration() {
      return read().configuration;
    },
    get joined() {
      return read().joined;
    },
  };
}

/** @param vm is called only when the program reads it, like the resources of a node. */
export function templateMember(
  { slot, host, variant, release, vmId }: TemplatePlan,
  vm: () => VmResource,
): TemplateMember {
  const read = once(vm);
  return {
    slot,
    host,
    variant,
    talos: release.talos,
    vmId,
    get vm() {
      return read();
    },
  };
}
