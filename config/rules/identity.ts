import { isInSlot, templateSlots } from '../nodes/conditions';
import { ownTags, reservedTags, planNics } from '../plan';
import { Problem } from '../problem';
import { claimedTwice, nodeClaims, nodeEntries, rule, nodeRule, type StackFileRule } from './rule';

/** Ids, MAC addresses, tags and names of VMs. Proxmox does not report duplicates of any of them. */
export const IDENTITY_RULES: StackFileRule[] = [
  rule(['nodes'], (config) => claimedTwice('VM id', nodeClaims(config, 'vmId'))),

  // A generated MAC has 24 bits of a hash: with a few hundred NICs, two can be equal.
  rule(['cluster', 'proxmox', 'networks', 'nodes'], (config) => {
    const claims = nodeEntries(config).flatMap(([name, node]) =>
      planNics(config, name, node).map(({ mac, network }) => ({
        at: network === undefined ? ['nodes', name, 'mac'] : ['nodes', name, 'networks', network],
        value: mac,
        owner: name,
      })),
    );
    return claimedTwice('MAC address', claims);
  }),

  nodeRule(['proxmox'], function* (name, { vmId }, config) {
    for (const { first, last } of templateSlots(config.proxmox).filter((slot) => isInSlot(slot, vmId)))
      yield new Problem(
        ['nodes', name, 'vmId'],
        `an id outside the template slot ${first}-${last}`,
        String(vmId),
        `The VM id ${vmId} is reserved for templates (${first}-${last}, from proxmox.templateIds). ` +
          'Choose an id outside this range.',
      );
  }),

  rule(['proxmox'], function* ({ proxmox: { templateIds, hosts } }) {
    const width = hosts.length * 2;
    const firstIds = Object.values(templateIds);
    for (const [index, first] of firstIds.entries())
      for (const earlier of firstIds.slice(0, index))
        if (Math.abs(earlier - first) < width)
          yield new Problem(
            ['proxmox', 'templateIds'],
            `slots at least ${width} ids apart (two per host)`,
            `${earlier} and ${first}`,
            `The templates that start at ${earlier} and at ${first} would get the same VM ids. ` +
              `Choose numbers at least ${width} apart: each host needs two.`,
          );
  }),

  nodeRule([], function* (name) {
    if (/^talos-v\d+-\d+-\d+/.test(name))
      yield new Problem(
        ['nodes', name],
        'a name that does not begin like that of a template',
        name,
        'prox-ops would mistake this node for a template, because their names begin alike. Choose another name.',
      );
  }),

  nodeRule(['cluster'], function* (name, node, config) {
    for (const [index, tag] of node.tags.entries()) {
      const at = ['nodes', name, 'tags', index];
      // A tag that the node gets anyway does no harm. Another one of ours would mislead.
      if (reservedTags(config, node).includes(tag) && !ownTags(config, node).includes(tag))
        yield new Problem(at, 'a tag that prox-ops does not set itself', tag);
      else if (node.tags.indexOf(tag) < index) yield new Problem(at, 'each tag once', tag);
    }
  }),
];
