import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { rootCertificates } from 'node:tls';
import { parse } from 'yaml';
import { validate } from '../../../config/validate';
import { MachineConfiguration } from '../../../lab/talos/configuration.js';
import { MachineConfigs } from '../../support/machine-config';
import { smallStack } from '../../support/small-stack';
import { Site } from './site.js';

const DISK = 'provisioning: { diskSelector: { match: system_disk }, maxSize: 1GiB }';

/** By kind, without the suffix Config. None of them has an older form. */
const PATCHES = parse(`
KubeAuthentication: { configuration: { jwt: [] } }
KubeServiceAccount: { accepted: { audiences: [a] } }
KubeFlannelCNI: { backendType: host-gw }
KubeProxy: { config: { mode: nftables } }
KubePrism: { tlsServerName: k8s.example.org }
KubeAggregatorCA: { acceptedCAs: [${JSON.stringify(rootCertificates[0])}] }
KubeEtcdEncryption: { config: { resources: [{ resources: [secrets], providers: [{ identity: {} }] }] } }
KubeExternalManifest: { name: a, url: "https://example.org/a", headers: { a: b } }
DiscoveryService: { name: second, endpoint: "https://discovery.example.org/" }
HTTPProbe: { name: a, url: "https://example.org/" }
Resolver: { nameservers: [{ address: 192.0.2.53, protocol: DoT, tlsServerName: dns.example.org }, { address: 192.0.2.54 }] }
Volume: { name: ETCD, ${DISK} }
UserVolume: { name: data, ${DISK}, trim: { enabled: false } }
`) as Record<string, object>;

describe('talos: the documents of 1.14', () => {
  let site: Site;
  let configs: MachineConfigs;
  let text: string;

  function render(patches: Record<string, object>): Promise<string> {
    const controlplane = Object.entries(patches).map(([kind, own]) => ({
      apiVersion: 'v1alpha1',
      kind: `${kind}Config`,
      ...own,
    }));
    const releases = { a: { talos: 'v1.14.8', kubernetes: 'v1.35.0' } };
    const raw = smallStack({ releases, talos: { patches: { controlplane } } });
    return configs.of(validate({ ...raw, cluster: { ...(raw['cluster'] as object), cni: 'flannel' } }), 'c1');
  }

  before(async () => {
    [site, configs] = await Promise.all([Site.open(), MachineConfigs.create()]);
    text = await render(PATCHES);
    site.start('newer', 1, { image: { schematic: site.schematic, version: 'v1.14.8' } });
    site.start('older', 2);
    await site.until('maintenance mode', () => ['newer', 'older'].every((one) => site.stage(one) === 'maintenance'));
    for (const last of [1, 2]) await site.eventually('version', '--insecure', '-n', site.address(last));
  });
  after(() => site?.close());

  function dryRun(configuration: string, last = 1) {
    writeFileSync(site.file('next.yaml'), configuration, { mode: 0o600 });
    return site.run('apply-config', '--insecure', '--dry-run', '-f', site.file('next.yaml'), '-n', site.address(last));
  }

  it('are accepted as prox-ops renders them, but not by Talos 1.13', async () => {
    const { code, stderr } = await dryRun(text);
    assert.equal(code, 0, stderr);
    assert.match((await dryRun(text, 2)).stderr, /not registered/);
  });

  it('are refused with an unknown field, and next to the section that they replace', async () => {
    assert.match((await dryRun(text.replace('backendType:', 'backend:'))).stderr, /unknown keys/);
    assert.match((await dryRun(text.replace(/^cluster:\n/m, 'cluster:\n  proxy: {}\n'))).stderr, /proxy.* v1alpha1/i);
  });

  it('give the control plane the same keys and subnets, and restart its API server', async () => {
    const [newer, older] = [text, await render({})].map((one) => MachineConfiguration.parse(one));
    assert.deepEqual(newer?.clusterPki, older?.clusterPki);
    assert.notEqual(newer?.staticPods.revision, older?.staticPods.revision);
  });
});
