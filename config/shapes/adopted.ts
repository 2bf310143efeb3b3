import { z } from 'zod';
import { text, vmId } from './scalars';

const keep = z
  .array(text)
  .default([])
  .describe('Properties of the VM that stay unchanged, by their names in the Proxmox provider.');

const image = text.describe('Release, schematic and host at its adoption.');

const node = z.strictObject({
  image,
  vmName: text.optional().describe('Like nodes.NAME.vmName, which takes precedence.'),
  keep,
  keepConfiguration: z.boolean().default(false).describe('Whether its machine configuration stays unchanged.'),
  undescribed: z
    .array(text)
    .optional()
    .describe(
      'Its settings that the stack file lacked at its adoption. Each blocks its replacement. Absent: any may be.',
    ),
});

const template = z.strictObject({
  image,
  vmId: vmId.describe('VM id. It may lie outside proxmox.templateIds.'),
  keep,
});

/** Existing nodes and templates that `prox-ops adopt` found. */
export const adopted = z
  .strictObject({
    nodes: z.record(text, node).default({}).describe('Adopted nodes, by name.'),
    templates: z
      .record(text, template)
      .default({})
      .describe('Adopted templates, by slot, host and variant: `a-thor-gpu`.'),
  })
  .describe('What `prox-ops adopt` wrote up to release 0.8. prox-ops removes what it no longer needs.');

export type AdoptedNode = z.infer<typeof node>;
export type AdoptedTemplate = z.infer<typeof template>;
