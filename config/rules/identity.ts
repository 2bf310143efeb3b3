import { isInSlot, templateSlots } from '../nodes/conditions';
import { reservedTags, planNics } from '../plan';
import { Problem } from '../problem';
import { claimedTwice, nodesOf, rule, type Rule } from './rule';

/** Ids, MAC addresses, tags and names of VMs. Proxmox does not report duplicates of any of them. */
export const IDENTITY_RULES: Rule[] = [
  rule(['nodes'], (config) => {
    const claims = nodesOf(config).map(([name, { vmId }]) => ({
      at: ['nodes', name, 'vmId'],
      value: vmId,
      owner: name,
    }));
    return claimedTwice('VM id', claims);
  }),

  // A generated MAC has 24 bits of a hash: with a few hundred NICs, two can be equal.
  rule(['cluster', 'proxmox', 'networks', 'nodes'], (config) => {
    const claims = nodesOf(config).flatMap(([name, node]) =>
      planNics(config, name, node).map(({ mac, network }) => ({
        at: network === undefined ? ['nodes', name, 'mac'] : ['nodes', name, 'networks', network],
        value: mac,
        owner: name,
      })),
    );
    return claimedTwice('MAC address', claims);
  }),

  rule(['proxmox', 'nodes'], (config) =>
    nodesOf(config).flatMap(([name, { vmId }]) =>
      templateSlots(config.proxmox)
        .filter((slot) => isInSlot(slot, vmId))
        .map(({ first, last }) => {
          const expected = `an id outside the template slot ${first}-${last}`;
          return new Problem(
            ['nodes', name, 'vmId'],
            expected,
            String(vmId),
            `The VM id ${vmId} is reserved for templates (${first}-${last}, from proxmox.templateIds). ` +
              'Choose an id outside this range.',
          );
        }),
    ),
  ),

  rule(['proxmox'], ({ proxmox: { templateIds, hosts } }) => {
    const width = hosts.length * 2;
    const expected = `slots at least ${width} ids apart (two per host)`;
    return Object.values(templateIds).flatMap((first, index, all) =>
      all
        .slice(0, index)
        .filter((earlier) => Math.abs(earlier - first) < width)
        .map(
          (earlier) =>
            new Problem(
              ['proxmox', 'templateIds'],
              expected,
              `${earlier} and ${first}`,
              `The templates that start at ${earlier} and at ${first} would get the same VM ids. ` +
                `Choose numbers at least ${width} apart: each host needs two.`,
            ),
        ),
    );
  }),

  rule(['nodes'], (config) =>
    nodesOf(config)
      .filter(([name]) => /^talos-v\d+-\d+-\d+/.test(name))
      .map(
        ([name]) =>
          new Problem(
            ['nodes', name],
            'a name that does not begin like that of a template',
            name,
            'prox-ops would mistake this node for a template, because their names begin alike. Choose another name.',
          ),
      ),
  ),

  rule(['cluster', 'nodes'], (config) =>
    nodesOf(config).flatMap(([name, node]) => {
      const own = reservedTags(config, node);
      return node.tags.flatMap((tag, index) => {
        if (!own.includes(tag) && node.tags.indexOf(tag) === index) return [];
        const expected = own.includes(tag) ? 'a tag that prox-ops does not set itself' : 'each tag once';
        return [new Problem(['nodes', name, 'tags', index], expected, tag)];
      });
    }),
  ),
];
