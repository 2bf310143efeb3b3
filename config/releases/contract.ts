import semver from 'semver';
import type { Release, StackConfig } from '../schema';
import { CONTRACTS, type Contract } from '../shapes/talos';

/**
 * The contract of a machine configuration is the Talos minor release that it was written for. Newer releases read it too,
 * but from v1.14 on Talos refuses the settings of older ones. So it stays what it was at the first build.
 */

/** The newest contract that a Talos release reads and prox-ops writes. */
export function newestContract(talos: string): Contract {
  const readable = CONTRACTS.filter((contract) => semver.minor(`${contract}.0`) <= semver.minor(talos));
  return readable.at(-1) ?? CONTRACTS[0];
}

/** The same among those that have the settings of Kubernetes in the main document. */
export function newestOlderContract(talos: string): Contract {
  const newest = newestContract(talos);
  return hasDocumentForm(newest) ? 'v1.13' : newest;
}

/** Stack files from before this key follow the release within the older form, until `prox-ops release` fixes the contract. */
export function contractOf({ talos }: Pick<StackConfig, 'talos'>, release: Pick<Release, 'talos'>): Contract {
  return talos.contract ?? newestOlderContract(release.talos);
}

/** Since v1.14, Talos generates documents in place of most sections of the main one. */
export function hasDocumentForm(contract: Contract): boolean {
  return semver.gte(`${contract}.0`, '1.14.0');
}

/** Since v1.12, the hostname is in a separate document, which older releases do not know. */
export function hasHostnameDocument(contract: Contract): boolean {
  return semver.gte(`${contract}.0`, '1.12.0');
}
