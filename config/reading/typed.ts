import { secondsOf } from '@prox-ops/operations/runtime/values';
import { urlHost } from '../values/ip';

/* Single values as people type them, in the stack file, in options and in answers. */

export type ValueUnit = 'MiB' | 'GiB' | 'seconds';

/** `8G` in MiB, or `1h30m` in seconds. As in Proxmox, G and GB mean GiB. */
export function amountIn(unit: ValueUnit, typed: string): number | undefined {
  const text = typed.trim().toLowerCase();
  if (unit === 'seconds') return secondsOf(text);
  const [, count, prefix] = /^(\d+(?:\.\d{1,2})?) ?([mgt])i?b?$/.exec(text) ?? [];
  return prefix === undefined ? undefined : Number(count) * 1024 ** ('mgt'.indexOf(prefix) - (unit === 'GiB' ? 1 : 0));
}

/** The only word that differs in no other way than letter case, hyphens, underscores and spaces. */
export function wordAmong(typed: string, words: readonly string[]): string | undefined {
  if (words.includes(typed)) return typed;
  const same = words.filter((word) => lettersOf(word) === lettersOf(typed));
  return same.length === 1 ? same[0] : undefined;
}

export function lettersOf(word: string): string {
  return word.toLowerCase().replaceAll(/[-_\s]/g, '');
}

/** `1.13.9` becomes `v1.13.9`. Other text is not changed. */
export function withV(typed: string): string {
  return typed.trim().replace(/^v?(?=\d+\.\d+\.\d)/i, 'v');
}

/** `192.168.1.10`, or a URL from the browser, becomes `https://192.168.1.10:8006`. */
export function proxmoxOrigin(typed: string): string | undefined {
  const address = typed.trim();
  const url = /^https?:\/\//i.test(address) ? address : `https://${urlHost(address)}`;
  if (!URL.canParse(url)) return undefined;
  // `URL.port` is empty for 443, the port of a proxy in front of Proxmox.
  const [, port = '8006'] = /^\w+:\/\/[^/?#]*:(\d+)(?:[/?#]|$)/.exec(url) ?? [];
  return `https://${new URL(url).hostname}:${port}`;
}

/** An address without its prefix length, if that is the one of its subnet. */
export function withoutPrefix(address: string, subnet: string): string {
  return address.replace(/\/\d+$/, (prefix) => (subnet.endsWith(prefix) ? '' : prefix));
}
