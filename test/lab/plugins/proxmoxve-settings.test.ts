import assert from 'node:assert/strict';
import { ProxmoxProvider } from '../../../lab/plugins/proxmoxve/provider.js';
import { PluginClient } from './plugin-client.js';

describe('the settings of the emulated proxmoxve plugin', () => {
  let plugin: PluginClient;

  before(async () => {
    plugin = await PluginClient.start(new ProxmoxProvider(), { endpoint: '' });
  });

  after(() => plugin.close());

  it('reports an invalid endpoint or token, but not the token itself', async () => {
    await assert.rejects(plugin.configure({ endpoint: 'http://odin:8006' }), /expected an https:\/\/ address/);
    await assert.rejects(
      plugin.configure({ endpoint: 'https://127.0.0.1:8006', apiToken: 'secret-thing' }),
      (error: Error) => {
        assert.match(error.message, /USER@REALM!TOKENID=UUID/);
        assert.doesNotMatch(error.message, /secret-thing/);
        return true;
      },
    );
  });
});
