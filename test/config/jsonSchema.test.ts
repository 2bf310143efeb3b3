import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import Ajv from 'ajv';
import { parse } from 'yaml';
import { stackFileSchema } from '../../config/jsonSchema';
import { REPOSITORY } from '../support/stack-files';
import { invalidStack } from './invalidStacks';
import { REFUSALS } from './refusals';

/** Files with an invalid value. The others break only rules across fields. */
const WRONG_SHAPE = [
  'cpu-type-unknown',
  'host-name-invalid',
  'bridge-name-too-long',
  'storage-name-invalid',
  'pci-mapping-name-invalid',
  'endpoint-without-tls',
  'expendable-volume-without-namespace',
  'gitops-path-outside',
  'gitops-repository-over-http',
  'label-not-quoted',
  'mac-of-a-group',
  'missing-key',
  'missing-section',
  'no-namespace',
  'node-name-not-dns',
  'number-too-small',
  'pack-with-absolute-path',
  'probe-image-without-tag',
  'runner-alone',
  'runner-image-unpinned',
  'safe-driver-with-a-path',
  'silences-service',
  'window-hours-as-number',
  'suspend-flux-name',
  'token-in-plain-text',
  'certificate-not-pem',
  'webhook-in-plain-text',
  'two-pod-subnets',
  'unknown-key',
  'unknown-key-of-host',
  'unknown-key-of-node',
  'unknown-key-of-override',
  'unknown-section',
  'unknown-top-key',
  'version-not-pinned',
  'wrong-type-list',
  'wrong-type-mapping',
  'wrong-type-number',
  'wrong-word',
];

/** These are refused before a schema can check their values. */
const NOT_YAML = [
  'alias-without-anchor',
  'duplicate-key',
  'non-breaking-space',
  'merge-conflict',
  'not-yaml',
  'tab-as-indentation',
  'too-many-aliases',
];

describe('config/jsonSchema', () => {
  const committed = readFileSync(join(REPOSITORY, 'config/schemas/stack.schema.json'), 'utf8');
  const accepts = new Ajv({ strict: false }).compile(JSON.parse(committed) as object);
  const read = (...path: string[]) => parse(readFileSync(join(REPOSITORY, ...path), 'utf8')) as unknown;

  it('is committed in its current version (npm run schema)', () => {
    assert.deepEqual(JSON.parse(committed), stackFileSchema());
  });

  for (const stack of ['Pulumi.prod.yaml', 'Pulumi.lab.yaml'])
    it(`accepts ${stack}`, () => {
      assert.equal(accepts(read(stack)), true, JSON.stringify(accepts.errors));
    });

  it('accepts every valid file', () => {
    for (const file of readdirSync(join(REPOSITORY, 'test/fixtures/valid')))
      assert.equal(accepts(read('test/fixtures/valid', file)), true, `${file}: ${JSON.stringify(accepts.errors)}`);
  });

  it('refuses invalid values, and leaves rules across fields to prox-ops', () => {
    const judged = Object.keys(REFUSALS).filter((name) => !NOT_YAML.includes(name));
    const refused = judged.filter((name) => !accepts(parse(invalidStack(name))));
    assert.deepEqual(refused.sort(), [...WRONG_SHAPE].sort());
  });

  it('has a description for every key', () => {
    assert.deepEqual(withoutDescription(stackFileSchema(), ''), []);
  });

  it('is referenced by Pulumi.prod.yaml', () => {
    const [first] = readFileSync(join(REPOSITORY, 'Pulumi.prod.yaml'), 'utf8').split('\n');
    assert.equal(first, '# yaml-language-server: $schema=config/schemas/stack.schema.json');
  });
});

/** Paths of properties without a description. */
function withoutDescription(schema: unknown, path: string): string[] {
  if (schema === null || typeof schema !== 'object') return [];
  const { properties, items, additionalProperties } = schema as Record<string, object | undefined>;
  const inside = Object.entries(properties ?? {}).flatMap(([key, value]: [string, { description?: string }]) => {
    const at = `${path}/${key}`;
    return [...(value.description === undefined ? [at] : []), ...withoutDescription(value, at)];
  });
  return [
    ...inside,
    ...withoutDescription(items, `${path}/*`),
    ...withoutDescription(additionalProperties, `${path}/*`),
  ];
}
