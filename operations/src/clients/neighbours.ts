import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { TALOS_PORT } from './talos.js';
import { tryConnection } from './tcp.js';

/** A firewall on the way may refuse other ports for every address, but a cluster needs these. */
const OF_CLUSTER = [6443, TALOS_PORT];
/** Behind NAT, as in WSL, no ARP answer arrives. Then only a port shows a device: 62078 is that of iPhones. */
const PORTS = [22, 80, 443, 445, 62078, ...OF_CLUSTER];
/** No device answers here. If one seems to, a VPN or proxy answers for every address. */
const UNUSED_PORT = 9;

/** How a device shows that it has an address. */
export type SignOfUse = { kind: 'accepts'; port: number } | { kind: 'refuses' } | { kind: 'arp'; mac: string };

/** Finds out without privileges whether a device uses an address. One that drops all packets still answers ARP. */
export async function signOfUse(
  address: string,
  connect: typeof tryConnection = tryConnection,
  readArp: typeof readArpTable = readArpTable,
): Promise<SignOfUse | undefined> {
  const [unused, ...answers] = await Promise.all([UNUSED_PORT, ...PORTS].map((port) => connect(address, port)));
  if (unused === 'accepted') return undefined;
  const port = PORTS[answers.indexOf('accepted')];
  if (port !== undefined) return { kind: 'accepts', port };
  if (OF_CLUSTER.every((one) => answers[PORTS.indexOf(one)] === 'refused')) return { kind: 'refuses' };
  const mac = (await readArp()).get(address);
  return mac === undefined ? undefined : { kind: 'arp', mac };
}

let reading: Promise<ArpTable> | undefined;

/** That of this machine. Calls at the same time share one reading. */
export function readArpTable(): Promise<ArpTable> {
  reading ??= readTable()
    .catch(() => '')
    .then(parseArp)
    .finally(() => (reading = undefined));
  return reading;
}

async function readTable(): Promise<string> {
  if (process.platform === 'linux') return readFile('/proc/net/arp', 'utf8');
  return (await promisify(execFile)('/usr/sbin/arp', ['-an'], { timeout: 5_000 })).stdout;
}

/** The MAC of each address that was asked for, in lower case. Undefined: it has not answered. */
export type ArpTable = Map<string, string | undefined>;

/** @param table of Linux or macOS. Without an answer, a row has the flags 0x0 or no MAC address. */
export function parseArp(table: string): ArpTable {
  const found: ArpTable = new Map();
  for (const row of table.toLowerCase().split('\n')) {
    const address = /\d+(\.\d+){3}/.exec(row)?.[0];
    const mac = /\s0x0\s/.test(row) ? undefined : /[\da-f]{1,2}(:[\da-f]{1,2}){5}/.exec(row)?.[0];
    // macOS leaves out leading zeros.
    if (address !== undefined) found.set(address, found.get(address) ?? mac?.replaceAll(/\b\w\b/g, '0$&'));
  }
  return found;
}
