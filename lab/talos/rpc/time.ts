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

/** Whether Talos counts its clock as synchronised. */
export function hasTime(guest: Guest): boolean {
  const { network } = guest.boot!;
  const { disabled = false, servers = [] } = settingsOf(guest);
  const answers = (server: string): boolean => network.lookupError(server) === undefined && network.reaches(server);
  return disabled || [serverOf(guest), ...servers].some(answers);
}

function serverOf(guest: Guest): string {
  return settingsOf(guest).servers?.[0] ?? DEFAULT_SERVER;
}

type Settings = { servers?: string[]; disabled?: boolean };

function settingsOf({ boot }: Guest): Settings {
  type Shape = { machine?: { time?: Settings } } | null;
  const documents = parseAllDocuments(boot!.configuration?.text ?? '').map((document) => document.toJS() as Shape);
  return documents.flatMap((document) => document?.machine?.time ?? [])[0] ?? {};
}
