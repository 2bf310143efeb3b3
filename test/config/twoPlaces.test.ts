import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { configWarnings } from '../../config/advice/advice';
import { failuresOf } from '../../config/failures/index';
import { patchLayers } from '../../config/machines/machinePatches';
import { schematicText } from '../../config/nodes/variants';
import { planCluster } from '../../config/plan';
import { mapping, withValueAt } from '../../config/reading/values';
import type { StackConfig } from '../../config/schema';
import { validate } from '../../config/validate';
import { failureFindings } from '../../driver/plan/rules/failures';
import { requireAddOnFiles } from '../../driver/stack/firstBuildFiles';
import { smallStack } from '../support/small-stack';
import { REPOSITORY } from '../support/stack-files';
import { folders } from '../support/typed-stacks';

type Edits = Record<string, unknown>;

const edited = (start: unknown, edits: Edits): unknown =>
  Object.entries(edits).reduce((all, [key, value]) => withValueAt(all, key.split('.'), value), start);

const node = (role: string, last: number): object => ({
  role,
  vmId: 100 + last,
  host: 'pve',
  address: `192.0.2.${last}`,
});
const THREE = {
  'cluster.vip': '192.0.2.10',
  'nodes.c2': node('controlplane', 12),
  'nodes.c3': node('controlplane', 13),
};

/** The control plane c1 and the worker w1. */
function stack(edits: Edits): StackConfig {
  return validate(mapping(edited(smallStack(), { 'nodes.w1': node('worker', 21), ...edits })));
}

function failures(config: StackConfig, directory = '.'): string {
  return failuresOf(config, directory)
    .map(({ certain, message }) => `${certain}: ${message}`)
    .join('\n');
}

async function severities(config: StackConfig, joined: string[], workDir = '.'): Promise<string[]> {
  const state = { joinedNodes: () => joined.map((name) => ({ name })) as never, ofNode: () => [] };
  return (await failureFindings({ workspace: { workDir } } as never, { config, state })).map(
    ({ severity }) => severity,
  );
}

