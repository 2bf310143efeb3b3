import { type ArpTable, parseArp } from '../../clients/neighbours.js';
import type { ProxmoxSite } from '../../clients/proxmox/inventory.js';
import { readConfig } from '../../clients/proxmox/reads.js';
import type { Session } from '../../clients/session.js';
import { named } from '../../runtime/words.js';
import { guestOf, type Member } from '../facts.js';
import type { Ask, RawSign } from './sign.js';

/* Which MAC address answers for an address, as the other machines have noted it. */

/** The ARP table of each machine that has shown it, by its name. */
export type ArpTables = [name: string, table: ArpTable][];

/** Of each role. Only a worker is sure to talk to the VIP, and only a control plane to every node. */
const MOST_NEIGHBOURS = 2;
const MAC = /[\da-f]{2}(?::[\da-f]{2}){5}/;

/** @param neighbours the nodes that may answer, the most likely first. */
export async function readArpTables({ talos }: Session, neighbours: Member[], ask: Ask): Promise<ArpTables> {
  const byRole = Map.groupBy(neighbours, ({ role }) => role);
  const asked = [...byRole.values()].flatMap((same) => same.slice(0, MOST_NEIGHBOURS));
  return Promise.all(
    asked.map(async ({ name, address }) => {
      const text = await ask(() => talos.readFile(address, '/proc/net/arp'));
      return [name, parseArp(text ?? '')];
    }),
  );
}

export interface AskedAddress {
  address: string;
  /** The nodes that may have it. */
  owners: Member[];
  /** Follows "belongs to". */
  stranger: string;
  /** Nothing answers there, so it is of interest whether the owner's network does. */
  isUnreachable: boolean;
}

export async function addressSigns(
  { address, owners, stranger, isUnreachable }: AskedAddress,
  tables: ArpTables,
  macsOf: (owner: Member) => Promise<string[] | undefined>,
): Promise<RawSign[]> {
  const seen = Map.groupBy(
    tables.filter(([, table]) => table.has(address)),
    ([, table]) => table.get(address),
  );
  const signs = [...seen].map(async ([mac, same]): Promise<RawSign[]> => {
    const source = 'ARP';
    const witnesses = `(seen by ${named(same.map(([name]) => name))})`;
    if (mac === undefined)
      return isUnreachable ? [{ source, rank: 'state', text: `No device answers for ${address} ${witnesses}.` }] : [];
    const answers = `${address} has the MAC address ${mac} ${witnesses}`;
    const isPlanned = owners.some((owner) => owner.mac?.toLowerCase() === mac);
    const own = isPlanned ? [[mac]] : await Promise.all(owners.map(macsOf));
    const isOwn = own.some((macs) => macs?.includes(mac));
    if (isOwn || own.includes(undefined))
      return isUnreachable
        ? [{ source, rank: 'symptom', text: `${answers}${isOwn ? ', which is the right one' : ''}.` }]
        : [];
    const text = `${answers}, which belongs to ${stranger}. Another device may have taken the address.`;
    return [{ source, rank: 'outside', text }];
  });
  return (await Promise.all(signs)).flat();
}

/** Linux may answer with any of its NICs, and a person may have changed one. Undefined: they are not known. */
export async function readMacs(
  { proxmox }: Session,
  site: ProxmoxSite | undefined,
  member: Member,
  ask: Ask,
): Promise<string[] | undefined> {
  const guest = site && guestOf({ proxmox: { value: site } }, member);
  const config = guest && (await ask(() => readConfig(proxmox.writer, { host: guest.host, vmId: guest.vmid })));
  const macs = Object.entries(config ?? {}).flatMap(([key, value]) =>
    /^net\d+$/.test(key) ? (MAC.exec(String(value).toLowerCase())?.[0] ?? []) : [],
  );
  return macs.length > 0 ? macs : member.mac === undefined ? undefined : [member.mac.toLowerCase()];
}
