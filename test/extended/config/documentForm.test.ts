import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { riskyChanges } from '@prox-ops/operations/methods/settings/differences';
import { asWritten, documentsOf } from '@prox-ops/operations/talosForm/documents';
import { secretsFile } from '../../../components/talosctl';
import { failuresOf } from '../../../config/failures/index';
import { patchedMachines } from '../../../config/failures/machine';
import { patchLayers } from '../../../config/machines/machinePatches';
import { planCluster } from '../../../config/plan';
import { valueAt } from '../../../config/reading/values';
import { validate } from '../../../config/validate';
import { newSecrets, renderMachine, warningsOf } from '../../../driver/stack/renderMachine';
import { lostValues, refusedPatches, talosWarnings } from '../../../driver/stack/talosCheck';
import { secretsFromBundle } from '../../../lab/plugins/talos/bundle';
import { TalosCli } from '../../../operations/src/clients/talos';
import { useTalosctl } from '../../support/running-cluster';
import { smallStack } from '../../support/small-stack';

const ROLE = 'node-role.kubernetes.io/control-plane';
const DELETION = { $patch: 'delete' };
const document = (kind: string, fields: object = {}) => ({ apiVersion: 'v1alpha1', kind, ...fields });

function stack(patches: object[], contract = 'v1.15', cluster: object = {}) {
  const raw = smallStack({
    talos: { contract, patches: { cluster: patches }, kubelet: { extraArgs: { 'max-pods': '200' } } },
    releases: { active: 'a', a: { talos: 'v1.15.0', kubernetes: 'v1.35.0' } },
    node: { labels: { rack: 'a' }, taints: { own: 'yes:NoSchedule' } },
  });
  const w1 = { role: 'worker', vmId: 102, host: 'pve', address: '192.0.2.12', taints: { gpu: 'yes:NoSchedule' } };
  const shared = { ...(raw['cluster'] as object), vip: '192.0.2.10', cni: 'flannel', ...cluster };
  return validate({ ...raw, cluster: shared, nodes: { ...(raw['nodes'] as object), w1 } });
}

