import { chartsPinned, noUnpinnedImages, noUnpinnedVersions } from '../../policies/pinning';
import { secret, UNKNOWN } from '../support/policies';
import { testPolicy } from '../support/policy-cases';
import { cluster, described } from '../support/policy-cluster';

const pod = (...images: string[]) => [
  described('kubernetes:core/v1:Pod', 'pod', { spec: { containers: images.map((image) => ({ image })) } }),
];
const config = (...images: string[]) => [
  described('talos:machine/configurationApply:ConfigurationApply', 'node', {
    machineConfigurationInput: secret(`machine:\n${images.map((image) => `  - image: ${image}\n`).join('')}`),
  }),
];
const one = (props: object) => [described('proxmoxve:download/file:File', 'image', props)];

describe('policies/pinning', () => {
  testPolicy(noUnpinnedImages, ({ passes, fails, cannotRun }) => {
    passes('the cluster', cluster);
    passes('tag, digest, tag and digest', () =>
      pod('nginx:1.27.1', `nginx@sha256:${'a'.repeat(64)}`, `r.example:5000/a/b:1@sha256:${'a'.repeat(64)}`),
    );
    fails('latest', () => pod('nginx:latest'), /pod: spec\.containers\[0\]\.image: .* nginx:latest.* moves/);
    fails('no tag', () => pod('nginx:1', 'r.example/nginx'), /\[1\]\.image: .* r\.example\/nginx,.* without a tag/);
    fails('a port but no tag', () => pod('r.example:5000/nginx'), /without a tag/);
    for (const tag of ['stable', 'main', 'edge', 'Nightly']) fails(tag, () => pod(`nginx:${tag}`), /the tag moves/);
    passes('in a machine configuration', () => config('r.example/installer:v1.12.0', '"r.example/kubelet:v1.34.1"'));
    fails(
      'in a machine configuration',
      () => config('r.example/a:v1', 'r.example/b:latest'),
      /machineConfigurationInput: .* r\.example\/b:latest/,
    );
    cannotRun('one of two images', () => pod(UNKNOWN.text, 'nginx'), /image/, [/build of nginx,/]);
  });

  testPolicy(noUnpinnedVersions, ({ passes, fails, cannotRun }) => {
    passes('the cluster', cluster);
    passes('releases and API versions', () =>
      one({ talosVersion: 'v1.12.0', version: '1.2.3-rc.1', apiVersion: 'v1', x: 'latest' }),
    );
    const flux = (distribution: object) => [
      described('kubernetes:fluxcd.controlplane.io/v1:FluxInstance', 'flux', { spec: { distribution } }),
    ];
    passes('the Flux in the image of its operator', () => flux({ version: '2.x' }));
    fails(
      'a Flux from elsewhere',
      () => flux({ version: '2.x', artifact: 'oci://registry.example/manifests:v0.58.1' }),
      /flux: spec\.distribution\.version: .* because 2\.x is not fixed/,
    );
    for (const version of ['latest', 'stable', '^1.2.0', '>=1.2', '~1.2', '1.x', '*', '1.2 || 1.3'])
      fails(version, () => one({ talosVersion: version }), /image: talosVersion: .* is not fixed/);
    fails(
      'a URL',
      () => one({ url: 'https://factory.example/image/abc/latest/nocloud.raw' }),
      /image: url: .*\/latest\//,
    );
    cannotRun('a version', () => one({ talosVersion: UNKNOWN.text, version: 'latest' }), /talosVersion/, [
      /version: .* latest/,
    ]);
  });

  testPolicy(chartsPinned, ({ passes, fails, cannotRun }) => {
    const chart = (version?: string, type = 'v3:Release') => [
      described(`kubernetes:helm.sh/${type}`, 'cilium', { chart: 'cilium', version }),
    ];
    passes('a pinned version', () => chart('1.16.1'));
    passes('no chart', cluster);
    passes('a new release while the API is down', () => [described('kubernetes:helm.sh/v3:Release', 'cilium', {})]);
    fails('no version', () => chart(), /cilium: .* version is not set/);
    fails('a range', () => chart('^1.16.0'), /version is \^1\.16\.0/);
    fails('a v4 chart', () => chart('latest', 'v4:Chart'), /version is latest/);
    cannotRun('the version', () => chart(UNKNOWN.text), /version/);
  });
});
