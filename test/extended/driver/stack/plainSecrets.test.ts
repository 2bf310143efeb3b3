import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { checkStackFile, problemLine } from '../../../../driver/stack/stackFile';
import { ensureTools } from '../../../../tools/index';
import { smallStack } from '../../../support/small-stack';
import { REPOSITORY } from '../../../support/stack-files';
import { temporaryFolder } from '../../../tools/fakes';

const REGISTRY = {
  machine: { registries: { config: { 'a.example': { auth: { username: 'a', password: 'hush' } } } } },
};
const MANIFEST = 'apiVersion: v1\nkind: Secret\nmetadata: { name: a }\nstringData: { seed: hush }\n';
const SERVICE = 'apiVersion: v1alpha1\nkind: ExtensionServiceConfig\nname: a\nenvironment: [TS_AUTHKEY=hush]\n';

describe('secrets in plain text', function () {
  this.timeout(300_000);
  const folder = temporaryFolder();
  const write = (name: string, text: string) => writeFileSync(join(folder.path, name), text);

  function writeStack(parts: Parameters<typeof smallStack>[0], others = {}): void {
    const sections = Object.entries(smallStack(parts)).map(([key, value]) => [`prox-ops:${key}`, value]);
    write('Pulumi.home.yaml', stringify({ config: { ...Object.fromEntries(sections), ...others } }));
  }

  async function warnings(): Promise<string[]> {
    const checked = await checkStackFile(join(folder.path, 'Pulumi.home.yaml'));
    assert.deepEqual(checked.problems, []);
    assert.doesNotMatch(JSON.stringify(checked.warnings), /hush/);
    return checked.warnings.map(problemLine);
  }

  it('get one warning for each file, and no refusal', async () => {
    write('patch.yaml', SERVICE);
    write('secret.yaml', MANIFEST);
    write('values.yaml', 'adminPassword: hush');
    write('cilium.yaml', `${readFileSync(join(REPOSITORY, 'cilium.yaml'), 'utf8')}\nazure: { clientSecret: hush }\n`);
    const chart = { chart: 'oci://a.example/a', version: '1.18.2' };
    writeStack({
      cluster: { name: 'home', subnet: '192.0.2.0/24', gateway: '192.0.2.1', cni: 'cilium' },
      talos: { patches: { cluster: ['@patch.yaml'], worker: ['patch.yaml'] } },
      bootstrap: [{ manifest: 'secret.yaml' }, { ...chart, name: 'a', namespace: 'a', values: 'values.yaml' }],
      cilium: { ...chart, values: 'cilium.yaml' },
    });
    assert.deepEqual(
      (await warnings()).map((line) => /^line \d+, \S+ (.*) in plain text/.exec(line)?.[1]),
      [
        'patch.yaml has a secret named TS_AUTHKEY',
        'secret.yaml has the data of a Kubernetes Secret',
        'values.yaml has a secret named adminPassword',
        'cilium.yaml has a secret named clientSecret',
      ],
    );
  });

  it('get a warning in a file of sops only if it has left them readable', async () => {
    const encrypted = 'ENC[AES256_GCM,data:Zq7=,type:str]';
    const sopsFile = (value: string) => stringify({ machine: { env: { A_TOKEN: value } }, sops: { mac: encrypted } });
    write('whole.yaml', sopsFile(encrypted));
    write('half.yaml', sopsFile('hush'));
    writeStack({ node: { patches: ['@whole.yaml', '@half.yaml'] } });
    assert.match(
      (await warnings()).join('\n'),
      /^line \d+, prox-ops:nodes\.c1\.patches\.1: half\.yaml .*encrypted_regex.*$/,
    );
  });

  it('are encrypted by the command of their warning, which changes no value', async () => {
    const patches = [SERVICE, REGISTRY, { cluster: { inlineManifests: [{ name: 'a', contents: MANIFEST }] } }];
    write('Pulumi.yaml', 'name: prox-ops\nruntime: nodejs\n');
    writeStack({ talos: { patches: { cluster: patches } } }, { 'cloudflare:apiToken': 'hush' });
    const { pulumi } = await ensureTools(['pulumi']);
    const env = {
      ...{ PATH: [dirname(pulumi), process.env.PATH].join(delimiter), PULUMI_SKIP_UPDATE_CHECK: 'true' },
      ...{ PULUMI_HOME: folder.path, PULUMI_BACKEND_URL: `file://${folder.path}`, PULUMI_CONFIG_PASSPHRASE: 'test' },
    };
    const shell = (command: string, input = '') =>
      execFileSync('sh', ['-c', command], { cwd: folder.path, env, input, encoding: 'utf8', stdio: 'pipe' });
    const found = await warnings();
    assert.equal(found.length, 4);
    shell('pulumi stack init home');
    for (const [index, value] of [SERVICE, 'hush', MANIFEST, 'hush'].entries()) {
      write('FILE', value);
      // `prox-ops env` would install the provider plugins.
      shell(found[index]!.split(' && ')[1]!, value);
    }
    assert.deepEqual(await warnings(), []);
    assert.doesNotMatch(readFileSync(join(folder.path, 'Pulumi.home.yaml'), 'utf8'), /hush/);
    assert.deepEqual(JSON.parse(shell('pulumi config get prox-ops:talos')).patches.cluster, patches);
  });
});
