import assert from 'node:assert/strict';
import { shouldDeleteSecrets } from '../../../../driver/features/destroy/forget';

describe('the Talos secrets in a teardown', () => {
  afterEach(() => delete process.env['TALOS_DESTROY_SECRETS']);

  it('are deleted only with both the variable and the name of the cluster', () => {
    assert.equal(shouldDeleteSecrets('home', undefined), false);
    assert.throws(() => shouldDeleteSecrets('home', 'home'), /TALOS_DESTROY_SECRETS=1/);
    process.env['TALOS_DESTROY_SECRETS'] = '1';
    assert.throws(() => shouldDeleteSecrets('home', undefined), /--lose-secrets home/);
    assert.throws(() => shouldDeleteSecrets('home', 'other'), /found other/);
    assert.equal(shouldDeleteSecrets('home', 'home'), true);
  });
});
