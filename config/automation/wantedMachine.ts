import { machinePatches } from '../machines/machinePatches';
import { vmHardware } from '../machines/vmHardware';
import { hasSecureBoot } from '../nodes/images';
import { schematicText } from '../nodes/variants';
import type { NodePlan } from '../plan';
import { contractOf, hasDocumentForm } from '../releases/contract';
import type { StackConfig } from '../schema';
import { jsonDigest } from '../nodes/optionalDevices';

/**
 * A digest of what the program builds a node from, which is what the planner compares with the state. It lets two stack
 * files be compared without a state. The template is left out: its id changes with the slot, and the node need not.
 */
export function machineDigest(config: StackConfig, node: NodePlan): string {
  const { release, host, vmId, pool, taints, dataDisks, installer, variant } = node;
  // Stored digests lack this key, and another digest would start a rollout.
  const proxmox = { ...config.proxmox, backupDataDisks: undefined as never };
  const parts = [
    { release, host, vmId, pool, taints, dataDisks },
    installer ?? schematicText(config, variant),
    hasSecureBoot(config, variant),
    machinePatches(config, node, ''),
    node.metal ? undefined : vmHardware({ ...config, proxmox }, node),
    ...[contractOf(config, release)].filter(hasDocumentForm),
  ];
  return jsonDigest(parts);
}
