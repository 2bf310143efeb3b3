import type { RealStatus } from '../real/routes.js';
import { type Requests, type Target, VIP_AWAY_LIMIT } from '../real/tally.js';
import { table } from './table.js';

const TITLES: Record<Target, string> = { vip: 'API at the VIP', service: 'application', dns: 'DNS' };

export function requestsText({ counts, vipAway, failures }: Requests): string {
  const rows = Object.entries(counts).map(([target, { sent, failed }]) => [
    TITLES[target as Target],
    `${sent}`,
    `${failed}`,
  ]);
  return [
    table(['REQUESTS TO', 'SENT', 'FAILED'], rows),
    `Longest time without an answer at the VIP: ${vipAway / 1000} s (limit: ${VIP_AWAY_LIMIT / 1000} s)`,
    ...failures.map(
      ({ at, target, from, error }) =>
        `  ${at.slice(11, 19)} UTC ${TITLES[target]}${from ? `, from ${from}` : ''}: ${error}`,
    ),
  ].join('\n');
}

export function realStatusText({ machines, failures }: RealStatus): string {
  const rows = machines.map(({ node, vmid, host, address, talos }) => [node, `${vmid}`, host, address, talos]);
  return [
    rows.length === 0 ? 'No machine is running.' : table(['MACHINE', 'VM', 'HOST', 'ADDRESS', 'TALOS'], rows),
    ...failures.map(({ part, message }) => `${part}: ${message}`),
  ].join('\n');
}
