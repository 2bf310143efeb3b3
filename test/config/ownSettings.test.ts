import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { failuresOf } from '../../config/failures/index';
import { cloudInitOf } from '../../config/machines/cloudInit';
import { machinePatches, patchLayers } from '../../config/machines/machinePatches';
import { nextVm } from '../../config/machines/vmHardware';
import { overriddenMtus, repeatedInterfaces } from '../../config/patches/interfaces';
import { planCluster } from '../../config/plan';
import { mergedDocuments } from '../../config/reading/merged';
import { valueAt, withValueAt } from '../../config/reading/values';
import { inRun } from '../../config/run/overrides';
import { inspectConfig, validate } from '../../config/validate';
import { REPOSITORY } from '../support/stack-files';
import { configIn } from '../support/typed-stacks';

/** Digests that the code of that release has computed. A change gives existing nodes a new configuration. */
const RELEASED = {
  'brief.yaml': '7e5d26e45b599996',
  'everything.yaml': 'd9adc36923bf281b',
  'home.yaml': 'd48ce4893f59c871',
  'ipv6.yaml': '32e8d9fdd64cf63d',
  'small.yaml': '7e5d26e45b599996',
};

const MAC = '02:00:00:00:00:11';
const BASE = {
  cluster: { name: 'home', subnet: '192.0.2.0/24', gateway: '192.0.2.1' },
  proxmox: {
    endpoint: 'https://192.0.2.2:8006',
    hosts: [{ name: 'pve', memory: 65_536, cores: 16, bridges: ['vmbr0'], storages: ['local', 'local-lvm'] }],
    ...{ storage: 'local-lvm', trunkBridge: 'vmbr0', templateIds: { a: 9000, b: 9010 } },
  },
  talos: { extensions: { standard: [] } },
  releases: { a: { talos: 'v1.13.0', kubernetes: 'v1.35.2' } },
  roles: { controlplane: { cores: 2, memory: 4096, disk: 40 } },
  nodes: { c1: { role: 'controlplane', vmId: 101, host: 'pve', address: '192.0.2.11', mac: MAC } },
};

function nodeWith(keys: Record<string, unknown>) {
  const raw = Object.entries(keys).reduce<unknown>(
    (all, [key, value]) => withValueAt(all, key.split('.'), value),
    BASE,
  );
  const config = validate(raw as typeof BASE);
  const { first } = planCluster(config);
  const documents = mergedDocuments(patchLayers(config, first, 'installer'));
  return {
    documents,
    setting: (path: string) => valueAt(documents[0], path.split('.')),
    repeated: repeatedInterfaces(config),
    mtus: overriddenMtus(config).map(({ message }) => message),
    cloudInit: cloudInitOf(config, first),
    failures: failuresOf(config, REPOSITORY).map(({ certain, at }) => `${at.join('.')}: ${certain}`),
  };
}

