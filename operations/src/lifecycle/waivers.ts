import { omit } from 'es-toolkit/object/omit';
import { pick } from 'es-toolkit/object/pick';
import type { Settings } from '../runtime/contract/contract.js';

/*
 * A delete gets the settings that its resource was last updated with, and the owner may have added or withdrawn a waiver since. A
 * run passes the current settings. In a direct `pulumi up`, the engine diffs the nodes' identities first, in the same process.
 */

const WAIVERS = [
  'expendableVolumes',
  'safeDrivers',
  'acceptMissing',
  'acceptedCephWarnings',
  'evictUnmanagedPods',
] as const;

let current: Partial<Settings> = {};

export function noteWaivers(settings: Settings): void {
  current = pick(settings, WAIVERS);
}

/** An update that has diffed no identity waives nothing. */
export function withCurrentWaivers<Inputs extends { settings: Settings }>(inputs: Inputs): Inputs {
  return { ...inputs, settings: { ...omit(inputs.settings, WAIVERS), evictUnmanagedPods: false, ...current } };
}
