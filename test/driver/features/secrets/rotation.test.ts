import assert from 'node:assert/strict';
import { talosClient } from '../../../../driver/engine/state/stateEntries';
import { plain, secret, type Deployment, type StateEntry } from '../../../../driver/engine/state/deployment';
import { agesOf, rotationText } from '../../../../driver/features/secrets/ages';
import { bundleDifferences } from '../../../../driver/features/secrets/bundle';
import type { HeldSecrets } from '../../../../driver/features/secrets/held';
import { lostPrivileges } from '../../../../driver/features/secrets/proxmoxToken';
import { clientCredentialsIn, withCredentials, withCredentialsOf } from '../../../../driver/engine/repairs/credentials';
import { someSecrets } from '../../../support/secrets-bundle';

const TALOSCONFIG = 'context: c\ncontexts: {c: {ca: newca, crt: newcrt, key: newkey}}\n';
const KUBECONFIG = [
  'current-context: x',
  'contexts: [{name: x, context: {cluster: k, user: u}}]',
  'clusters: [{name: k, cluster: {server: "https://k:6443", certificate-authority-data: kca}}]',
  'users: [{name: u, user: {client-certificate-data: kcrt, client-key-data: kkey}}]',
].join('\n');

function entry(type: string, outputs: Record<string, unknown>, more: Partial<StateEntry> = {}): StateEntry {
  return { urn: `urn:${type}`, type, custom: true, protect: true, outputs, ...more };
}

/** The engine marks either only the key as secret, or the whole object. */
function state(marked: 'key' | 'whole'): Deployment {
  const old = { caCertificate: 'ca', clientCertificate: 'crt', clientKey: secret('key') };
  const clientConfiguration = marked === 'key' ? old : secret(plain(old));
  const machineSecrets = { cluster: { id: 'id', secret: secret('cluster secret') } };
  const kubernetes = { host: 'h', caCertificate: 'kca', clientCertificate: 'old', clientKey: secret('old') };
  const resources = [
    entry('talos:machine/secrets:Secrets', { clientConfiguration: 'doomed' }, { urn: 'urn:doomed', delete: true }),
    entry('talos:machine/secrets:Secrets', { machineSecrets, clientConfiguration }),
    entry('talos:cluster/kubeconfig:Kubeconfig', {
      kubeconfigRaw: secret('old'),
      kubernetesClientConfiguration: kubernetes,
    }),
    entry('other', { clientConfiguration: 'theirs' }),
  ];
  return { version: 3, deployment: { resources } };
}

describe('client credentials in a state', () => {
  const rotated = (marked: 'key' | 'whole') =>
    withCredentials(state(marked), { talosconfig: TALOSCONFIG, kubeconfig: KUBECONFIG });

  for (const marked of ['key', 'whole'] as const) {
    it(`are replaced without other changes, and stay secret (${marked})`, () => {
      const after = rotated(marked);
      const changed = bundleDifferences(state(marked), after);
      assert.ok(
        changed.every((path) => /^deployment\.resources\.[12]\.outputs\./.test(path)),
        changed.join(),
      );
      assert.ok(changed.every((path) => !path.includes('machineSecrets')));
      const [, held] = after.deployment.resources ?? [];
      const { clientConfiguration } = held?.outputs as { clientConfiguration: Record<string, unknown> };
      assert.deepEqual(plain(clientConfiguration), {
        caCertificate: 'newca',
        clientCertificate: 'newcrt',
        clientKey: 'newkey',
      });
      assert.deepEqual(
        marked === 'key' ? clientConfiguration.clientKey : clientConfiguration,
        secret(marked === 'key' ? 'newkey' : plain(clientConfiguration)),
      );
    });
  }

  it('can be restored without undoing what another run changed since', () => {
    const since = rotated('key');
    since.deployment.resources?.push(entry('new', { made: 'by another run' }));
    const restored = withCredentialsOf(state('key'), since);
    assert.deepEqual(restored.deployment.resources?.slice(0, -1), state('key').deployment.resources);
    assert.equal(restored.deployment.resources?.at(-1)?.type, 'new');
  });

  it('can be compared with the stack outputs', () => {
    const before = clientCredentialsIn(state('key').deployment.resources ?? []);
    const after = clientCredentialsIn(rotated('key').deployment.resources ?? []);
    assert.deepEqual(before, { clientCertificate: 'crt', kubeconfig: 'old' });
    assert.deepEqual(after, { clientCertificate: 'newcrt', kubeconfig: KUBECONFIG });
  });

  it('cause an error if they are missing', () => {
    assert.throws(() => clientCredentialsIn([]), /no resource of type talos:machine\/secrets:Secrets/);
    assert.throws(() => talosClient('context: a\ncontexts: {b: {}}'), /expected ca, crt and key/);
  });
});

describe('a new Proxmox token', () => {
  const present = { '/': { 'VM.Audit': 1, 'VM.Allocate': 1 }, '/mapping': { 'Mapping.Use': 0 } };

  it('may have more permissions than the old one', () => {
    assert.deepEqual(lostPrivileges(present, { ...present, '/storage': { 'Datastore.Audit': 1 } }), []);
  });

  it('lacks permissions, which are listed by path and privilege', () => {
    assert.deepEqual(lostPrivileges(present, { '/': { 'VM.Audit': 1 } }), ['/ VM.Allocate', '/mapping Mapping.Use']);
  });
});

describe('the result of a rotation', () => {
  it('explains that the old certificate stays valid and that copies need no update, without any secrets', async () => {
    const bundle = await someSecrets();
    const held = (crt: string, tokenSince: Date): HeldSecrets => ({
      bundle,
      protected: true,
      clientCertificate: crt,
      kubeconfigCertificate: bundle.certs.k8s.crt,
      tokenSince,
    });
    const other = await someSecrets();
    const old = agesOf(held(bundle.certs.os.crt, new Date('2026-01-01')), new Date('2026-11-29'));
    const now = agesOf(held(other.certs.os.crt, new Date('2026-11-29')), new Date('2026-11-29'));
    const certificate = old.find(({ name }) => name.includes('talosconfig')) ?? assert.fail();
    now[0] = { ...certificate, expires: new Date('2027-11-29') };
    const { table, facts } = rotationText(old, now, 'root@pam!old');
    assert.ok(facts[0]?.includes(`access until ${certificate.expires?.toISOString().slice(0, 10)}`));
    assert.match(facts.join('\n'), /root@pam!old .*stays valid/);
    assert.match(facts.join('\n'), /you need no new one/);
    assert.match(table, /Proxmox API token +│ 332 +│ 0 /);
    const text = table + facts.join('\n');
    for (const { key } of Object.values(bundle.certs)) assert.equal(text.includes(key), false);
  });
});
