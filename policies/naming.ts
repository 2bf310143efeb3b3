import { named } from '@prox-ops/operations/runtime/words';
import { vmNameOf } from '../config/plan';
import { proxmoxTag } from '../config/shapes/scalars';
import { OWN_CODE, resourcePolicy } from './support/define';
import { isLeftAlone, stackFacts } from './support/facts';
import { nodeNameOf, type VmProps } from './support/nodes';
import { VM } from './support/types';

export const vmNames = resourcePolicy(
  'vm-names',
  'A VM whose name differs from its node’s is easily deleted by mistake.',
  [VM],
  ({ resource, report }) => {
    if (isLeftAlone(resource, 'name')) return;
    const { name, template } = resource.props as VmProps;
    const node = nodeNameOf(resource);
    const wanted = vmNameOf(stackFacts(), node);
    if (template === true) {
      if (name?.startsWith('talos-') !== true)
        report(
          `${resource.name}: This template is easy to mistake for another VM, because its name is ` +
            `${name ?? 'missing'} instead of talos-RELEASE-VARIANT-HOST. ${OWN_CODE}`,
        );
    } else if (name !== wanted)
      report(
        `${node}: Its VM is easy to delete by mistake, because its name is ${name ?? 'missing'} instead of ` +
          `${wanted}. ${OWN_CODE}`,
      );
  },
);

export const vmTags = resourcePolicy(
  'vm-tags',
  'Backups and firewall rules select VMs by tag, and prox-ops finds its own VMs by them.',
  [VM],
  ({ resource, settings, report }) => {
    if (isLeftAlone(resource, 'tags')) return;
    const props = resource.props as VmProps;
    const tags = Array.from(props.tags ?? []);
    const name = nodeNameOf(resource);
    const where = props.template === true ? OWN_CODE : `Set nodes.${name}.tags.`;
    const { required = [] } = settings;
    const cluster = stackFacts()?.cluster.name;
    const own = props.template === true ? ['template'] : [...(cluster === undefined ? [] : [cluster]), ...required];
    for (const wanted of new Set(['prox-ops', ...own]))
      if (!tags.includes(wanted))
        report(
          `${name}: Whatever selects VMs by the tag ${wanted} would miss this one, which has ` +
            `${named(tags, Infinity) || 'no tags'}. ${where}`,
        );
    if (props.template !== true && tags.filter((tag) => tag === 'controlplane' || tag === 'worker').length !== 1)
      report(
        `${name}: The role of this VM is unclear, because it needs either the tag controlplane or worker, ` +
          `and has ${named(tags, Infinity) || 'no tags'}. ${OWN_CODE}`,
      );
    // Proxmox changes tags to lower case, and the provider then reports a difference each time.
    for (const invalid of tags.filter((tag) => !proxmoxTag.safeParse(tag).success))
      report(
        `${name}: Proxmox would change or refuse the tag ${invalid}, because a tag may have only lower-case ` +
          `letters, digits and the signs _.+- in it. ${where}`,
      );
    if (new Set(tags).size < tags.length)
      report(
        `${name}: Every update would show a change, because one of its tags (${tags.join(', ')}) occurs ` +
          `twice. ${where}`,
      );
  },
);
