import type { Settings } from '../runtime/contract/contract.js';
import type { LastCopy } from './backend.js';
import { listSetting } from '../runtime/findings/loss.js';
import { boundName, covers } from '../runtime/findings/lossNames.js';

export type AcceptanceSettings = Pick<Settings, 'expendableVolumes' | 'safeDrivers'>;

/** The name that accepts the loss of this copy. A volume can outlive the disk that had its data, and be filled again. */
export function lossNameOf({ name, uid, machine }: Pick<LastCopy, 'name' | 'uid' | 'machine'>): string {
  return boundName(name, uid, machine);
}

const GONE = 'gone ';

/**
 * Gives the copies on a VM that is gone another id, because a backup of that VM has the same machine id. The consent to delete
 * the VM still counts after its deletion.
 */
export function withIdsOfGoneVm(copies: readonly LastCopy[], node: string, settings: Settings): LastCopy[] {
  const isGone = settings.goneNodes?.includes(node) === true;
  return copies.map((copy) => {
    const { machine = '' } = copy;
    return isGone && !machine.startsWith(GONE) && !isLossAccepted(copy, settings)
      ? { ...copy, machine: GONE + machine }
      : copy;
  });
}

/** The entry of the stack file that accepts the loss of the volume, or that its CSI driver is not known. */
export function acceptedBy(
  copy: LastCopy,
  { expendableVolumes = [], safeDrivers = [] }: AcceptanceSettings,
): string | undefined {
  const entry = expendableVolumes.find((pattern) => isNamedBy(copy, pattern));
  if (entry !== undefined) return listSetting('expendableVolumes', [entry]);
  return copy.driver !== undefined && safeDrivers.includes(copy.driver)
    ? listSetting('safeDrivers', [copy.driver])
    : undefined;
}

/** Whether the VM may be deleted with this copy. */
export function isLossAccepted(copy: LastCopy, settings: AcceptanceSettings): boolean {
  return copy.dispensable !== undefined || acceptedBy(copy, settings) !== undefined;
}

/**
 * How to accept those of the names that are not accepted yet; undefined if all are. A pattern must spell the name up to
 * its dot (`rook-ceph/osd.*`), so that one for claims never counts.
 */
export function missingConsent(
  names: readonly string[],
  { expendableVolumes = [] }: AcceptanceSettings,
): string | undefined {
  const accepts = (name: string, pattern: string): boolean =>
    pattern.startsWith(name.slice(0, name.indexOf('.') + 1)) && covers(pattern, name);
  const missing = names.filter((name) => !expendableVolumes.some((pattern) => accepts(name, pattern)));
  return missing.length > 0 ? `--set rollout.expendableVolumes=${missing.join(',')}` : undefined;
}

function isNamedBy(copy: LastCopy, entry: string): boolean {
  const { storageClass, wholeSystem } = copy;
  if (wholeSystem) return lossNameOf(copy) === entry;
  return (
    covers(entry, lossNameOf(copy)) || (storageClass !== undefined && covers(entry, `storageClass:${storageClass}`))
  );
}
