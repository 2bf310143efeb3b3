import assert from 'node:assert/strict';
import { join } from 'node:path';
import { encrypted } from '../support/sops';
import { folders } from '../support/typed-stacks';
import { configuration, Recording } from './support/recording';

describe('Talos secrets that sops has encrypted', () => {
  const folder = folders();

  it('are not given to the provider, and no new ones are created in their place', async () => {
    const config = configuration();
    config.talos.importSecrets = join(folder({ 'secrets.yaml': encrypted('cluster: {}') }), 'secrets.yaml');
    const { opts } = (await Recording.of(config)).get('prox-ops-secrets');
    assert.equal(opts.import, undefined);
    const [hook] = opts.hooks?.beforeCreate ?? [];
    assert.ok(typeof hook === 'object');
    await assert.rejects(async () => hook.callback({} as never), /npx prox-ops secrets import /);
  });
});
