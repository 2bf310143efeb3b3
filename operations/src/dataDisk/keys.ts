import type { TalosVolume } from '../clients/talosOutput.js';
import { type Finding, findingsAbout } from '../runtime/finding.js';
import { outsideSystemDisk } from '../storage/dataDisk.js';

const { blocker } = findingsAbout('storage');

/**
 * Encrypted volumes on a node's data disk that its next machine could not open. Talos writes keys to a volume only when it
 * opens it, so its status counts, and the patches do not. @param hasNewUuid the next VM gets another SMBIOS UUID.
 */
export function unopenableVolumes(node: string, volumes: readonly TalosVolume[], hasNewUuid = false): Finding[] {
  return outsideSystemDisk(volumes)
    .filter(({ id }) => /^[ur]-/.test(id))
    .flatMap(({ id, encryption }) => {
      const trouble =
        encryption && troubleWith(encryption, `npx prox-ops up and npx prox-ops reboot ${node}`, hasNewUuid);
      const about = { node, object: `volume ${id.slice(2)}`, expected: 'a key that the next machine has, too' };
      return trouble ? [blocker({ ...about, ...trouble })] : [];
    });
}

function troubleWith(
  { keys, lockedToState, unwritten }: NonNullable<TalosVolume['encryption']>,
  apply: string,
  hasNewUuid: boolean,
): Pick<Finding, 'found' | 'remedy'> | undefined {
  const found = (why: string): string => `the next machine could not open it, because ${why}`;
  if (lockedToState)
    return {
      found: found('its key needs a secret on the system disk (lockToState)'),
      remedy:
        `keep that key with lockToState: true, add a key without it in another slot, and run ${apply}. ` +
        'Then remove the first key, and run both again',
    };
  const tied = hasNewUuid ? ['tpm', 'nodeID'] : ['tpm'];
  if (keys.every((kind) => tied.includes(kind)))
    return {
      found: found(
        keys.includes('nodeID') ? "its key is made from the VM's UUID, which changes" : "its key is in the VM's TPM",
      ),
      remedy: `add a key of the kind static or kms in another slot, and run ${apply}`,
    };
  const failed = unwritten.filter((message) => !message.includes('TPMKeyHandler'));
  if (failed.length === 0 || !keys.some((kind) => tied.includes(kind))) return undefined;
  return {
    found: found(`Talos could not write its other key (${failed.join('; ')})`),
    remedy: `correct that key, and run ${apply}`,
  };
}
