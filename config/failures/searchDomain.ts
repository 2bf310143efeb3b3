import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import { listOf, valueAt } from '../reading/values';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

const PATCH = '{ apiVersion: v1alpha1, kind: ResolverConfig, searchDomains: { domains: [] } }';

/** From Talos 1.14 on, only a list of search domains keeps out that of DHCP. The probe of the health checks cannot notice it. */
export function searchDomainOfDhcp({ config, node, documents, setting }: PatchedMachine): Problem[] {
  const resolver = documents.find(({ kind }) => kind === 'ResolverConfig');
  const hasList =
    valueAt(resolver, ['searchDomains', 'domains']) !== undefined ||
    listOf(setting('machine.network.searchDomains')).length > 0;
  if (!config.cluster.dhcp || !readsNewForm(node.release.talos) || hasList) return [];
  return [
    new Problem(
      ['cluster', 'dhcp'],
      'a list of search domains',
      'the search domain of DHCP',
      (nodes) =>
        `Pods on ${nodes} may get wrong addresses for outside names, because Talos v1.14 and later give them the search domain of ` +
        'your DHCP server, which may have a wildcard record.',
      { remedy: `List the search domains that you want, or none, with this patch in talos.patches.cluster: ${PATCH}` },
    ),
  ];
}
