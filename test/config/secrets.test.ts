import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import { findSecrets, isSecret } from '../../config/values/secrets';
import { mapTexts, withoutSecrets } from '../../driver/plan/machines/shown';

const VALUE = 'Zq7hush3Xw9Lm2Pk';
const base64 = (text: string) => Buffer.from(text).toString('base64');
const CERTIFICATE = '-----BEGIN CERTIFICATE-----\nMIIBhTCCASugAwIBAgIQIRi6zePL6mKjOipn\n-----END CERTIFICATE-----\n';
const PUBLIC_KEY = 'xTIBA5rboUvnH4htodjb6e697QjLERt1NAB4mZqp8Dg=';

const inline = (...objects: object[]) => ({
  cluster: { inlineManifests: [{ name: 'a', contents: objects.map((one) => stringify(one)).join('---\n') }] },
});
const secret = (fields: object) => inline({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'a' }, ...fields });
const container = (fields: object) => ({ machine: { pods: [{ spec: { containers: [fields] } }] } });
const file = (content: string) => ({ machine: { files: [{ path: '/var/a', content }] } });
const variables = (...environment: string[]) => ({ kind: 'ExtensionServiceConfig', name: 'a', environment });

const SECRETS: Record<string, object> = {
  'a token of Proxmox in two parts': secret({ stringData: { 'a.yaml': `a:\n  - token_secret: ${VALUE}\n` } }),
  "a Secret's data under any name": secret({ data: { seed: base64(VALUE) } }),
  "a Secret's URL with a password in base64": secret({ data: { url: base64(`postgres://a:${VALUE}@db/a`) } }),
  'a Secret in a list': inline({ kind: 'List', items: [{ kind: 'Secret', stringData: { a: VALUE } }] }),
  'a Secret in one line': {
    kind: 'KubeInlineManifestConfig',
    manifest: `{ kind: Secret, stringData: { a: ${VALUE} } }`,
  },
  'a password in a ConfigMap': inline({ kind: 'ConfigMap', data: { 'a.ini': `[db]\npassword = ${VALUE}\n` } }),
  "a registry's password": { machine: { registries: { config: { 'a.example': { auth: { password: 'hush' } } } } } },
  "a registry's login in base64": { kind: 'RegistryAuthConfig', auth: base64(`a:${VALUE}`) },
  'a password of digits': { kind: 'RegistryAuthConfig', password: 47114711 },
  "containerd's TOML": file(`[plugins.a.auth]\n  username = "a"\n  password = "${VALUE}"\n`),
  'a login of Network UPS Tools': file(`MONITOR ups@192.0.2.9 1 monitor ${VALUE} secondary\n`),
  'a password of FRR': file(`router bgp 1\n neighbor 192.0.2.1 password ${VALUE}\n`),
  'a manifest that is a template': file(`{{- if .a }}\nauth:\n  password: ${VALUE}\n{{- end }}\n`),
  'the key of Tailscale': variables(`TS_AUTHKEY=tskey-auth-${VALUE}`),
  'the token of a tunnel': variables('TUNNEL_METRICS=localhost:2000', `TUNNEL_TOKEN=${VALUE}`),
  'a flag in a variable': variables(`EXTRA_ARGS=--auth-key=${VALUE}`),
  "WireGuard's private key": { kind: 'WireguardConfig', privateKey: `/${VALUE}=` },
  "WireGuard's preshared key": { kind: 'WireguardConfig', peers: [{ presharedKey: VALUE }] },
  "WireGuard's own file": file(`[Interface]\nPrivateKey = ${VALUE}=\n`),
  'the passphrase of a disk': { kind: 'VolumeConfig', encryption: { keys: [{ static: { passphrase: 'a b hush' } }] } },
  "the cluster's secret": { cluster: { secret: VALUE } },
  'a password in a URL': { machine: { env: { https_proxy: `http://a:${VALUE}@192.0.2.3:3128` } } },
  'a token as the user of a URL': { cluster: { extraManifests: [`https://${VALUE}${VALUE}@git.example/a.yaml`] } },
  'a token in a query': { kind: 'SideroLinkConfig', apiUrl: `https://a.example?jointoken=${VALUE}` },
  'a header': { cluster: { extraManifestHeaders: { 'X-Api-Key': VALUE } } },
  'a header in a command': container({ command: ['sh', '-c', `curl -H "Private-Token: ${VALUE}" a.example`] }),
  "a pod's variable": container({ env: [{ name: 'PGPASSWORD', value: VALUE }] }),
  'the argument after a flag': container({ args: ['run', '--token', VALUE] }),
};

