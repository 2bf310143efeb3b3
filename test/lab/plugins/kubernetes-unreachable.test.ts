import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { KubernetesProvider } from '../../../lab/plugins/kubernetes/provider.js';
import type { PropertyMap } from '../../../lab/plugins/protocol/values.js';
import { settings } from './kubernetes-settings.js';
import { ownTemporaryFolder } from './own-temporary-folder.js';
import { PluginClient } from './plugin-client.js';

const CONFIG = 'kubernetes:core/v1:ConfigMap';

/** Nothing listens on port 1. */
function kubeconfig(server = 'https://127.0.0.1:1'): string {
  return JSON.stringify({
    'current-context': 'c',
    clusters: [{ name: 'c', cluster: { server } }],
    contexts: [{ name: 'c', context: { cluster: 'c', user: 'u' } }],
    users: [{ name: 'u', user: { token: 't' } }],
  });
}

describe('kubernetes plugin with an unreachable API', () => {
  ownTemporaryFolder();
  const object = (data: PropertyMap): PropertyMap => ({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'settings', namespace: 'default' },
    data,
  });

  it('leaves its kubeconfig in the temporary folder, as the real one does', async () => {
    (await PluginClient.start(new KubernetesProvider(), settings(kubeconfig()))).close();
    const files = readdirSync(tmpdir()).filter((name) => /^kubeconfig\d+$/.test(name));
    assert.ok(files.some((name) => readFileSync(join(tmpdir(), name), 'utf8') === kubeconfig()));
  });

  it('keeps inputs and state unchanged', async () => {
    const plugin = await PluginClient.start(new KubernetesProvider(), settings(kubeconfig()));
    try {
      const { inputs } = await plugin.check(CONFIG, object({ a: '2' }), object({ a: '1' }));
      assert.deepEqual(inputs, object({ a: '1' }));
    } finally {
      plugin.close();
    }
  });

  it('never creates anything if the API did not answer when it was configured', async () => {
    const server = createServer((_request, response) => void response.end('{}'));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    await new Promise((resolve) => server.close(resolve));
    const address = settings(kubeconfig(`http://127.0.0.1:${port}`));
    const plugin = await PluginClient.start(new KubernetesProvider(), address);
    try {
      await assert.rejects(plugin.create(CONFIG, object({})), /cluster is unreachable: unable to load schema/);
      server.listen(port, '127.0.0.1');
      await once(server, 'listening');
      await assert.rejects(plugin.create(CONFIG, object({})), /cluster is unreachable: unable to load schema/);
    } finally {
      plugin.close();
      server.close();
    }
  });

  it('treats another identifier as another cluster, but not another address', () => {
    const provider = new KubernetesProvider();
    const [here, there] = [settings(kubeconfig()), settings(kubeconfig('https://127.0.0.2:1'))];
    const named = (config: PropertyMap, clusterIdentifier: string): PropertyMap => ({ ...config, clusterIdentifier });
    assert.deepEqual(provider.diffConfig(named(here, 'a'), named(there, 'a')).replaces, []);
    assert.deepEqual(provider.diffConfig(named(here, 'a'), named(here, 'b')).replaces, ['clusterIdentifier']);
  });
});
