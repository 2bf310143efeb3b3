import assert from 'node:assert/strict';
import { differenceOf } from '../../../driver/plan/machines/configuration';
import { settingChanges } from '@prox-ops/operations/talosForm/valueChanges';
import { isSecret, mapTexts } from '../../../driver/plan/machines/shown';

const pod = (container: object): object => ({ spec: { containers: [container] } });
const encrypted = (document: object): unknown => mapTexts(document, [], (text, at) => (isSecret(at, text) ? '' : text));

const WITH_SECRETS: Record<string, unknown>[] = [
  { machine: { env: { DSN: 'hush' }, files: [{ content: 'hush' }], install: { extraKernelArgs: ['a.pass=hush'] } } },
  { machine: { logging: { destinations: [{ extraTags: { tenant: 'hush' } }] } } },
  { cluster: { extraManifestHeaders: { A: 'hush' }, extraManifests: ['https://hush@example.com/a.yaml'] } },
  { kind: 'EnvironmentConfig', variables: { DB_PASS: 'hush', DSN: 'hush', PIN: 4711 } },
  { kind: 'KubeExternalManifestConfig', headers: { 'X-Id': 'hush' }, url: 'https://example.com/a?sig=hush' },
  { kind: 'KubeInlineManifestConfig', manifest: '{ stringData: { a: hush } }' },
  { kind: 'KubeStaticPodConfig', pod: pod({ args: ['-p', 'hush'], env: [{ name: 'A', value: 'hush' }] }) },
  { kind: 'KubeFlannelCNIConfig', backendExtraConfig: { PSK: 'hush' } },
  { kind: 'ContainerConfig', entrypoint: ['login', 'hush'], environment: ['A=hush'] },
  { kind: 'EtcFileConfig', contents: 'hush' },
  { kind: 'RegistryAuthConfig', password: 4711, identityToken: 'hush' },
  { kind: 'SideroLinkConfig', apiUrl: 'https://example.com?jointoken=hush', uniqueToken: 'hush' },
];

describe('secrets in a machine configuration', () => {
  for (const document of WITH_SECRETS)
    it(`are neither shown nor adopted in plain text: ${JSON.stringify(document).slice(0, 40)}`, () => {
      for (const without of [[], [{ kind: document['kind'] }]]) {
        const changes = [...settingChanges([document], without), ...settingChanges(without, [document])];
        assert.ok(changes.length > 0);
        assert.doesNotMatch(JSON.stringify(changes.map((one) => differenceOf('w1', one))), /hush|4711/);
      }
      assert.doesNotMatch(JSON.stringify(encrypted(document)), /hush|4711/);
    });

  it('do not include addresses, or numbers that must stay numbers', () => {
    const document = {
      variables: { http_proxy: 'http://10.0.0.1:3128', no_proxy: 'localhost,10.0.0.0/8' },
      pod: pod({ env: [{ name: 'address', value: '192.168.1.100' }] }),
      config: { profiles: [{ pluginConfig: [{ args: { type: 'MostAllocated', weight: 1 } }] }] },
      adUserPortKey: 5,
    };
    assert.deepEqual(encrypted(document), document);
  });
});
