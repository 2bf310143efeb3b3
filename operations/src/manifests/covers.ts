import { isMapping, mapping } from '../runtime/values.js';

/**
 * Whether a live object has everything that its manifest has. It may have more: the API server adds defaults, and others add
 * containers or labels. A list of flags must be the same.
 */
export function covers(live: unknown, wanted: unknown): boolean {
  if (Array.isArray(wanted)) {
    const entries: unknown[] = Array.isArray(live) ? live : [];
    if (wanted.some(isMapping)) return wanted.every((one) => entries.some((entry) => covers(entry, one)));
    return wanted.length === entries.length && wanted.every((one, index) => one === entries[index]);
  }
  if (isMapping(wanted)) return Object.entries(wanted).every(([key, value]) => covers(mapping(live)[key], value));
  // The API server leaves out empty values.
  return wanted === live || wanted === null || wanted === undefined || (!wanted && live === undefined);
}
