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

/** Stack files from before this key follow the release, until `prox-ops release` fixes the contract. */
export function contractOf({ talos }: Pick<StackConfig, 'talos'>, release: Pick<Release, 'talos'>): Contract {
  return talos.contract ?? newestContract(release.talos);
}

/** Since v1.12, the hostname is in a separate document, which older releases do not know. */
export function hasHostnameDocument(contract: Contract): boolean {
  return semver.gte(`${contract}.0`, '1.12.0');
}