describe('machine configurations with a contract from v1.14 on', function () {
  this.timeout(120_000);
  useTalosctl();
  let secrets: string;
  before(async () => void (secrets = await newSecrets()));

  async function render(config: ReturnType<typeof stack>, name = 'c1', bundle = secrets) {
    const node = planCluster(config).nodes.find((one) => one.name === name) ?? assert.fail(name);
    const text = await renderMachine(config, node, bundle, patchLayers(config, node, 'image'), { validate: true });
    const of = (kind?: string) => asWritten(text).find((one) => one['kind'] === kind);
    return { text, of };
  }

  it("shows the rules a document's setting that a patch deletes only from the main one", async () => {
    const config = stack([
      document('KernelModuleConfig', { name: 'nvidia' }),
      document('SysctlConfig', { params: { 'vm.swappiness': '1' } }),
      { machine: { kernel: { modules: [{ name: 'old' }] }, sysctls: { 'vm.nr_hugepages': '1' } } },
      { machine: { kernel: { modules: DELETION }, sysctls: DELETION } },
    ]);
    const { of } = await render(config);
    assert.ok(of('KernelModuleConfig') && of('SysctlConfig'));
    const { setting } = patchedMachines(config)[0]!;
    assert.deepEqual(setting('machine.kernel.modules'), [{ name: 'nvidia' }]);
    assert.deepEqual(setting('machine.sysctls'), { 'vm.swappiness': '1' });
  });

  /** What a contract adds to v1.13 without any patch. */
  const DEFAULTS = {
    'v1.14': /^(FilesystemTrim|SecurityProfile|KubeAuthentication)Config$|^VolumeConfig EPHEMERAL$/,
    'v1.15':
      /^(FilesystemTrim|SecurityProfile|KubeAuthentication|DiskSMART|WorkloadResource|KubePrism)Config$|^VolumeConfig EPHEMERAL$|trustdCheckExtKeyUsage/,
  };
  const OLDER = [
    { machine: { kubelet: { extraConfig: { maxPods: 99 }, clusterDNS: ['10.96.0.53'] }, nodeAnnotations: { a: 'b' } } },
    { machine: { network: { searchDomains: ['example.org'] }, features: { kubePrism: { port: 7446 } } } },
    { cluster: { apiServer: { extraArgs: { v: '2' }, certSANs: ['k.example.org'] }, coreDNS: { disabled: true } } },
    { cluster: { apiServer: { admissionControl: [{ name: 'PodSecurity', ...DELETION }] } } },
    { cluster: { etcd: { extraArgs: { 'log-level': 'warn' } }, network: { dnsDomain: 'home.local' } } },
  ];

  for (const [contract, defaults] of Object.entries(DEFAULTS))
    it(`${contract} has the settings of v1.13, also those of older patches, and adds only its defaults`, async () => {
      const cilium = { cni: 'none', allowSchedulingOnControlPlanes: true };
      for (const [name, patches, cluster] of [
        ['c1', [], {}],
        ['c1', OLDER, cilium],
        ['w1', OLDER.slice(0, 2), cilium],
      ] as const) {
        const [older, newer] = await Promise.all(
          ['v1.13', contract].map((one) => render(stack([...patches], one, cluster), name)),
        );
        const changes = riskyChanges(older!.text, newer!.text).map((one) => one.name);
        // The reader leaves the resolver in its document, and v1.13 spells out that kube-proxy runs.
        const isSame = /^ResolverConfig$|^machine\.network\.(nameservers|\w*earchDomains?)$/;
        const namesProxy = (one: string) => one === 'cluster.proxy.disabled' && patches.length === 0;
        // A worker reads nothing of the network but its subnets.
        const left = changes.filter(
          (one) =>
            !defaults.test(one) && !isSame.test(one) && !namesProxy(one) && !(name === 'w1' && /cni|proxy/.test(one)),
        );
        assert.deepEqual(left, [], name);
        for (const path of ['nodeLabels', 'nodeTaints', 'nodeAnnotations', 'install', 'kubelet'])
          assert.deepEqual(
            ...([older!, newer!].map(({ text }) => valueAt(documentsOf(text), [0, 'machine', path])) as [
              unknown,
              unknown,
            ]),
          );
        assert.equal(valueAt(newer!.of(), ['machine', 'kubelet']), undefined);
        assert.deepEqual(newer!.of('ResolverConfig')?.['nameservers'], [{ address: '192.0.2.1' }]);
        assert.deepEqual(await warningsOf(newer!.text), []);
      }
    });

  it('give the node each document as it is written, and none for control planes to a worker', async () => {
    const own = [
      document('SysctlConfig', { params: { 'vm.swappiness': '10' } }),
      document('KernelModuleConfig', { name: 'nfs' }),
      document('KubeInlineManifestConfig', { name: 'a', manifest: '  apiVersion: v1\n  kind: List\n' }),
      document('KubeTalosAPIAccessConfig', { allowedRoles: ['os:reader'], allowedKubernetesNamespaces: ['a'] }),
    ];
    const resolver = { nameservers: [{ address: '192.0.2.53' }], hostDNS: { logLevel: 'info' } };
    const config = stack([...own, document('ResolverConfig', resolver)]);
    const [cp, worker] = await Promise.all([render(config), render(config, 'w1')]);
    for (const patch of own) assert.deepEqual(cp.of(patch.kind), patch);
    assert.deepEqual(worker.of('KubeTalosAPIAccessConfig'), undefined);
    assert.deepEqual(worker.of('ResolverConfig'), {
      ...document('ResolverConfig', { nameservers: resolver.nameservers, searchDomains: { disableDefault: true } }),
      hostDNS: { enabled: true, forwardKubeDNSToHost: true, logLevel: 'info' },
    });
    assert.deepEqual(
      [failuresOf(config, '.').filter(({ at }) => at[0] === 'talos'), await lostValues(config)],
      [[], []],
    );
  });

  it('give a new field of host DNS its document under an older contract, too', async () => {
    const { of } = await render(stack([document('ResolverConfig', { hostDNS: { logLevel: 'info' } })], 'v1.13'));
    assert.deepEqual(valueAt(of('ResolverConfig'), ['hostDNS']), {
      enabled: true,
      forwardKubeDNSToHost: true,
      logLevel: 'info',
    });
    assert.equal(valueAt(of(), ['machine', 'features', 'hostDNS']), undefined);
  });

  it('let the stack file and a patch both remove the taint of control planes', async () => {
    const config = stack([document('KubeNodeConfig', { taints: { [ROLE]: DELETION } })], 'v1.15', {
      allowSchedulingOnControlPlanes: true,
    });
    assert.deepEqual((await render(config)).of('KubeNodeConfig')?.['taints'], { own: 'yes:NoSchedule' });
    assert.equal((await render(config, 'w1')).of('KubeNodeConfig')?.['taints'], undefined);
  });

  it('keep the section of the kubelet for its mounts, which its document lacks', async () => {
    const extraMounts = [{ destination: '/var/a', type: 'bind', source: '/var/a', options: ['bind'] }];
    for (const more of [[], [document('KubeletConfig', DELETION)]]) {
      const { of } = await render(stack([...more, { machine: { kubelet: { extraMounts } } }]), 'w1');
      const { image, extraArgs, ...rest } = valueAt(of(), ['machine', 'kubelet']) as Record<string, unknown>;
      assert.deepEqual(
        [of('KubeletConfig'), image, extraArgs, rest['extraMounts']],
        [undefined, 'ghcr.io/siderolabs/kubelet:v1.35.0', { 'max-pods': '200' }, extraMounts],
      );
    }
  });

  it('are refused at the patch that has a misspelt field, or a setting that no document has', async () => {
    const extraVolumes = [{ hostPath: '/var/a', mountPath: '/a' }];
    for (const [patch, message] of [
      [document('KubeletConfig', { confg: {} }), /unknown keys.*confg/],
      [{ cluster: { apiServer: { extraVolumes } } }, /talos\.contract: v1\.13/],
    ] as const) {
      const [problem, ...others] = await refusedPatches(stack([document('DiskSMARTConfig'), patch]));
      assert.deepEqual([problem?.path, others], ['talos.patches.cluster.1', []]);
      assert.match(problem?.message ?? '', message);
    }
  });

  it('pass on what talosctl warns of, at the patch that causes it', async () => {
    const extensions = [{ image: 'example.org/extension:1' }];
    const own = [{ machine: { install: { extensions } } }, document('KubeProxyConfig', { mode: 'ipvs' })];
    const found = (await talosWarnings(stack(own))).map(({ path, message }) => `${path}: ${message}`).sort();
    assert.equal(found.length, 2, found.join('\n'));
    assert.match(found[0] ?? '', /^talos.patches.cluster.0: Talos warns .* talos\.extensions\.$/);
    assert.match(found[1] ?? '', /^talos.patches.cluster.1: Talos warns .*ipvs/);
  });

  it('advise a newer document only under a contract that renders it', async () => {
    const own = [{ machine: { files: [{ op: 'create', path: '/var/a', content: 'a', permissions: 420 }] } }];
    const found = await Promise.all(['v1.13', 'v1.15'].map((contract) => talosWarnings(stack(own, contract))));
    assert.deepEqual(
      found.map(({ length }) => length),
      [0, 1],
    );
  });

  it("are the same from the provider's secrets, and from those that a command reads from a control plane", async () => {
    const { text } = await render(stack([]));
    const ofProvider = secretsFile(secretsFromBundle(secrets) as never);
    assert.deepEqual(parse(ofProvider).certs, parse(secrets).certs);
    for (const bundle of [ofProvider, await new TalosCli('').secretsOf(text)])
      assert.equal((await render(stack([]), 'c1', bundle)).text, text);
  });
});
