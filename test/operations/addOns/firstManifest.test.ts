import assert from 'node:assert/strict';
import { applyManifest, type AdminRequest, type ManifestObject } from '../../../operations/src/addOns/firstManifest';
import { VirtualClock } from '../support/virtualClock';

const ISSUER = { apiVersion: 'cert-manager.io/v1', kind: 'Issuer', metadata: { name: 'ca', namespace: 'certs' } };
const KINDS = [
  { name: 'issuers/status', kind: 'Issuer', namespaced: true },
  { name: 'issuers', kind: 'Issuer', namespaced: true },
];

describe('a manifest of the first build', () => {
  /** The kind is served after 10 seconds. @param answer the status for the object at some time. */
  async function apply(object: ManifestObject, answer: (seconds: number) => number): Promise<string[]> {
    const clock = new VirtualClock();
    const applied: string[] = [];
    const send: AdminRequest = (path, body) => {
      const seconds = clock.elapsed() / 1000;
      if (path === '/apis/cert-manager.io/v1' && seconds >= 10)
        return Promise.resolve({ status: 200, text: JSON.stringify({ resources: KINDS }) });
      const status =
        body === undefined ? (applied.includes(path) ? 200 : 404) : body === object ? answer(seconds) : 201;
      if (status === 201) applied.push(path);
      return Promise.resolve({ status, text: JSON.stringify({ message: `status ${status}` }) });
    };
    await clock.run(applyManifest(send, [object], { clock, timeout: 60 }));
    return applied;
  }

  it('gets its namespace, and waits for its kind and for a webhook', async () => {
    assert.deepEqual(await apply(ISSUER, (seconds) => (seconds < 30 ? 500 : 201)), [
      '/api/v1/namespaces/certs',
      '/apis/cert-manager.io/v1/namespaces/certs/issuers/ca',
    ]);
  });

  it('names an object that is invalid, or whose kind never comes', async () => {
    await assert.rejects(
      apply(ISSUER, (seconds) => (seconds < 30 ? 422 : 201)),
      /did not accept the Issuer ca: status 422/,
    );
    await assert.rejects(
      apply({ ...ISSUER, kind: 'Isuer' }, () => 201),
      /Isuer ca: the cluster does not know this kind/,
    );
  });
});
