import assert from 'node:assert/strict';
import type { Agent, RequestOptions } from 'node:https';
import { KubeConfig } from '@kubernetes/client-node';
import { stringify } from 'yaml';
import { readKubeconfig, type Kubeconfig } from '../../../operations/src/clients/kubeconfig';

const base64 = (text: string) => Buffer.from(text).toString('base64');
const TALOS = {
  cluster: { server: 'https://10.0.0.1:6443/', 'certificate-authority-data': base64('ca') },
  user: { 'client-certificate-data': base64('certificate'), 'client-key-data': base64('key') },
};

describe('kubeconfig', () => {
  const text = ({ cluster, user }: { cluster: object; user: object }): string =>
    stringify({
      'current-context': 'b',
      contexts: [
        { name: 'a', context: { cluster: 'other', user: 'u' } },
        { name: 'b', context: { cluster: 'c', user: 'u' } },
      ],
      clusters: [
        { name: 'other', cluster: { server: 'https://other' } },
        { name: 'c', cluster },
      ],
      users: [{ name: 'u', user }],
    });

  /** Everything that a request uses. */
  async function credentials(config: Kubeconfig): Promise<object> {
    const options: RequestOptions = {};
    await config.applyToHTTPSOptions(options);
    const { ca, cert, key, rejectUnauthorized } = (options.agent as Agent).options;
    const tls = [ca, cert, key].map((bytes) => (bytes as Buffer | undefined)?.toString());
    return { server: config.getCurrentCluster()?.server, tls, rejectUnauthorized, headers: options.headers ?? {} };
  }

  const kinds: Record<string, { cluster: object; user: object }> = {
    'of Talos': TALOS,
    'with a token, without a check of the certificate': {
      cluster: { server: 'https://10.0.0.1:6443', 'insecure-skip-tls-verify': true },
      user: { token: 't' },
    },
    'with a program that creates tokens': {
      ...TALOS,
      user: {
        exec: {
          apiVersion: 'client.authentication.k8s.io/v1',
          command: 'echo',
          args: ['{"apiVersion":"client.authentication.k8s.io/v1","status":{"token":"made"}}'],
        },
      },
    },
    'for another person': { ...TALOS, user: { ...TALOS.user, as: 'admin' } },
  };
  for (const [kind, parts] of Object.entries(kinds))
    it(`gives the same credentials as the official client: one ${kind}`, async () => {
      const official = new KubeConfig();
      official.loadFromString(text(parts));
      assert.deepEqual(await credentials(readKubeconfig(text(parts))), await credentials(official));
    });

  it('must have a current cluster', () => {
    for (const wrong of ['', 'kind: Config', text(TALOS).replace('current-context: b', 'current-context: c')])
      assert.throws(() => readKubeconfig(wrong), /current context/);
  });

  it('never sends credentials without TLS, unless the user allows it', async () => {
    const parts = { cluster: { server: 'http://10.0.0.1' }, user: { token: 't' } };
    await assert.rejects(credentials(readKubeconfig(text(parts))), /HTTP protocol is not allowed/);
  });
});
