import { parseAllDocuments } from 'yaml';
import { timestamp } from '../resources/store.js';
import type { Methods, Guest } from '../context.js';
import { invalidArgument, unknown } from './status.js';

const T = '/time.TimeService';
/** Talos' default time server. */
const DEFAULT_SERVER = 'time.cloudflare.com';
/** Milliseconds that the fault clock-behind subtracts from the machine's time. */
const BEHIND = 90_000;

/** Compares a machine's time with a time server's. Both are the lab's clock, unless a fault changes the machine's. */
export const timeMethods: Methods = {
  unary: {
    [`${T}/Time`]: (guest) => time(guest, serverOf(guest)),
    [`${T}/TimeCheck`]: (guest, { server }: { server: string }) => time(guest, server),
  },
  streaming: {},
};

function time({ node, boot, address }: Guest, server: string): object {
  if (server === '') throw invalidArgument('ntp server is required');
  const { network } = boot!;
  const silence = network.reaches(server) ? undefined : `read udp ${address}:40000->${server}:123: i/o timeout`;
  const error = network.lookupError(server) ?? silence;
  if (error !== undefined) throw unknown(`error querying NTP server "${server}": ${error}`);
  const { clock, faults } = boot!.fleet.world;
  const now = clock.now();
  const local = faults.has('clock-behind', node) ? now - BEHIND : now;
  return { messages: [{ server, localtime: timestamp(local), remotetime: timestamp(now) }] };
}

function serverOf({ boot }: Guest): string {
  type Shape = { machine?: { time?: { servers?: string[] } } } | null;
  const documents = parseAllDocuments(boot!.configuration?.text ?? '').map((document) => document.toJS() as Shape);
  return documents.flatMap((document) => document?.machine?.time?.servers ?? [])[0] ?? DEFAULT_SERVER;
}
