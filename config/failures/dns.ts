import { isIP } from 'node:net';
import { readsNewForm } from '@prox-ops/operations/talosForm/newParts';
import { textsIn, listOf, valueAt } from '../reading/values';
import { isInSubnets, isSubnet } from '../values/ip';
import { withoutDecrypted } from '../reading/sops';
import { Problem } from '../problem';
import type { PatchedMachine } from './machine';

/** A DNS cache that runs on each node listens on such an address. */
const LINK_LOCAL = ['169.254.0.0/16', 'fe80::/10'];
/** The address of CoreDNS in the default subnets of Talos and of prox-ops. Any other one may be the user's own server. */
const OF_DEFAULTS = ['10.96.0.10', '10.43.0.10'];

/** The kubelet gives pods a DNS address outside the service subnet, so it cannot be that of CoreDNS. */
export function foreignDnsAddress({ config, setting, placeOf }: PatchedMachine): Problem[] {
  const given = [
    textsIn([setting('machine.kubelet.extraArgs.cluster-dns')].flat()).flatMap((list) => list.split(',')),
    textsIn(setting('machine.kubelet.extraConfig.clusterDNS')),
    textsIn(setting('machine.kubelet.clusterDNS')),
  ].find((list) => list.length > 0);
  const subnets = textsIn(setting('cluster.network.serviceSubnets') ?? ['10.96.0.0/12']).filter(isSubnet);
  const outside = (given ?? []).filter(
    (address) => isIP(address) !== 0 && !isInSubnets([...subnets, ...LINK_LOCAL], address),
  );
  const [first] = outside;
  if (first === undefined || subnets.length === 0) return [];
  const isCertain = given?.every(
    (address) =>
      outside.includes(address) && OF_DEFAULTS.includes(address) && !isInSubnets([config.cluster.subnet], address),
  );
  const [found, services] = [withoutDecrypted(outside.join(', ')), withoutDecrypted(subnets.join(', '))];
  return [
    new Problem(
      placeOf(first, 'machine.kubelet'),
      `a DNS address in ${services}`,
      found,
      (nodes) =>
        `Pods on ${nodes} ${isCertain ? 'would resolve no names' : 'may not resolve the names of Services'}, because their DNS address ${found} is outside the service subnet ${services}.`,
      {
        certain: isCertain ? 'always' : 'never',
        remedy:
          'Remove the address, and pods will use CoreDNS. Before the first build, you can change cluster.serviceSubnets instead.',
      },
    ),
  ];
}

/** Talos silently skips a name server that is not an IP address. */
export function wrongNameServers({ setting, placeOf }: PatchedMachine): Problem[] {
  const wrong = textsIn(setting('machine.network.nameservers')).filter((address) => isIP(address) === 0);
  return wrong.map(
    (address) =>
      new Problem(
        placeOf(address, 'machine.network.nameservers'),
        'an IP address',
        withoutDecrypted(address),
        (nodes) =>
          `Talos ignores the name server ${withoutDecrypted(address)} on ${nodes}, because it is not an IP address.`,
        { remedy: 'Correct it.' },
      ),
  );
}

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
