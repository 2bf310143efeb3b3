import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import { failuresOf } from '../../config/failures/index';
import { VARIABLES } from '../../config/machines/variables';
import { documentsIn } from '../../config/reading/patchText';
import type { Unreadable } from '../../config/reading/textFile';
import { validate } from '../../config/validate';
import { findSecrets } from '../../config/values/secrets';
import { CONFIGURATION_TYPE } from '../../driver/engine/state/state';
import { failureFindings } from '../../driver/plan/rules/failures';
import { meantSecrets } from '../../driver/plan/rules/runningSecrets';
import { twoHosts } from '../support/two-hosts';

const document = (kind: string, fields: object) => ({ apiVersion: 'v1alpha1', kind, ...fields });
const diskKey = (passphrase: unknown, name = 'EPHEMERAL') =>
  document('VolumeConfig', { name, encryption: { provider: 'luks2', keys: [{ slot: 0, static: { passphrase } }] } });
const stack = (...patches: unknown[]) => validate(twoHosts({ 'talos.patches.cluster': patches }));

/** For a cluster that is not built yet. */
const found = (patch: unknown): string[] =>
  failuresOf(stack(patch), '.', undefined, {}, () => false)
    .filter((failure) => failure.found === 'a template or a variable')
    .map((failure) => `${failure.certain}: ${failure.path}: ${failure.message}`);

describe('a placeholder in a patch', () => {
  for (const text of [
    '${DISK_PASSPHRASE}',
    '${DISK_PASSPHRASE:-}',
    '$DISK_PASSPHRASE',
    '$(pass show disk)',
    '{{ .Data.passphrase }}',
    '#{ passphrase }#',
    'ref+sops://keys.sops.yaml#/disk',
    'op://Home Lab/talos/disk',
    'vault:secret/data/talos#disk',
    'ENC[AES256_GCM,data:AAAA,iv:AAAA,tag:AAAA,type:str]',
    '<your passphrase>',
    '${DISK_PASSPHRASE}\n',
  ])
    it(`is refused as a passphrase, and is not called a secret in plain text: ${text.trim()}`, () => {
      const [only = '', ...others] = found(diskKey(text));
      assert.match(only, /^always: talos\.patches\.cluster\.0: ctrl-1 and work-1 .*static\.passphrase .*SOPS/);
      assert.deepEqual([others, only.includes(text.trim()), findSecrets(diskKey(text))], [[], false, []]);
    });

  const keys = [{ name: 'other', secret: 'ref+sops://a#/b' }];
  const cert = '-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n';
  const env = [{ name: 'AWS_SECRET_ACCESS_KEY', value: '${KEY}' }];
  const SECRETS: Record<string, unknown> = {
    'RegistryAuthConfig.password': document('RegistryAuthConfig', { name: 'a.example', password: '${PASSWORD}' }),
    'environment.TS_AUTHKEY': document('ExtensionServiceConfig', { name: 'a', environment: ['TS_AUTHKEY=${KEY}'] }),
    'extraManifestHeaders.Authorization': { cluster: { extraManifestHeaders: { Authorization: 'Bearer ${TOKEN}' } } },
    'env.AWS_SECRET_ACCESS_KEY': { machine: { kubelet: { credentialProviderConfig: { providers: [{ env }] } } } },
    'secretbox.keys.secret': document('KubeEtcdEncryptionConfig', {
      config: { resources: [{ resources: ['secrets'], providers: [{ secretbox: { keys } }] }] },
    }),
    'KubeAPIServerCAConfig.issuingCA.key': document('KubeAPIServerCAConfig', { issuingCA: { cert, key: '${KEY}' } }),
    'EtcdCAConfig.issuingCA.key': document('EtcdCAConfig', { issuingCA: { cert, key: 'op://lab/etcd/key' } }),
    'KubeServiceAccountConfig.issuer.privateKey': document('KubeServiceAccountConfig', {
      issuer: { privateKey: '{{ .key }}' },
    }),
    'static.passphrase': stringify(diskKey('TEXT')).replace('TEXT', '{{ passphrase }}'),
  };
  for (const [setting, patch] of Object.entries(SECRETS))
    it(`is refused once in ${setting}`, () => {
      const [only = '', ...others] = found(patch);
      assert.match(only, new RegExp(`^always: talos.patches.cluster.0: .*${setting} as the secret`));
      assert.deepEqual(others, []);
    });

  it('gets only a warning as a part of a secret, which may be a real one, and as a whole file', () => {
    const file = { machine: { files: [{ op: 'create', path: '/var/a', permissions: 420, content: '${FILE}' }] } };
    for (const patch of [diskKey('x7${a}Kq2'), file]) assert.match(found(patch).join(), /^never: .* as it is/);
  });

  it('is not seen in a real secret, nor where another program fills it in on the node', () => {
    const container = { name: 'a', args: ['${A}'], env: [{ name: 'TOKEN', value: '$(OTHER)' }] };
    for (const patch of [
      ...['$uperman', '$2y$10$abcdefghijk', 'a<b>c', 'pa$(ss)word'].map((text) => diskKey(text)),
      { machine: { pods: [{ spec: { containers: [container] } }] } },
      { cluster: { apiServer: { extraArgs: { 'bind-address': '$(POD_IP)' } } } },
      { cluster: { inlineManifests: [{ name: 'a', contents: 'password: ${PASSWORD}\nuser: a\n' }] } },
    ])
      assert.deepEqual(found(patch), []);
  });

  it('is no variable of prox-ops, unless that has no value for the node', () => {
    const annotated = (note: string) => ({ machine: { nodeAnnotations: { note } } });
    for (const text of ['${node.name}', '$${node.name}']) assert.deepEqual(found(annotated(text)), []);
    assert.match(found(annotated('${node.ipv6}')).join(), /^never: .* no value for \$\{node\.ipv6\}/);
    const advice = found(annotated('{{ .Node.Host }}')).join();
    assert.deepEqual(advice.match(/\$\{.*?\}/g), VARIABLES);
  });

  describe('that is a secret already', () => {
    const stateWith = (running: Record<string, object>) => ({
      joinedNodes: () => Object.keys(running).map((name) => ({ name })) as never,
      ofNode: (name: string) => {
        const machineConfigurationInput = `machine: {}\n---\n${stringify(running[name])}`;
        return (name in running ? [{ type: CONFIGURATION_TYPE, inputs: { machineConfigurationInput } }] : []) as never;
      },
    });
    const KEY = diskKey('${KEY}');
    const planned = async (running: Record<string, object>) => {
      const known = { config: stack(KEY), state: stateWith(running) };
      const place = { workspace: { workDir: '.' } } as never;
      const findings = await failureFindings(place, known, [{ name: 'work-1', action: 'replace' }]);
      return findings.map(({ severity, message, next }) => `${severity}: ${message} ${next?.text}`).join('\n');
    };

    it('does not block the nodes that run it, and gets the safe way to change it', async () =>
      assert.match(
        await planned({ 'ctrl-1': KEY, 'work-1': KEY }),
        /^warning: .*Do not just replace .*another slot.*$/,
      ));

    it('blocks a new node, and a running one that has another text or has it elsewhere', async () => {
      for (const worker of [{}, { 'work-1': diskKey('${OLD}') }, { 'work-1': diskKey('${KEY}', 'STATE') }])
        assert.match(await planned({ 'ctrl-1': KEY, ...worker }), /^warning: .* ctrl-1 .*\nblocker: work-1 would use/);
    });

    it('reaches a new node as a secret of Pulumi, so that it can open an old data disk', () => {
      const isMeant = meantSecrets(stateWith({}), new Map([['v1:AAAA', '${KEY}']]));
      const certain = failuresOf(stack(KEY), '.', undefined, {}, isMeant).map((failure) => failure.certain);
      assert.deepEqual(certain, ['never']);
    });
  });
});

