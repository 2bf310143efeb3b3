import { z } from 'zod';
import { stackShape, STACK_KEYS } from './schema';
import { SECRET_KEYS } from './values/secretKeys';
import { DEFAULTS } from './reading/defaults';
import { mapping, valueAt } from './reading/values';
import { patch } from './shapes/talos';

type JsonSchema = Record<string, unknown>;

/** JSON Schema (draft 7, for editors) of a stack file. It does not include the rules across fields. */
export function stackFileSchema(): JsonSchema {
  const { properties, required, additionalProperties } = stackSchema();
  const ours = Object.fromEntries(STACK_KEYS.map((key) => [`prox-ops:${key}`, (properties as JsonSchema)[key]]));
  const secrets = Object.fromEntries(
    Object.entries(SECRET_KEYS).map(([key, what]) => [`prox-ops:${key}`, encrypted(what)]),
  );
  return {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Stack file of prox-ops',
    type: 'object',
    properties: {
      config: {
        type: 'object',
        description: 'Durations are seconds, memory is MiB, disks are GiB.',
        properties: { ...ours, ...secrets },
        required: (required as string[]).map((key) => `prox-ops:${key}`),
        // Configuration of Pulumi and of its providers.
        patternProperties: { '^(?!prox-ops:)[^:]+:[^:]+': {} },
        additionalProperties,
      },
      encryptionsalt: { type: 'string', description: 'Written by Pulumi: salt of the passphrase.' },
      encryptedkey: { type: 'string', description: 'Written by Pulumi: key of the secrets provider.' },
      secretsprovider: { type: 'string', description: 'Who encrypts the secrets of this stack.' },
      environment: { description: 'Pulumi ESC environments.' },
    },
    required: ['config'],
    additionalProperties: false,
  };
}

function stackSchema(): JsonSchema {
  const schema = z.toJSONSchema(stackShape, {
    target: 'draft-7',
    io: 'input',
    override: ({ zodSchema, jsonSchema }) => (zodSchema === patch ? allowText(jsonSchema) : tidy(jsonSchema)),
  });
  for (const { section, key, text } of DEFAULTS) {
    const owner = mapping(schema.properties?.[section]);
    const property = mapping(valueAt(owner, ['properties', key]));
    owner.required = (owner.required as string[]).filter((name) => name !== key);
    property.description = `${String(property.description)} Default: ${text}.`;
  }
  // A node without a VM needs neither of these keys, and a cluster of such nodes neither of these sections.
  schema.required = (schema.required ?? []).filter((name) => name !== 'proxmox' && name !== 'roles');
  const node = mapping(valueAt(schema.properties, ['nodes', 'additionalProperties']));
  const ofVm = ['vmId', 'host'];
  node.required = (node.required as string[]).filter((name) => !ofVm.includes(name));
  Object.assign(node, { if: { required: ['metal'] }, then: { required: ['uuid'] }, else: { required: ofVm } });
  return schema;
}

/** Removes formats that editors do not know and that a pattern repeats, and limits without effect. */
function tidy(schema: z.core.JSONSchema.BaseSchema): void {
  if (schema.pattern !== undefined) delete schema.format;
  if (schema.maximum === Number.MAX_SAFE_INTEGER) delete schema.maximum;
}

function allowText(schema: z.core.JSONSchema.BaseSchema): void {
  delete schema.type;
  schema.anyOf = [{ type: 'object' }, { type: 'string' }];
}

function encrypted(description: string): JsonSchema {
  return {
    type: 'object',
    description,
    properties: { secure: { type: 'string', description: 'Written by `prox-ops secrets set`.' } },
    required: ['secure'],
    additionalProperties: false,
  };
}
