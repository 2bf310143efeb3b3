import { OWN_CODE, stackPolicy } from './support/define';
import { isLeftAlone, stackFacts } from './support/facts';
import { noDiskFor } from '../config/nodes/images';
import { describeImage, planCluster } from '../config/plan';
import { imageOf, nodeVms, templateVms } from './support/nodes';

export const nodeTemplatePresent = stackPolicy(
  'node-template-present',
  'A node whose template is missing or has another release is deleted and cannot be recreated.',
  ({ stack, unknowns, report }) => {
    const [templates, config] = [templateVms(stack), stackFacts()];
    unknowns.each(nodeVms(stack), ({ props, name, resource }) => {
      // The program refuses to replace a node without a disk image.
      if ((config && noDiskFor(config, name)) || isLeftAlone(resource, 'clone')) return;
      const wanted = props.clone?.vmId;
      const template = templates.find((candidate) => candidate.props.vmId === wanted);
      if (!template)
        report(
          `${name}: Its VM could not be created, because there is no template with the VM id ${String(wanted)}. ` +
            `Check releases and nodes.${name} in the stack file.`,
          resource.urn,
        );
      else if (
        imageText(template.props.description) !== imageText(props.description) &&
        ![template.resource, resource].some((vm) => isLeftAlone(vm, 'description'))
      )
        report(
          `${name}: Its VM would start with the wrong release, because the template ${template.name} has ` +
            `"${template.props.description ?? ''}" instead of "${imageText(props.description)}". Put the new ` +
            'release into the other slot: npx prox-ops release',
          resource.urn,
        );
    });
  },
);

/** The part of a node's description that its template has too. */
function imageText(description = ''): string {
  const image = imageOf(description);
  return image ? describeImage(image.talos, image.schematic) : description;
}

export const previousReleaseBootable = stackPolicy(
  'previous-release-bootable',
  'Without the templates of both release slots, a failed release cannot be rolled back.',
  ({ stack, unknowns, report }) => {
    const config = stackFacts();
    if (!config || nodeVms(stack).length === 0) return;
    const present = templateVms(stack);
    unknowns.each(planCluster(config).templates, ({ key, vmId, host, variant, release }) => {
      if (present.some(({ props }) => props.vmId === vmId)) return;
      report(
        `No node could be created or rolled back from the template ${key} (VM id ${vmId}, Talos ` +
          `${release.talos}, ${variant}, on ${host}), because it is missing. ${OWN_CODE}`,
      );
    });
  },
);
