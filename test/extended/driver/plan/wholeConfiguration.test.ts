import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import { valueAt } from '../../../../config/reading/values';
import { bundleText, type SecretsBundle } from '../../../../driver/features/secrets/bundle';
import { provideTalosctl } from '../../../../driver/engine/access/talosctl';
import { shownConfiguration } from '../../../../driver/cli/commands/configRender';
import { secretForms } from '../../../../driver/run/secretFilter';
import { checkStackText } from '../../../../driver/stack/stackDocument';
import { requireValid } from '../../../../driver/stack/stackFile';
import { someSecrets } from '../../../support/secrets-bundle';
import { smallStack } from '../../../support/small-stack';
import { encrypted, useSops } from '../../../support/sops';
import { folders } from '../../../support/typed-stacks';

function textsIn(value: unknown): string[] {
  return typeof value === 'string' ? [value] : Object.values(value as object).flatMap(textsIn);
}

describe('the whole machine configuration of a node', () => {
  const folder = folders();
  let bundle: SecretsBundle;
  useSops();

  before(async () => {
    await provideTalosctl();
    bundle = await someSecrets();
  });

  interface Given {
    plaintexts?: Record<string, string>;
    files?: Record<string, string>;
    talos?: string;
  }

  function shown(patches: unknown[], { plaintexts = {}, files = {}, talos = 'v1.12.4' }: Given = {}) {
    const releases = { active: 'a', a: { talos, kubernetes: 'v1.34.1' } };
    const sections = Object.entries(smallStack({ talos: { patches: { cluster: patches } }, releases }));
    const text = stringify({ config: Object.fromEntries(sections.map(([key, value]) => [`prox-ops:${key}`, value])) });
    const config = requireValid(checkStackText(text, folder(files), true), 'the stack file');
    const sources = { config, state: { resources: () => [] }, bundle: bundleText(bundle) };
    return shownConfiguration({ ...sources, plaintexts: new Map(Object.entries(plaintexts)) }, 'c1');
  }

  function assertLacks(documents: unknown[], secrets: string[]): void {
    const text = JSON.stringify(documents);
    for (const form of secrets.flatMap((secret) => [secret, ...secretForms(secret).filter(({ length }) => length > 8)]))
      assert.ok(!text.includes(form), `It has ${form}.`);
  }

  it('has the defaults of Talos, the settings of prox-ops and the patches', async () => {
    const [main, ...others] = await shown([{ machine: { sysctls: { 'vm.swappiness': '17' } } }]);
    assert.equal(valueAt(main, ['machine', 'sysctls', 'vm.swappiness']), '17');
    assert.equal(valueAt(main, ['cluster', 'apiServer', 'image']), 'registry.k8s.io/kube-apiserver:v1.34.1');
    assert.equal(valueAt(main, ['machine', 'ca', 'key']), '(hidden)');
    assert.ok(others.some((document) => valueAt(document, ['hostname']) === 'c1'));
  });

  it('has no value of the bundle', async () => assertLacks(await shown([]), textsIn(bundle)));

  it('has none in the documents of Talos 1.14 either', async () => {
    const trim = { apiVersion: 'v1alpha1', kind: 'FilesystemTrimConfig', interval: '24h' };
    const documents = await shown([trim], { talos: 'v1.14.0' });
    assert.ok(documents.some((document) => valueAt(document, ['kind']) === trim.kind));
    assertLacks(documents, textsIn(bundle));
  });

  it('has no encrypted value of a patch, whatever its name and its length', async () => {
    const plaintexts = { a: 'hush', b: 'rack of the secret cellar', c: 'https://logs.example.com/a path/zq7' };
    const machine = {
      nodeLabels: { site: { secure: 'a' } },
      nodeAnnotations: { place: { secure: 'b' } },
      registries: { mirrors: { 'example.com': { endpoints: [{ secure: 'c' }] } } },
    };
    const documents = await shown([{ machine }], { plaintexts });
    assertLacks(documents, [...Object.values(plaintexts), 'zq7']);
    assert.equal(valueAt(documents[0], ['machine', 'nodeLabels', 'site']), '(hidden)');
  });

  it('has the settings of a patch that is encrypted as a whole, but not their values', async () => {
    const whole =
      'machine: { nodeLabels: { room: attic7 } }\n---\nmachine: { kubelet: { extraConfig: { maxPods: 4714 } } }';
    const documents = await shown([{ secure: 'a' }], { plaintexts: { a: whole } });
    assertLacks(documents, ['attic7', '4714']);
    assert.equal(valueAt(documents[0], ['machine', 'nodeLabels', 'room']), '(hidden)');
    assert.equal(valueAt(documents[0], ['machine', 'kubelet', 'extraConfig', 'maxPods']), '(hidden)');
  });

  for (const text of ['hush: [hush', 'hush', '@hush.yaml'])
    it(`is refused without quoting it if an encrypted patch is "${text}"`, () =>
      assert.rejects(shown([{ secure: 'a' }], { plaintexts: { a: text } }), ({ message }: Error) => {
        assert.match(message, /An encrypted entry of .* is not the YAML/);
        return !message.includes('hush');
      }));

  it('has no value of a file that sops has encrypted', async () => {
    const patch = 'machine: { nodeLabels: { site: psst }, kubelet: { extraConfig: { maxPods: 4713 } } }';
    const documents = await shown(['@secret.yaml'], { files: { 'secret.yaml': encrypted(patch) } });
    assertLacks(documents, ['psst', '4713']);
    assert.equal(valueAt(documents[0], ['machine', 'kubelet', 'extraConfig', 'maxPods']), '(hidden)');
  });

  it('has no files, variables and passwords, although the stack file has them in plain text', async () => {
    const machine = { env: { DSN: 'mum1' }, files: [{ path: '/var/a', op: 'create', content: 'mum2' }] };
    assertLacks(await shown([{ machine }]), ['mum1', 'mum2']);
  });
});
