import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import semver from 'semver';
import { BATCH, machinesOf, type ReleaseFixture } from '../stored/fixture';
import { smallStack } from '../support/small-stack';

const patches = [
  {
    machine: { nodeAnnotations: { reviewed: '2026-03-04', '1_000': '0b11' }, sysctls: { 'vm.nr_hugepages': '1_024' } },
  },
  {
    machine: {
      kubelet: { extraArgs: { 'max-pods': '1_0' }, extraConfig: { reservedSystemCPUs: '0', cpuCFSQuotaPeriod: '5ms' } },
    },
  },
  { machine: { registries: { config: { 'a.example': { auth: { username: 'a', password: '${PASSWORD}' } } } } } },
  { apiVersion: 'v1alpha1', kind: 'KubeAPIServerConfig', extraArgs: { v: '2' } },
  // With a document of Talos 1.14, prox-ops writes the whole text, and not talosctl.
  { apiVersion: 'v1alpha1', kind: 'FilesystemTrimConfig', interval: '168h' },
];
const sections = smallStack({
  talos: { patches: { cluster: patches } },
  releases: { active: 'a', a: { talos: 'v1.14.8', kubernetes: 'v1.36.3' } },
  nodes: {
    c1: { role: 'controlplane', vmId: 101, host: 'pve', address: '192.0.2.11' },
    w1: { role: 'worker', vmId: 111, host: 'pve', address: '192.0.2.21' },
  },
});
const UNUSUAL_TEXT = JSON.stringify({
  config: Object.fromEntries(Object.entries(sections).map(([key, value]) => [`prox-ops:${key}`, value])),
});

/** What a release's code renders for its examples. That needs no cluster. */
export function examplesOf(
  version: string,
  checkout: string,
): Pick<ReleaseFixture, 'examples' | 'pins' | 'batchLease'> {
  const load = (path: string) => createRequire(__filename)(join(checkout, path));
  const read = (file: string) => readFileSync(join(checkout, file), 'utf8');
  const [isFirst, hasDigests] = [version === '0.1.0', semver.gte(version, '0.6.0')];
  const release = {
    ...load(`build/driver/${isFirst ? '' : 'stack/'}stackDocument`),
    ...load('build/config/plan'),
    ...load(`build/config/${semver.lt(version, '0.5.0') ? '' : 'nodes/'}bootConfiguration`),
    ...(hasDigests && load('build/config/automation/wantedMachine')),
  };
  const listed = ['test/fixtures/valid', ...(hasDigests ? ['docs/examples'] : [])].flatMap((folder) =>
    readdirSync(join(checkout, folder)).flatMap((name) => (name.endsWith('.yaml') ? `${folder}/${name}` : [])),
  );
  const examples = ['Pulumi.prod.yaml', 'Pulumi.lab.yaml', ...listed]
    .map((file) => ({ file, text: read(file) }))
    .concat(hasDigests ? { file: 'unusual text', text: UNUSUAL_TEXT } : [])
    .filter(({ text }) => text.includes('prox-ops:nodes'))
    .map(({ file, text }) => {
      const config = release.checkStackText(text).config ?? assert.fail(file);
      return { file, text, machines: machinesOf(release, config) };
    });
  const record = {
    ...{ holder: 'me@laptop:7', run: 'run-1', renewedAt: 2000, acquiredAt: 1000, seconds: 30, transitions: 1 },
    ...(isFirst ? { open: BATCH[0], mates: BATCH.slice(1) } : { inProgress: BATCH }),
    batch: BATCH.map(({ node }) => node),
  };
  const module = { '0.1.0': 'actions/turnRecord', '0.2.0': 'actions/leaseRecord' }[version] ?? 'lease/leaseRecord';
  return { examples, pins: read('versions.yaml'), batchLease: load(`operations/dist/${module}`).toLease(record, 'ns') };
}
