import { readFileSync } from 'node:fs';

/**
 * A fault: PROX_OPS_PLUGIN_WRONG_DIFF names a VM for which every update gets a replacement that no preview shows. A diff
 * request does not say whether it is part of a preview, but the command line of the engine does.
 */
export function hasWrongDiff(vmName: string): boolean {
  if (vmName === '' || process.env['PROX_OPS_PLUGIN_WRONG_DIFF'] !== vmName) return false;
  return readFileSync(`/proc/${process.ppid}/cmdline`, 'utf8').split('\0').includes('up');
}
