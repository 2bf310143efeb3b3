import type { Proxmox, ProxmoxVm } from '../clients/proxmox/client.js';
import type { ProxmoxSite } from '../clients/proxmox/inventory.js';
import { tagsIn } from '../clients/proxmox/options.js';
import { ownerByTag } from '../clients/proxmox/ownershipTag.js';
import { ProxmoxError } from '../clients/proxmox/request.js';
import type { NodeTarget } from '../runtime/contract/contract.js';
import { onError } from '../runtime/errors.js';
import { type IdentityMismatch, isPlaceholder, whyNotOurs } from './identity.js';

/*
 * Proxmox offers a freed id to the next new guest. So the guest with a node's id may be a stranger, and then the node has no VM.
 */

type Node = Pick<NodeTarget, 'name' | 'vmName' | 'vmId' | 'uuid'>;

/** The VM of a node. `mismatches`: a person may have changed its name, UUID or tags. */
export type NodeVm = ProxmoxVm & { mismatches: IdentityMismatch[] };

/**
 * The one look-up of a node's VM, by id and identity. Undefined if the id is free, or a stranger has it.
 * @param owner see `ownerHash`. @throws ProxmoxError if that is not known.
 */
export async function findNodeVm(
  proxmox: Pick<Proxmox, 'vm'>,
  node: Node,
  owner: string | undefined,
): Promise<NodeVm | undefined> {
  const vm = await proxmox.vm(node.vmId);
  if (!vm) return undefined;
  const mismatches = mismatchesOf(vm, node, owner);
  return isStranger(vm, mismatches, owner) ? undefined : { ...vm, mismatches };
}

export function mismatchesOf(
  vm: ProxmoxVm,
  { name, vmName = name, vmId, uuid }: Node,
  owner: string | undefined,
): IdentityMismatch[] {
  const config = { ...vm.config, name: vm.name, smbios1: `uuid=${vm.uuid}` };
  return whyNotOurs({ kind: 'node', vmId, name: vmName, uuid }, config, owner);
}

/** One difference may be an edit of our VM, and a clone has neither our name nor our UUID until it is configured. */
function isStranger({ vmid, config }: ProxmoxVm, mismatches: IdentityMismatch[], owner: string | undefined): boolean {
  const has = (kind: IdentityMismatch['is']): boolean => mismatches.some(({ is }) => is === kind);
  if (!has('other uuid') || (config && isPlaceholder(config))) return false;
  const tags = tagsIn(config?.['tags'] as string | undefined);
  const byTag = ownerByTag(tags, owner, vmid);
  const isTaggedByUs = byTag === 'ours' || (byTag === 'none' && tags.includes('prox-ops'));
  return byTag === 'other cluster' || (has('other name') && !isTaggedByUs);
}

/** Moves the strangers with the ids of these nodes out of `guests`, so that no rule takes one for a node's VM. */
export async function withStrangersApart(
  proxmox: Pick<Proxmox, 'vm'>,
  site: ProxmoxSite,
  nodes: readonly Node[],
  owner: string | undefined,
): Promise<ProxmoxSite> {
  const found = site.guests.map(async (guest) => {
    const node = nodes.find(({ vmId }) => vmId === guest.vmid);
    const isOfOtherCluster = ownerByTag(guest.ownershipTags ?? [], owner, guest.vmid) === 'other cluster';
    // This saves a request for each node whose VM is as it should be.
    if (!node || (guest.name === (node.vmName ?? node.name) && !isOfOtherCluster)) return [];
    const vm = await findNodeVm(proxmox, node, owner).catch(onError([ProxmoxError], () => 'unknown'));
    return vm === undefined ? [guest] : [];
  });
  const strangers = (await Promise.all(found)).flat();
  if (strangers.length === 0) return site;
  return { ...site, guests: site.guests.filter((guest) => !strangers.includes(guest)), strangers };
}
