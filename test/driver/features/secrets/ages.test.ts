import assert from 'node:assert/strict';
import { agesOf, KUBECONFIG, PROXMOX_TOKEN, TALOSCONFIG } from '../../../../driver/features/secrets/ages';
import type { SecretsBundle } from '../../../../driver/features/secrets/bundle';
import { someSecrets } from '../../../support/secrets-bundle';

const DAY = 86_400_000;

describe('ages of the Talos secrets', () => {
  let bundle: SecretsBundle;

  before(async () => {
    bundle = await someSecrets();
  });

  const dueIn = (days: number) => {
    const clients = { clientCertificate: bundle.certs.os.crt, kubeconfigCertificate: bundle.certs.k8s.crt };
    const held = { bundle, protected: true, created: new Date(), tokenSince: new Date(), ...clients };
    return agesOf(held, new Date(Date.now() + days * DAY + 60_000));
  };

  it('lists each secret once, without its value', () => {
    const ages = dueIn(0);
    assert.equal(new Set(ages.map(({ name }) => name)).size, ages.length);
    assert.equal(ages.length, 12);
    const text = JSON.stringify(ages);
    for (const { key } of Object.values(bundle.certs)) assert.equal(text.includes(key), false);
    assert.equal(text.includes(bundle.cluster.secret), false);
  });

  it('marks only the secrets that a routine command renews as due, from the 91st day', () => {
    assert.ok(dueIn(90).every(({ due }) => !due));
    const due = dueIn(91).filter((age) => age.due);
    assert.deepEqual(
      due.map(({ name }) => name),
      [TALOSCONFIG, KUBECONFIG, PROXMOX_TOKEN],
    );
  });

  it('marks a CA as due before it expires', () => {
    const ca = (days: number) => dueIn(days).find(({ name }) => name === 'certs.etcd')!;
    const left = Math.floor((ca(0).expires!.getTime() - Date.now()) / DAY);
    assert.deepEqual([ca(left - 40).due, ca(left - 20).due], [false, true]);
  });

  it('counts the age of imported secrets from the creation of their CAs', () => {
    const ages = agesOf({ bundle, protected: true }, new Date(Date.now() + 7 * DAY + 60_000));
    assert.deepEqual([...new Set(ages.map(({ days, due }) => `${days} ${due}`))], ['7 false']);
  });
});
