import type { VmOptions } from './vmOptions.js';

/** Removes `net.ifnames=0`, with which the platform nocloud calls NICs eth0, eth1 and so on. */
export const PREDICTABLE_NAMES = '-net.ifnames';

/**
 * Whether NICs are named after their PCI slots, like ens18, when Talos adds these kernel arguments to those of a platform.
 * Talos groups the arguments by name before it applies them. Of several values, udev takes the last one.
 */
export function hasPredictableNames(kernelArgs: string[], platform = 'nocloud'): boolean {
  const given = kernelArgs.flatMap((text) => text.split(/\s+/)).map((argument) => argument.split('='));
  let values = platform === 'metal' ? [] : ['0'];
  for (const name of new Set(given.map(([first]) => first))) {
    const own = given.filter(([first]) => first === name).map(([, value = '']) => value);
    if (name === 'net.ifnames') values = [...values, ...own];
    // `-net.ifnames` removes all values, and `-net.ifnames=0` only that one.
    if (name === PREDICTABLE_NAMES) values = own[0] === '' ? [] : values.filter((value) => !own.includes(value));
  }
  return !['0', 'no', 'false', 'off'].includes(values.at(-1) ?? '');
}

export function isPredictableName(name: string): boolean {
  return name.startsWith('en');
}

/** Whether a text names the NIC, or one of its VLANs like ens19.30. In JSON, an escaped line break or tab ends a word, too. */
export function namesNic(text: string, name: string): boolean {
  return text.split(/\\[nt]|[^\w-]/).includes(name);
}

/** The NICs of a VM. */
export interface VmNics {
  count: number;
  isPredictable: boolean;
}

/** The names that udev gives to the NICs of Proxmox, in the PCI slots from 18 on. */
export const NAME_BY_SLOT = /(?<![\w-])en(?:p[06])?s(?:1[89]|2[0-3])(?![\w-])/;

/**
 * Whether a name is one that Linux gives to NICs, and none of these has it. Other names may be those of bonds or aliases.
 * @param name may be that of a VLAN like `eth0.30`, or end with Cilium's wildcard `+`.
 */
export function isAbsentNic(name: string, { count, isPredictable }: VmNics): boolean {
  // eth1, eth0.30, eth+ and ens18 are such names. ethos is not.
  const [, prefix, number] = /^(en|eth)(?:(\d+)|[opsx]\w*)?(?:\.\d+|\+)?$/.exec(name) ?? [];
  if (prefix === undefined || /^eth[opsx]/.test(name)) return false;
  if (prefix === 'en') return !isPredictable;
  return isPredictable || Number(number ?? 0) >= count;
}

/**
 * The parts of a message like "This patch names the NIC ens18, but FACT. REMEDY."
 * @param key of the stack file with the kernel arguments of the VM.
 */
export function presentNics(absent: string, { isPredictable }: VmNics, key: string): [fact: string, remedy: string] {
  if (isPredictable)
    return ['a new VM calls its NICs after their slots, like ens18', `Remove ${PREDICTABLE_NAMES} from ${key}`];
  if (isPredictableName(absent))
    return ['a new VM calls its NICs eth0, eth1 and so on', `Add ${PREDICTABLE_NAMES} to ${key}`];
  return ['a new VM has fewer NICs, and the first one is eth0', "Add the NIC to the node's networks"];
}

/** By the number of the NIC, in lower case. */
export function macsOf(options: VmOptions): string[] {
  const macs: string[] = [];
  for (const [option, { macaddr }] of Object.entries(options))
    if (macaddr !== undefined) macs[Number(option.slice('net'.length))] = macaddr.toLowerCase();
  return macs;
}