describe('a patch that is a template', () => {
  const FILE = 'files:\n  - content: |\n      {{ .OnPurpose }}\n';

  for (const [title, text, line] of [
    ['a condition of Go', 'mtu: 1500\n{{- if .Node }}\nup: true\n{{- end }}\n', 2],
    ['both branches of Jinja', 'a: 1\n{% if a %}\nmtu: 1500\n{% else %}\nmtu: 9000\n{% endif %}\n', 2],
    ['both branches of makejinja', 'a: 1\n#% if a %#\nmtu: 1500\n#% else %#\nmtu: 9000\n#% endif %#\n', 2],
    ['a value that begins with one', 'a: 1\r\naddress: {{ .Node.IP }}/24\r\n', 2],
    ['one after a file that is a template on purpose', `${FILE}address: {{ .Node.IP }}/24\n`, 4],
  ] as const)
    it(`is named with its line and the variables: ${title}`, () =>
      assert.throws(
        () => documentsIn(text),
        ({ sentence = '' }: Unreadable) =>
          sentence.startsWith(`Line ${line} has a Go or Jinja template`) && sentence.includes('${node.address}'),
      ));

  it('is not blamed for a typing mistake', () => {
    for (const text of [`${FILE}mtu 1500\nup: true\n`, `${FILE}mtu: 1\nmtu: 2\n`])
      assert.throws(
        () => documentsIn(text),
        ({ sentence = '' }: Unreadable) => sentence.startsWith('This is not valid YAML'),
      );
  });

  it('gets a warning where YAML takes it for a comment, but not within a file', () => {
    const doubtsIn = (text: string): string[] => {
      const doubts: string[] = [];
      documentsIn(text, 'Talos', (doubt) => void doubts.push(doubt.found));
      return doubts;
    };
    assert.deepEqual(doubtsIn('a: 1\nhostname: #{ name }#\n'), ['a template at line 2']);
    assert.deepEqual(doubtsIn('content: |\n  #{ name }#\nb: "#{ name }#" # {not one}\n'), []);
  });
});
