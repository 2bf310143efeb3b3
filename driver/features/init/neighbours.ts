import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';

let reading: Promise<Set<string>> | undefined;

/** Addresses that have answered an ARP request of this computer. Calls at the same time share one reading. */
export function neighbours(): Promise<Set<string>> {
  reading ??= readTable()
    .then(answeredIn, () => new Set<string>())
    .finally(() => (reading = undefined));
  return reading;
}

async function readTable(): Promise<string> {
  if (process.platform === 'linux') return readFile('/proc/net/arp', 'utf8');
  return (await promisify(execFile)('/usr/sbin/arp', ['-an'], { timeout: 5_000 })).stdout;
}

/** @param table of Linux or macOS. Without an answer, a row has the flags 0x0 or no MAC address. */
export function answeredIn(table: string): Set<string> {
  const rows = table.split('\n').filter((row) => /(:[\da-f]{1,2}){5}/i.test(row) && !/\s0x0\s/.test(row));
  return new Set(rows.flatMap((row) => /\d+(\.\d+){3}/.exec(row)?.[0] ?? []));
}
