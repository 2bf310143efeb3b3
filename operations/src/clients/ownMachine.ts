import type { NodeTarget } from '../runtime/contract/contract.js';
import type { Talos } from './talos.js';
import { UnexpectedOutput } from './talosOutput.js';

/** What is needed to find the machine of a node, and to recognize it. */
export type NodeMachine = Pick<NodeTarget, 'name' | 'address' | 'uuid' | 'metal'>;

export type MachineIdentifier = Pick<Talos, 'systemUuid' | 'specs'>;

/** What the firmware of many boards reports if its maker has set no UUID. */
const PLACEHOLDER = /^(|[0-]+|[f-]+|03000200-0400-0500-0006-000700080009|00020003-0004-0005-0006-000700080009)$/;

/** Before SMBIOS 2.6, the byte order of the first three fields was open, so two programs can read one UUID differently. */
function byteSwapped(uuid: string): string {
  const swapped = (field: string): string => (field.match(/../g) ?? []).reverse().join('');
  return uuid
    .split('-')
    .map((field, index) => (index < 3 ? swapped(field) : field))
    .join('-');
}

export function isUuidOf({ uuid, metal }: Pick<NodeMachine, 'uuid' | 'metal'>, found: string): boolean {
  const own = uuid.toLowerCase();
  return (metal ? [own, byteSwapped(own)] : [own]).includes(found.toLowerCase());
}

/**
 * Asks the machine at the node's address who it is. It may be in maintenance mode.
 * @returns undefined if it is the node's machine. Otherwise its UUID, which is empty if it has none.
 * @throws TalosError or UnexpectedOutput if no machine answers, or one of another cluster.
 */
export async function otherMachineAt(talos: MachineIdentifier, node: NodeMachine): Promise<string | undefined> {
  const found = await talos.systemUuid(node.address).catch((error: unknown) => {
    if (node.metal && error instanceof UnexpectedOutput) return '';
    throw error;
  });
  if (isUuidOf(node, found)) return undefined;
  if (!node.metal || ![found, node.uuid].some((uuid) => PLACEHOLDER.test(uuid))) return found;
  // Without a unique UUID, a physical machine is known by our certificate and by the name that its kubelet has.
  const [own] = await talos.specs(node.address, 'nodename');
  return own?.['nodename'] === node.name ? undefined : found;
}
