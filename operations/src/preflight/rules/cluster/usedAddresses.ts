import { signOfUse, type SignOfUse } from '../../../clients/neighbours.js';
import { isUnbuilt } from '../../../runtime/contract/nodeChange.js';
import type { NodeChange } from '../../request.js';
import { realClock } from '../../../runtime/time/clock.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { proxOps } from '../../../runtime/findings/remedy.js';
import { person } from '../../../runtime/findings/ways.js';

const { blocker, warning } = findingsAbout('node');

/** Milliseconds in which Linux finds out that an old entry of its ARP table is wrong. */
const ARP_CORRECTED = 9_000;

interface Cluster {
  /** Only while no control plane can have it. If the stack file is a copy, the cluster of the original would lose it. */
  vip: string | undefined;
  /** Of all nodes. The ARP table remembers their deleted VMs. */
  macs: string[];
  /** The other guests of Proxmox, by their addresses. It takes one request for each guest. */
  guests?: () => Promise<Map<string, string>>;
}

interface Ports {
  signOfUse: (address: string) => Promise<SignOfUse | undefined>;
  delay: (ms: number) => Promise<void>;
}

/**
 * Nodes that get the address of another device, or of a node that has not given it up yet. Both would lose their connections,
 * and the other node could get the configuration of this one.
 */
export async function usedAddresses(
  changes: Pick<NodeChange, 'name' | 'action' | 'address' | 'vm' | 'metal'>[],
  { vip, macs, guests }: Cluster,
  ports: Ports = { signOfUse, delay: (ms) => realClock.delay(ms) },
): Promise<Finding[]> {
  // The VM of an interrupted first join may answer itself. A machine without a VM must answer, and is known by its UUID.
  const added = changes.filter((change) => isUnbuilt(change) && !change.metal);
  const moved = changes.filter(({ address, vm }) => (vm.address ?? address) !== address);
  // A first build deletes all the VMs that it replaces at once.
  const freed = vip === undefined ? [] : moved.map(({ vm }) => vm.address);
  const owners = [...added, ...moved, { name: 'cluster.vip', address: vip }].flatMap(({ name, address }) =>
    address === undefined || isLoopback(address) || freed.includes(address) ? [] : { name, address },
  );
  const signs = await Promise.all(owners.map(({ address }) => currentSign(address, macs, ports)));
  const configured = signs.includes(undefined) ? await guests?.() : undefined;
  // A router may answer for all addresses behind it.
  const isAlike = owners.length > 1 && new Set(signs.map((sign) => JSON.stringify(sign))).size === 1;
  return owners.flatMap(({ name, address }, index) => {
    const sign = signs[index];
    const guest = configured?.get(address.toLowerCase());
    if (!sign) return guest === undefined ? [] : ofGuest(name, address, guest);
    const isCertain = sign.kind === 'accepts' || !isAlike;
    const mayBeNode = sign.kind === 'accepts' && vip === undefined;
    return (isCertain ? blocker : warning)('address-in-use', {
      node: name,
      object: `address ${address}`,
      message: `${name} ${isCertain ? 'cannot' : 'may not'} get the address ${address}, because another device ${signText(sign)}.`,
      next: person(
        `Set another address for ${name} in the stack file, or give that device another one.` +
          (mayBeNode
            ? ` If it is a node that leaves or gets another address, change that node first: ${proxOps('roll --nodes NAME')}`
            : ''),
      ),
    });
  });
}

/** No blocker, because a guest may ignore cloud-init, or never start again. */
function ofGuest(name: string, address: string, guest: string): Finding {
  return warning('address-of-guest', {
    node: name,
    object: `address ${address}`,
    message: `${name} may lose its connections when ${guest} runs, because Proxmox gives that guest the same address, ${address}.`,
    next: person(`Set another address for ${name} in the stack file, or give that guest another one.`),
  });
}

/** There, this computer answers. */
function isLoopback(address: string): boolean {
  return address.startsWith('127.') || address === '::1';
}

async function currentSign(address: string, macs: string[], ports: Ports): Promise<SignOfUse | undefined> {
  const sign = await ports.signOfUse(address);
  if (sign?.kind !== 'arp') return sign;
  if (macs.some((mac) => mac.toLowerCase() === sign.mac)) return undefined;
  await ports.delay(ARP_CORRECTED);
  return ports.signOfUse(address);
}

function signText(sign: SignOfUse): string {
  if (sign.kind === 'accepts') return `answers there on port ${sign.port}`;
  return sign.kind === 'arp' ? `has it, with the MAC address ${sign.mac}` : 'refuses connections there';
}
