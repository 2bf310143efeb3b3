import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { REPOSITORY } from './support/stack-files';

const PRODUCT = ['backend', 'components', 'config', 'driver', 'operations/src', 'policies', 'tools'];

describe('the exported types of the product', () => {
  it('have a name each that no other one has', () => {
    const files = PRODUCT.flatMap((folder) =>
      readdirSync(join(REPOSITORY, folder), { recursive: true, encoding: 'utf8' }).map((file) => join(folder, file)),
    ).filter((file) => file.endsWith('.ts') && !file.includes('node_modules'));
    const declared = files.flatMap((file) => {
      const text = readFileSync(join(REPOSITORY, file), 'utf8');
      return [...text.matchAll(/^export (?:abstract )?(?:interface|type|class) (\w+)/gm)].map(([, name]) => name);
    });
    assert.ok(declared.length > 500);
    assert.deepEqual(
      declared.filter((name, index) => declared.indexOf(name) !== index),
      [],
    );
  });
});