const NO_SECRETS: Record<string, object> = {
  'names of Secrets': inline({
    secretName: 'a-tls',
    existingSecret: 'Grafana9x1Q',
    imagePullSecrets: [{ name: 'a' }],
    secret: 'default-token-x7k2p',
    secretKey: 'adminPassword',
    credentials: 's3-backup',
    annotations: { 'nginx.ingress.kubernetes.io/auth-secret': 'basic-auth', 'checksum/secret': '3f'.repeat(32) },
  }),
  'a reference to a Secret': container({
    env: [{ name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'db', key: 'AWS_SECRET_ACCESS_KEY' } } }],
  }),
  'paths of files': container({ args: ['--token-file=/var/a', '--tls-private-key', '/tls/a.key'], tokenFile: 'token' }),
  switches: container({ args: ['--anonymous-auth=false', '--token', '--verbose'], automountServiceAccountToken: 'no' }),
  'keys of taints and labels': { tolerations: [{ key: 'node.k8s.io/not-ready' }, { key: 'CriticalAddonsOnly' }] },
  'a public key': { kind: 'WireguardConfig', peers: [{ publicKey: PUBLIC_KEY }] },
  "a public key in WireGuard's file": file(`[Peer]\nPublicKey = ${PUBLIC_KEY}\n`),
  certificates: { machine: { ca: { crt: base64(CERTIFICATE), key: '' } }, certificates: CERTIFICATE },
  'a Secret with a certificate': secret({ data: { ca: base64(CERTIFICATE) }, stringData: { a: CERTIFICATE } }),
  'a Secret that Kubernetes fills': secret({ type: 'kubernetes.io/service-account-token' }),
  'a public repository of Argo CD': secret({ stringData: { type: 'git', url: 'https://git.example/a.git' } }),
  'a Secret that is encrypted': secret({ data: { password: 'ENC[AES256_GCM,data:Zq7=,type:str]' } }),
  'a SealedSecret': inline({ kind: 'SealedSecret', spec: { encryptedData: { password: VALUE } } }),
  'the example in a CRD': inline({ openAPIV3Schema: { description: 'Like https://user:password@host, or token=abc' } }),
  'a value that Pulumi has encrypted': { kind: 'RegistryAuthConfig', password: { secure: `v1:${VALUE}` } },
  variables: file('PASSWORD=${DB_PASSWORD}\nTOKEN=$TOKEN\nKEY="$(cat /a)"\nURL=postgres://a:$(PASSWORD)@db\nPASS=\n'),
  'other settings of an extension': variables(
    'TS_ROUTES=10.96.0.0/12',
    'TS_AUTH_ONCE=true',
    'TS_KUBE_SECRET=tailscale',
  ),
  'comments and sentences': file('# password = changeme\n[a]\necho Enter the token: it is on the card\n'),
  addresses: { cluster: { extraManifests: ['https://a.example/a.yaml?ref=v1.2.3', 'ssh://git@a.example/a.git'] } },
  'an alias that contains itself': file('a: &a\n  - *a\n  - *a\n'),
  'a large file in base64': file(`${'QUJD'.repeat(250_000)}\n`),
};

describe('a secret in a patch', function () {
  this.timeout(120_000);

  for (const [title, patch] of Object.entries(SECRETS))
    it(`is named without its value, hidden and encrypted: ${title}`, () => {
      const found = findSecrets(patch);
      assert.equal(found.length, 1);
      const adopted = mapTexts(patch, [], (text, at) => (isSecret(at, text) ? { secure: 'v1:a' } : text));
      for (const shown of [found, withoutSecrets(patch, []), adopted])
        assert.doesNotMatch(JSON.stringify(shown), /hush|4711/);
      for (const safe of [adopted, mapTexts(withoutSecrets(patch, []), [], (text) => text.replace('(hidden)', ''))])
        assert.deepEqual(findSecrets(safe), []);
    });

  for (const [title, patch] of Object.entries(NO_SECRETS))
    it(`is not seen in ${title}`, () => assert.deepEqual(findSecrets(patch), []));
});
