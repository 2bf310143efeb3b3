import { isAsFound, stackFacts } from './support/facts';
import { noDiskFor } from '../config/images';
import { describeImage, planCluster } from '../config/plan';
import { stackPolicy } from './support/define';
import { imageOf, nodeVms, templateVms } from './support/nodes';

export const nodeTemplatePresent = stackPolicy(
  'node-template-present',
  'A node whose template is missing or has another release is deleted and cannot be recreated.',
  ({ stack, unknowns, report }) => {
    const [templates, config] = [templateVms(stack), stackFacts()];
    unknowns.each(nodeVms(stack), ({ props, name, resource }) => {
      // The program refuses to replace a node without a disk image.
      if (config && noDiskFor(config, name)) return;
      const wanted = props.clone?.vmId;
      const template = templates.find((candidate) => candidate.props.vmId === wanted);
      if (!template)
        report(
          `${name}: expected a template with VM id ${String(wanted)}, found none. Check releases and nodes.${name} in the ` +
            `stack file.`,
          resource.urn,
        );
      else if (imageText(template.props.description) !== imageText(props.description) && !isAsFound(resource.name))
        report(
          `${name}: expected a template of "${imageText(props.description)}", found "${template.props.description ?? ''}" in ` +
            `${template.name}. Put the new release into the other slot with npx prox-ops release.`,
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
        `expected template ${key} (VM id ${vmId}, Talos ${release.talos}, ${variant}, on ${host}), found none. Create the ` +
          `templates of both slots of prox-ops:releases in components/nodeTemplates.ts.`,
      );
    });
  },
);
