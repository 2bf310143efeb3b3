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
    if (name === PREDICTABLE_NAMES) values = own[0] === '' ? [] : values.filter((value) => !own.includes(value));
  }
  return !['0', 'no', 'false', 'off'].includes(values.at(-1) ?? '');
}

export function isPredictableName(name: string): boolean {
  return name.startsWith('en');
}

/** Whether a text names the NIC, or one of its VLANs like ens19.30. */
export function namesNic(text: string, name: string): boolean {
  return text.split(/\\[nt]|[^\w-]/).includes(name);
}
