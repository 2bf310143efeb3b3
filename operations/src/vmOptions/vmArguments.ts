import { valueAt } from '../runtime/values.js';

/** Arguments of a VM as the program has set them. In the state, `__defaults` names those that the provider has added. */
export function withoutDefaults(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutDefaults);
  if (typeof value !== 'object' || value === null) return value;
  const { __defaults: defaults = [], ...own } = value as { __defaults?: string[] };
  const set = Object.entries(own).filter(([key]) => !defaults.includes(key));
  return Object.fromEntries(set.map(([key, part]) => [key, withoutDefaults(part)]));
}

/** Whether one of these `networkDevices` loses its slot or its MAC. Proxmox then unplugs it, whatever uses it. */
export function unplugsNic(before: unknown, after: unknown): boolean {
  const macOf = (nics: unknown, slot: number): string => String(valueAt(nics, [slot, 'macAddress'])).toLowerCase();
  return Array.isArray(before) && before.some((_, slot) => macOf(before, slot) !== macOf(after, slot));
}
