import type { Finding } from '../runtime/finding.js';
import { announcedAddressFindings } from './announcedAddresses.js';
import type { Drain } from './pods.js';
import { podWarnings } from './podWarnings.js';
import type { KubernetesState } from './snapshot.js';
import { volumeServerFindings } from './volumeServers.js';

/** What is down or lost while these nodes are away. Every command that drains shows it beforehand. */
export function drainWarnings(drains: Drain[], state: KubernetesState): Finding[] {
  return [...podWarnings(drains), ...announcedAddressFindings(drains, state), ...volumeServerFindings(drains, state)];
}