describe('config: a fact that is written in two places', () => {
  describe("Cilium's values and the patched machine", () => {
    const folder = folders();
    const shipped: unknown = parse(readFileSync(join(REPOSITORY, 'cilium.yaml'), 'utf8'));
    const cilium = { chart: 'oci://example.org/cilium', version: '1.20.1', values: 'values.yaml' };
    const withValues = (values: Edits, edits: Edits = {}): [StackConfig, string] => [
      stack({ 'cluster.cni': 'cilium', cilium, ...edits }),
      folder({ 'values.yaml': stringify(edited(shipped, values)) }),
    ];
    const native = (ipv4NativeRoutingCIDR?: string): Edits => ({
      routingMode: 'native',
      ...(ipv4NativeRoutingCIDR && { ipv4NativeRoutingCIDR }),
    });
    const patch = (group: string, one: object): Edits => ({ [`talos.patches.${group}`]: [one] });
    const kubePrism = (settings: object): Edits => patch('cluster', { machine: { features: { kubePrism: settings } } });
    const pool = (subnet: string): Edits => ({ ipam: { operator: { clusterPoolIPv4PodCIDRList: [subnet] } } });
    const otherPods = patch('controlplane', { cluster: { network: { podSubnets: ['10.244.0.0/16'] } } });
    const vip = { 'cluster.vip': '192.0.2.10' };

    const kubeProxy = patch('controlplane', { cluster: { proxy: { disabled: false } } });
    const NO_ADDRESS = { k8sServiceHost: '', k8sServicePort: '' };

    const WRONG: [string, Edits, Edits, RegExp][] = [
      ['no address of the API without kube-proxy', NO_ADDRESS, {}, /^in a new cluster: .*without kube-proxy\.\n.*7445/],
      ['KubePrism without its port, also with kube-proxy', { k8sServicePort: '' }, kubeProxy, /^in a new .*7445.*$/],
      [
        'native routing for another subnet',
        native('10.244.0.0/16'),
        {},
        /^in a new cluster: .*CIDR to "10.244.* 10.42.0.0\/16\.$/,
      ],
      ['native routing without a network', native(), {}, /^in a new cluster: .*does not set ipv4NativeRoutingCIDR.*$/],
      [
        'native routing for a subnet that a patch replaces',
        native('10.42.0.0/16'),
        otherPods,
        /^in a new cluster: .*10.244.0.0\/16\.$/,
      ],
      ['native routing for a part of the pods', native('10.42.0.0/24'), {}, /^never: Network policies may drop.*$/],
      ['a pool outside the pod subnet', pool('10.244.0.0/16'), {}, /^never: Pods would get addresses outside.*$/],
      ['KubePrism that is off', {}, kubePrism({ enabled: false }), /^in a new cluster: .*kubePrism off\.$/],
      [
        'KubePrism on another port',
        {},
        kubePrism({ port: 7446 }),
        /^in a new cluster: .*Set it to 7446 \(KubePrism\)\.$/,
      ],
      [
        'an API server on the loopback of a worker',
        { k8sServicePort: 6443 },
        {},
        /^in a new cluster: .*Set it to 7445.*$/,
      ],
      ["KubePrism's port on the VIP", { k8sServiceHost: '192.0.2.10' }, vip, /^in a new cluster: .*Set it to 6443.*$/],
      [
        'the API of another cluster',
        { k8sServiceHost: '192.0.2.99', k8sServicePort: 6443 },
        vip,
        /^never: Cilium may not reach the API.*$/,
      ],
    ];
    for (const [what, values, edits, expected] of WRONG)
      it(`names ${what}`, () => assert.match(failures(...withValues(values, edits)), expected));

    const RIGHT: [string, Edits, Edits][] = [
      ['native routing for a larger network', native('10.0.0.0/8'), {}],
      ['native routing for the subnet of a patch', native('10.244.0.0/16'), otherPods],
      ['native routing without masquerading', { ...native(), enableIPv4Masquerade: false }, {}],
      ['native routing for its own pool', { ...native('10.42.0.0/17'), ...pool('10.42.0.0/17') }, {}],
      [
        'the VIP without KubePrism',
        { k8sServiceHost: '192.0.2.10', k8sServicePort: '6443' },
        { ...vip, ...kubePrism({ enabled: false }) },
      ],
      ['kube-proxy that a patch keeps', { kubeProxyReplacement: false }, kubeProxy],
      ["the API's service address with kube-proxy", NO_ADDRESS, kubeProxy],
    ];
    for (const [what, values, edits] of RIGHT)
      it(`accepts ${what}`, () => assert.equal(failures(...withValues(values, edits)), ''));

    it('refuses a first build and a rebuild, and no rollout', async () => {
      const [config, directory] = withValues(native('10.244.0.0/16'));
      assert.deepEqual(await severities(config, [], directory), ['blocker']);
      assert.deepEqual(await severities(config, ['c1'], directory), []);
      assert.throws(() => requireAddOnFiles(config, directory), /ipv4NativeRoutingCIDR/);
    });
  });

  describe("Talos' firewall and the ports between the nodes", () => {
    const BLOCK = { apiVersion: 'v1alpha1', kind: 'NetworkDefaultActionConfig', ingress: 'block' };
    const rule = (ports: unknown[], subnet = '192.0.2.0/24', protocol = 'tcp', except?: string): object => ({
      ...{ apiVersion: 'v1alpha1', kind: 'NetworkRuleConfig', name: `${protocol}-${ports.join('-')}` },
      portSelector: { ports, protocol },
      ingress: [{ subnet, ...(except && { except }) }],
    });
    const [TALOS, KUBERNETES, FLANNEL] = [
      rule(['50000-50001']),
      rule([6443, 10250]),
      rule([4789], '192.0.2.0/24', 'udp'),
    ];
    const withRules = (rules: object[], edits: Edits = {}): StackConfig =>
      stack({ 'talos.patches.cluster': rules, ...edits });

    it('accepts a complete firewall, which needs no rule for the etcd of one control plane', () => {
      assert.equal(failures(withRules([BLOCK, TALOS, KUBERNETES, FLANNEL])), '');
    });

    it('refuses one that would lock prox-ops out', async () => {
      const config = withRules([BLOCK, rule([50001]), KUBERNETES, FLANNEL]);
      assert.match(failures(config), /^always: .*TCP port 50000 \(the Talos API\) on c1 and w1, .*$/);
      assert.deepEqual(await severities(config, ['c1', 'w1']), ['blocker']);
    });

    it('blocks only new control planes for a closed port of etcd, and only warns of the kubelet', async () => {
      const config = withRules([BLOCK, TALOS, rule([6443, 2379]), FLANNEL], THREE);
      assert.match(failures(config), /^never: .*10250.*\nunless it has booted: .*2380.* c1, c2 and c3, .*$/);
      assert.deepEqual(await severities(config, ['c1', 'c2', 'c3', 'w1']), ['warning', 'warning']);
      assert.deepEqual(await severities(config, ['c1', 'w1']), ['warning', 'blocker']);
    });

    it('names a node that a rule leaves out, also if the default is to accept', () => {
      const etcd = rule(['2379-2380'], '192.0.2.0/24', 'tcp', '192.0.2.13/32');
      for (const rules of [[BLOCK, TALOS, KUBERNETES, FLANNEL, etcd], [etcd]])
        assert.match(
          failures(withRules(rules, THREE)),
          /^never: .*keep c3 from TCP port 2379 .* c1 and c2, .*\n.*2380.*$/,
        );
    });

    it('needs no rule for what passes through KubeSpan', () => {
      const kubeSpan = { machine: { network: { kubespan: { enabled: true } } } };
      assert.equal(failures(withRules([BLOCK, kubeSpan, rule([6443, 50000], '198.51.100.0/24')], THREE)), '');
    });
  });

  describe('a key and a patch', () => {
    const advice = (edits: Edits): string =>
      configWarnings(stack(edits))
        .flatMap(({ path, message }) => (message.startsWith('The key') ? `${path}: ${message}` : []))
        .join('\n');
    const scheduling = (value: unknown): Edits => ({
      'talos.patches.controlplane': [{ cluster: { allowSchedulingOnControlPlanes: value } }],
    });
    const KEY = 'cluster.allowSchedulingOnControlPlanes';
    const maxPods = [{ machine: { kubelet: { extraArgs: { 'max-pods': 250 } } } }];

    it('names a key that a patch overrides or deletes', () => {
      for (const [key, patched] of [
        [true, false],
        [false, true],
        [true, { $patch: 'delete' }],
      ])
        for (const presets of [true, false])
          assert.match(
            advice({ [KEY]: key, 'talos.presets': presets, ...scheduling(patched) }),
            /^talos.patches.controlplane.0: The key cluster.allowSchedulingOnControlPlanes has no effect on c1, .*$/,
          );
      const subnets = [{ cluster: { network: { podSubnets: ['10.244.0.0/16'] } } }];
      assert.match(advice({ 'talos.patches.cluster': subnets }), /^.*cluster.podSubnets has no effect on c1, .*$/);
      const flag = { 'talos.kubelet.extraArgs.max-pods': '110', 'talos.patches.cluster': maxPods };
      assert.match(advice(flag), /^.*talos.kubelet.extraArgs.max-pods has no effect on c1 and w1, .*$/);
    });

    it('accepts a patch without a key, one with the same value, and an exception for one node', () => {
      assert.equal(advice(scheduling(true)), '');
      assert.equal(advice({ [KEY]: true, ...scheduling(true) }), '');
      assert.equal(advice({ 'talos.kubelet.extraArgs.max-pods': '250', 'talos.patches.cluster': maxPods }), '');
      assert.equal(advice({ 'talos.kubelet.extraArgs.max-pods': '110', 'nodes.w1.patches': maxPods }), '');
    });
  });

  describe('the region', () => {
    for (const [region, kind] of [
      ['pve', 'host'],
      ['w1', 'node'],
    ])
      it(`is refused with the name of a ${kind}, but only before the first build`, async () => {
        const config = stack({ 'proxmox.region': region });
        assert.match(
          failures(config),
          new RegExp(`^in a new cluster: .*name of a ${kind}\\. .* ${region}-region, .*$`),
        );
        assert.deepEqual([await severities(config, []), await severities(config, ['c1'])], [['blocker'], []]);
      });
  });

  describe("a node's address and the patch of its role", () => {
    const subnets = (...validSubnets: string[]): object => ({ machine: { kubelet: { nodeIP: { validSubnets } } } });
    const withPatch = (patch: object): StackConfig =>
      stack({ ...THREE, 'talos.presets': false, 'talos.patches.controlplane': [patch] });

    for (const [what, patch] of Object.entries({
      "the kubelet's subnet": subnets('192.0.2.11/32'),
      "etcd's subnet": { cluster: { etcd: { advertisedSubnets: ['192.0.2.11/32'] } } },
      'a flag': { cluster: { etcd: { extraArgs: { 'listen-metrics-urls': 'http://192.0.2.11:2381' } } } },
      'a link': { machine: { network: { interfaces: [{ interface: 'eth0', addresses: ['192.0.2.11/24'] }] } } },
    }))
      it(`blocks a new node that would get the address of another one from ${what}`, async () => {
        const config = withPatch(patch);
        assert.match(
          failures(config),
          /^unless it has booted: c2 and c3 would take 192.0.2.11, the address of c1, .*$/,
        );
        assert.deepEqual(await severities(config, ['c1', 'w1']), ['blocker']);
        assert.deepEqual(await severities(config, ['c1', 'c2', 'c3', 'w1']), ['warning']);
      });

    it('accepts a variable, a list of all nodes, and a node as the server of the others', () => {
      const mirror = {
        machine: { registries: { mirrors: { 'docker.io': { endpoints: ['http://192.0.2.11:5000'] } } } },
      };
      for (const patch of [subnets('${node.address}/32'), subnets('192.0.2.11/32', '192.0.2.12/31'), mirror])
        assert.equal(failures(withPatch(patch)), '');
    });
  });

  describe('an extension and its GPU', () => {
    const [MODULES, TOOLKIT] = ['siderolabs/nonfree-kmod-nvidia', 'siderolabs/nvidia-container-toolkit'];
    const LOADS = [{ machine: { kernel: { modules: [{ name: 'nvidia' }] } } }];
    const withGpu = (variant: string, extensions: string[], worker: object): StackConfig =>
      stack({
        'proxmox.hosts': [
          {
            name: 'pve',
            memory: 65536,
            cores: 16,
            bridges: ['vmbr0'],
            storages: ['local', 'local-lvm'],
            pci: ['card'],
          },
        ],
        ...(variant !== 'gpu' && { [`proxmox.templateIds.${variant}`]: 9100 }),
        [`talos.extensions.${variant}`]: extensions,
        'nodes.w1': { ...node('worker', 21), variant, ...worker },
      });
    const isSetUp = (config: StackConfig): boolean[] => {
      const worker = planCluster(config).nodes.find(({ name }) => name === 'w1') ?? assert.fail();
      return [worker.tags.includes('gpu'), JSON.stringify(patchLayers(config, worker, '')).includes('nvidia_uvm')];
    };

    it('takes a former name for the present one, and keeps it in the schematic', () => {
      for (const modules of [`${MODULES}-lts`, MODULES]) {
        const config = withGpu('gpu', [modules, TOOLKIT], { pci: ['card'] });
        assert.deepEqual([failures(config), isSetUp(config)], ['', [true, true]]);
        assert.match(schematicText(config, 'gpu'), /nvidia-container-toolkit\n/);
      }
      assert.throws(() => withGpu('gpu', [`${MODULES}-production`, TOOLKIT], { pci: ['card'] }), /toolkit-production/);
    });

    it('sets up a former name next to another driver, unless a node can already run without that', () => {
      const both = ['siderolabs/amdgpu', 'siderolabs/nvidia-open-gpu-kernel-modules'];
      const results = [
        withGpu('gpu', [...both, TOOLKIT], { pci: ['card'] }),
        withGpu('gpu', [...both, TOOLKIT], { pci: ['card'], patches: LOADS }),
        withGpu('gpu', both, { pci: ['card'] }),
      ].map((config) => [failures(config), isSetUp(config)[1]]);
      assert.deepEqual(results, [
        ['', true],
        ['', false],
        ['', false],
      ]);
    });

    it('changes no node whose patches set up its card', () => {
      for (const config of [
        withGpu('own', [MODULES, TOOLKIT], { pci: ['card'], patches: LOADS }),
        withGpu('own', [`${MODULES}-lts`, `${TOOLKIT}-lts`], { unmanaged: ['hostpci0'], patches: LOADS }),
      ])
        assert.deepEqual([failures(config), isSetUp(config)], ['', [false, false]]);
    });
  });
});