describe('the settings that prox-ops writes itself', () => {
  const OWN_NETWORK = { 'cluster.configureNics': false };
  const INTERFACES = 'machine.network.interfaces';
  const link = (kind: string) => ({
    ...{ apiVersion: 'v1alpha1', kind, name: 'link0' },
    addresses: [{ address: '${node.address}/24' }],
  });

  it('are named if a patch keeps another MTU for the same NIC', () => {
    const mtus = (...patches: object[]) => nodeWith({ 'cluster.mtu': 9000, 'talos.patches.cluster': patches }).mtus;
    const entry = (name: string, mtu: number) => ({ machine: { network: { interfaces: [{ interface: name, mtu }] } } });
    const ofLink = { apiVersion: 'v1alpha1', kind: 'LinkConfig', name: 'ens18', mtu: 1500 };
    for (const patch of [entry('eth0', 1500), ofLink])
      assert.match(mtus(patch).join(), /^Talos keeps the MTU 1500 on c1, because this patch overrides cluster\.mtu/);
    assert.deepEqual([mtus(entry('eth1', 1500)), mtus(entry('eth0', 1500), entry('eth0', 9000))], [[], []]);
  });

  it('are those of release 0.8.0 for its stack files', () => {
    const digests = Object.keys(RELEASED).map((file) => {
      const text = readFileSync(join(REPOSITORY, 'test/fixtures/valid', file), 'utf8');
      // That release did not have this key.
      const config = configIn(text.replace(/^ {4}region: .*\n/m, ''));
      const nodes = planCluster(config).nodes.map((node) => [
        patchLayers(config, node, 'installer'),
        machinePatches(config, node, 'installer'),
        (nextVm(config, node) as { initialization: object }).initialization,
      ]);
      return [file, createHash('sha256').update(JSON.stringify(nodes)).digest('hex').slice(0, 16)];
    });
    assert.deepEqual(Object.fromEntries(digests), RELEASED);
  });

  it('leave the name and time servers to DHCP if their lists are empty', () => {
    const { setting } = nodeWith({ 'cluster.nameservers': [], 'cluster.timeServers': [] });
    assert.deepEqual([setting('machine.network.nameservers'), setting('machine.time')], [undefined, undefined]);
  });

  it('have the gateway as the name server also with DHCP, which gets a warning until the key is set', () => {
    const warnings = (more: object) => inspectConfig({ ...BASE, cluster: { ...BASE.cluster, ...more } }).doubts;
    assert.match(warnings({ dhcp: true })[0]?.message ?? '', /name servers of DHCP.*cluster\.nameservers/);
    assert.deepEqual([warnings({}), warnings({ dhcp: true, nameservers: ['192.0.2.1'] })], [[], []]);
  });

  it('warn without the presets if a further network would take the kubelet', () => {
    const failures = (prefix: string) =>
      nodeWith({
        'talos.presets': false,
        'networks.nas.subnet': `${prefix}.0/24`,
        'nodes.c1.networks.nas': `${prefix}.4/24`,
      }).failures;
    assert.deepEqual([failures('10.1.0'), failures('198.51.100')], [['talos.presets: never'], []]);
  });

  it('lack the presets on request', () => {
    const { setting } = nodeWith({ 'talos.presets': false });
    for (const path of ['machine.kubelet', 'machine.network.disableSearchDomain', 'cluster.etcd', 'cluster.apiServer'])
      assert.equal(setting(path), undefined, path);
    assert.equal(setting('cluster.allowSchedulingOnControlPlanes'), true);
  });

  it('leave the first NIC to cloud-init, which has its addresses and name servers', () => {
    const ipv6 = { subnet: 'fd00:1::/64', podSubnet: 'fd00:42::/56', serviceSubnet: 'fd00:43::/112' };
    const own = { 'nodes.c1.ipv6': 'fd00:1::11', 'nodes.c1.cloudInit.nameservers': ['192.0.2.53'] };
    const { setting, cloudInit } = nodeWith({ ...OWN_NETWORK, 'cluster.ipv6': ipv6, ...own });
    assert.equal(setting(INTERFACES), undefined);
    assert.deepEqual(cloudInit, {
      ipConfigs: [{ ipv4: { address: '192.0.2.11/24', gateway: '192.0.2.1' }, ipv6: { address: 'fd00:1::11/64' } }],
      dns: { servers: ['192.0.2.53'] },
    });
  });

  it('still have a VIP and a further network that no patch has, and keep DHCP on', () => {
    const further = { 'networks.nas.subnet': '198.51.100.0/24', 'nodes.c1.networks.nas': '198.51.100.4/24' };
    const { setting } = nodeWith({ ...OWN_NETWORK, 'cluster.dhcp': true, 'cluster.vip': '192.0.2.10', ...further });
    const entries = setting(INTERFACES) as { dhcp: boolean; vip?: object; addresses: string[] }[];
    assert.deepEqual(
      entries.map(({ dhcp, vip, addresses }) => [dhcp, vip, addresses]),
      [
        [true, { ip: '192.0.2.10' }, []],
        [false, undefined, ['198.51.100.4/24']],
      ],
    );
  });

  it('do not take a further NIC for the first one, which a patch may give DHCP', () => {
    const further = { 'networks.nas.subnet': '198.51.100.0/24', 'nodes.c1.networks.nas': '198.51.100.4/24' };
    const patches = [{ apiVersion: 'v1alpha1', kind: 'DHCPv4Config', name: 'ens18' }];
    assert.deepEqual(nodeWith({ ...OWN_NETWORK, ...further, 'nodes.c1.patches': patches }).repeated, []);
  });

  it('fill in the variables of every patch and label, unless they are written as text', () => {
    const nodeAnnotations = { own: '${node.name} ${node.mac}', text: '$${node.name}', other: '${node.rack}' };
    const { documents, setting } = nodeWith({
      'talos.patches.cluster': [link('LinkConfig'), { machine: { nodeAnnotations } }],
      'roles.controlplane.labels': { rack: 'of-${node.host}' },
    });
    assert.deepEqual(documents[1]?.['addresses'], [{ address: '192.0.2.11/24' }]);
    assert.deepEqual(
      [setting('machine.nodeAnnotations'), setting('machine.nodeLabels')],
      [{ own: `c1 ${MAC}`, text: '${node.name}', other: '${node.rack}' }, { rack: 'of-pve' }],
    );
    assert.throws(() => nodeWith({ 'nodes.c1.labels': { rack: '${node.rack}' } }), /label value/);
  });

  it("let a patch add a domain to the hostname, but not change the node's name", () => {
    const hostnameWith = (hostname: string) =>
      nodeWith({ 'nodes.c1.patches': [{ apiVersion: 'v1alpha1', kind: 'HostnameConfig', hostname }] }).documents[1]?.[
        'hostname'
      ];
    assert.deepEqual(['${node.name}.example.org', 'other.example.org'].map(hostnameWith), ['c1.example.org', 'c1']);
  });

  it("name the installer of the VM's platform, and that of a clone in the update that replaces it", () => {
    const config = validate(withValueAt(BASE, ['nodes', 'c1', 'platform'], 'metal') as typeof BASE);
    const images = ([{}, { change: { action: 'replace', isRequested: false, systemDisk: 'full' } }] as const).map(
      (c1) => {
        const ofRun = inRun(config, { nodes: { c1 } });
        const [main] = mergedDocuments(patchLayers(ofRun, planCluster(ofRun).first, 'factory/nocloud-installer/a:v1'));
        return valueAt(main, ['machine', 'install', 'image']);
      },
    );
    assert.deepEqual(images, ['factory/metal-installer/a:v1', 'factory/nocloud-installer/a:v1']);
  });

  it('block a new VM whose address is on a VLAN, warn of one on a bond, and refuse a VIP that the bond lacks', () => {
    const failures = (kind: string, more = {}) =>
      nodeWith({ ...OWN_NETWORK, 'talos.patches.cluster': [link(kind)], ...more }).failures;
    assert.deepEqual(failures('VLANConfig'), ['cluster.configureNics: on a new disk']);
    assert.deepEqual(failures('BondConfig'), ['cluster.configureNics: possibly on a new disk']);
    assert.equal(failures('BondConfig', { 'cluster.vip': '192.0.2.10' })[0], 'cluster.vip: always');
  });
});
