import { isIP, isIPv6 } from 'node:net';
import { IPv6 } from 'ipaddr.js';

/** An IPv4 or IPv6 network, with its addresses as numbers. */
export interface IpNetwork {
  family: 4 | 6;
  /** First address: the network's own. */
  first: bigint;
  /** Last address. With IPv4: broadcast. */
  last: bigint;
  bits: number;
}

const WIDTH = { 4: 32, 6: 128 };

export function familyOf(address: string): 4 | 6 {
  return address.includes(':') ? 6 : 4;
}

/** An address as it is written in a URL: IPv6 in brackets. */
export function urlHost(address: string): string {
  return isIPv6(address) ? `[${address}]` : address;
}

/** The host of a URL. An IPv6 address has no brackets. */
export function hostOf(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, '');
}

export function addressNumber(address: string): bigint {
  // ipaddr.js would read 010 as octal and 10.1 as 10.0.0.1. Without the short form, it reads ::10.0.0.1 as ::ffff:10.0.0.1.
  const bytes = familyOf(address) === 4 ? address.split('.') : IPv6.parse(shortForm(address)).toByteArray();
  return bytes.map(BigInt).reduce((number, byte) => (number << 8n) | byte);
}

/** Writes IPv6 addresses in their short form, as Talos and Kubernetes do. */
export function addressText(number: bigint, family: 4 | 6 = 4): string {
  if (family === 4) return [24n, 16n, 8n, 0n].map((shift) => (number >> shift) & 0xffn).join('.');
  const groups = Array.from({ length: 8 }, (_, index) => (number >> BigInt(112 - index * 16)) & 0xffffn);
  return shortForm(groups.map((group) => group.toString(16)).join(':'));
}

/** `fd00:1:0:0::5` becomes `fd00:1::5`. */
export function shortForm(ipv6: string): string {
  return hostOf(`http://[${ipv6}]`);
}

/** @param cidr valid CIDR notation; host bits are ignored. */
export function parseNetwork(cidr: string): IpNetwork {
  const [address = '', suffix = ''] = cidr.split('/');
  const family = familyOf(address);
  const bits = Number(suffix);
  const host = BigInt(WIDTH[family] - bits);
  const first = (addressNumber(address) >> host) << host;
  return { family, first, last: first + (1n << host) - 1n, bits };
}

/** `10.0.0.5/24` becomes `10.0.0.0/24`. */
export function networkOf(cidr: string): string {
  const { family, first, bits } = parseNetwork(cidr);
  return `${addressText(first, family)}/${bits}`;
}

export function networkContains({ family, first, last }: IpNetwork, address: string): boolean {
  const number = addressNumber(address);
  return family === familyOf(address) && number >= first && number <= last;
}

/** Whether a text of a patch or of Helm values is a network that `parseNetwork` can read. */
export function isSubnet(text: string): boolean {
  const [, address = '', bits] = /^([^%]*)\/(\d+)$/.exec(text) ?? [];
  return isIP(address) !== 0 && Number(bits) <= WIDTH[familyOf(address)];
}

export function isInSubnets(subnets: string[], address: string): boolean {
  return subnets.some((subnet) => networkContains(parseNetwork(subnet), address));
}

export function subnetCovers(outer: string, inner: string): boolean {
  const [large, small] = [parseNetwork(outer), parseNetwork(inner)];
  return networksOverlap(large, small) && large.bits <= small.bits;
}

export function networksOverlap(left: IpNetwork, right: IpNetwork): boolean {
  return left.family === right.family && left.first <= right.last && right.first <= left.last;
}

/** The address in a /64 that ends with an IPv4 address, in CIDR notation: `fd00:1::10:0:0:5/64`. */
export function withIpv4(cidr: string, ipv4: string): string {
  const { first, bits } = parseNetwork(cidr);
  const groups = ipv4.split('.').reduce((number, byte) => (number << 16n) | BigInt(`0x${byte}`), 0n);
  return `${addressText(first | groups, 6)}/${bits}`;
}
