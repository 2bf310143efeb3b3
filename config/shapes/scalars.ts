import { isIPv6 } from 'node:net';
import { z } from 'zod';
import { shortForm } from '../values/ip';

/**
 * Values that several parts of the stack file share. Durations are seconds, memory is MiB, disks are GiB.
 * Each has a message with the expected value. issues.ts adds what was found.
 */

/** IPv6 addresses are compared as text with those that Talos reports. */
const written = (text: string): string =>
  text.replace(/^[^/]+/, (address) => (isIPv6(address) ? shortForm(address) : address));
const isShort = (text: string): boolean => written(text) === text;
const SHORT = { error: ({ input }: { input?: unknown }) => `expected its short form, ${written(String(input))}` };

export const ip = z.union([z.ipv4(), z.ipv6()], { error: 'expected an IP address' }).refine(isShort, SHORT);
export const cidr = z
  .union([z.cidrv4(), z.cidrv6()], { error: 'expected a network in CIDR notation, like 10.0.0.0/24 or fd00:1::/64' })
  .refine(isShort, SHORT);

/** Text that matches a pattern. @param expected for the message, without the word 'expected'. */
export function form(pattern: RegExp, expected: string): z.ZodString {
  const error = `expected ${expected}`;
  return z.string({ error }).regex(pattern, { error });
}

/** The lowest bit of the first byte marks a multicast address, which no NIC can have. */
export const mac = form(
  /^[0-9A-F][02468ACE](:[0-9A-F]{2}){5}$/,
  'a unicast MAC address in upper case, like BC:24:11:AF:26:D4',
);

export const proxmoxTag = form(/^[a-z0-9_][a-z0-9_.+-]*$/, 'a Proxmox tag (lower-case letters, digits and _.+-)');

export const version = form(/^v\d+\.\d+\.\d+(-(alpha|beta|rc)\.\d+)?$/, 'a pinned version like v1.12.0');

export const dnsLabel = form(
  /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/,
  'a DNS label (lower-case letters, digits and hyphens)',
);

/** The names that Proxmox accepts. */
export const bridge = form(/^[\w.-]{1,15}$/, 'the name of a bridge, like vmbr0');
export const storage = form(/^[A-Za-z][\w.-]*[A-Za-z0-9]$/, 'the ID of a Proxmox storage, like local-lvm');
export const pool = form(/^\w[\w.-]*(\/[\w.-]+){0,2}$/, 'the ID of a Proxmox pool (letters, digits and _.-)');

export function mappingId(kind: string): z.ZodString {
  return form(/^[A-Za-z][\w-]+$/, `the ID of a ${kind} mapping (a letter, then letters, digits and _-)`);
}

export const device = form(/^\/dev\/\S+$/, 'a device path like /dev/sdb');

export const text = form(/\S/, 'text');

/** Text that YAML reads as another type unless it is quoted. */
export const quoted = z.string({ error: 'expected text; put numbers and truth values in quotes' });

/** A whole number within limits. */
export function whole(minimum: number, maximum?: number): z.ZodNumber {
  const limits = maximum === undefined ? `of at least ${minimum}` : `from ${minimum} to ${maximum}`;
  const error = `expected a whole number ${limits}`;
  const atLeast = z.number({ error }).int({ error }).min(minimum, { error });
  return maximum === undefined ? atLeast : atLeast.max(maximum, { error });
}

export const vmId = whole(100, 999_999_999);
export const vlanId = whole(1, 4094);
export const mtu = whole(1280, 65_520);
export const seconds = whole(1);

export const flag = z.boolean({ error: 'expected true or false' });

/** One of some words. */
export function oneOf<const T extends readonly string[]>(...words: T) {
  return z.enum(words, { error: `expected one of ${words.join(', ')}` });
}

/** A URL of some protocols. */
export function url(...protocols: string[]): z.ZodURL {
  const error = `expected a URL with ${protocols.join(' or ')}`;
  const pattern = `^(${protocols.join('|')}):\\/\\/`;
  // The JSON Schema needs a pattern, because it has no protocols.
  return z.url({ protocol: new RegExp(`^(${protocols.join('|')})$`), error }).meta({ pattern });
}

/** The address of Proxmox. A proxy may serve it below a path. Each client adds /api2/json, and a browser adds a fragment. */
export const proxmoxUrl = url('https').overwrite((value) => value.replace(/(\/api2\/json\/?)?([?#].*)?$/, ''));

export const slot = oneOf('a', 'b');
export const role = oneOf('controlplane', 'worker');
const VARIANT = 'the name of a variant (lower-case letters, digits and hyphens)';
export const variant = z.union([oneOf('standard', 'gpu'), form(/^[a-z]([-a-z0-9]{0,30}[a-z0-9])?$/, VARIANT)], {
  error: `expected ${VARIANT}`,
});

export type Slot = z.infer<typeof slot>;
export type StackFileRole = z.infer<typeof role>;
export type Variant = z.infer<typeof variant>;
