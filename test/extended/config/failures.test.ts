import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { failuresOf } from '../../../config/failures/index';
import { patchedMachines } from '../../../config/failures/machine';
import { valueAt } from '../../../config/reading/values';
import type { StackConfig } from '../../../config/schema';
import { validate } from '../../../config/validate';
import { failureFindings } from '../../../driver/plan/rules/failures';
import { MachineConfigs } from '../../support/machine-config';
import { smallStack } from '../../support/small-stack';
import { REPOSITORY } from '../../support/stack-files';
import { briefPatched, folders, problemsIn } from '../../support/typed-stacks';

interface Parts {
  all?: object[];
  worker?: object;
  extensions?: string[];
  cluster?: object;
  sections?: object;
}

const VM = { vmId: 111, host: 'pve' };
const METAL = { uuid: '4c4c4544-0042-3510-8052-b4c04f4e3332', metal: { installDisk: '/dev/nvme0n1' } };
const AGENT = ['siderolabs/qemu-guest-agent'];
const NVIDIA = ['siderolabs/nonfree-kmod-nvidia-lts', 'siderolabs/nvidia-container-toolkit-lts'];
const CONTAINERD = '/etc/cri/conf.d/20-customization.part';
const DELETE = { $patch: 'delete' };
const TAILSCALE = { apiVersion: 'v1alpha1', kind: 'ExtensionServiceConfig', name: 'tailscale' };

function stack({ all = [], worker = VM, extensions = [], cluster, sections }: Parts): StackConfig {
  const size = { cores: 2, memory: 4096, disk: 40, dataDisk: 10 };
  const raw = smallStack({
    talos: { extensions: { standard: extensions }, patches: { cluster: all } },
    releases: { a: { talos: 'v1.13.9', kubernetes: 'v1.35.5' } },
    roles: { controlplane: size, worker: size },
  });
  return validate({
    ...raw,
    cluster: { ...(raw.cluster as object), ...cluster },
    nodes: { ...(raw.nodes as object), w1: { role: 'worker', address: '192.0.2.21', ...worker } },
    ...sections,
  });
}

function failures(parts: Parts, directory = REPOSITORY): string {
  return failuresOf(stack(parts), directory)
    .map((failure) => `${failure.certain}: ${failure.path}: ${failure.message}`)
    .join('\n');
}

const file = (op: string, path: string): object => ({
  machine: { files: [{ op, path, content: 'a', permissions: 420 }] },
});
const withoutFile = (path: string): object => ({ machine: { files: [{ path, ...DELETE }] } });
const kubelet = (settings: object): object => ({ machine: { kubelet: settings } });
const gate = (name: string, value: unknown): object => kubelet({ extraConfig: { featureGates: { [name]: value } } });
const args = (section: string, extraArgs: object): object => ({ cluster: { [section]: { extraArgs } } });
const volume = (match: string): object => ({
  apiVersion: 'v1alpha1',
  kind: 'UserVolumeConfig',
  name: 'data',
  provisioning: { diskSelector: { match } },
});
const OLD_GATE = { 'feature-gates': 'KMSv2=true' };
const TALOS_DNS = kubelet({ clusterDNS: ['10.96.0.10'] });
const TALOS_SUBNET = { cluster: { network: { serviceSubnets: ['10.96.0.0/12'] } } };

describe('kube-proxy with IPVS', () => {
  it('gets a warning from Talos 1.14 on, unless the module is loaded', () => {
    const ipvs = { cluster: { proxy: { mode: 'ipvs' } } };
    const modules = { machine: { kernel: { modules: [{ name: 'ip_vs' }, { name: 'ip_vs_rr' }] } } };
    const old = { all: [ipvs], cluster: { cni: 'flannel' } };
    const current = { ...old, sections: { releases: { a: { talos: 'v1.14.8', kubernetes: 'v1.35.5' } } } };
    assert.match(failures(current), /^never: .*patches.*IPVS/);
    assert.deepEqual([failures(old), failures({ ...current, all: [ipvs, modules] })], ['', '']);
  });
});

describe('what fails on a machine', () => {
  const folder = folders();

  const NAMED: [what: string, parts: Parts, expected: RegExp][] = [
    ['a new file outside /var', { all: [file('create', '/etc/ssl/certs/a')] }, /^always: .*cluster.0.*TrustedRoots/],
    ['an unknown op', { all: [file('write', '/var/a')] }, /^always.*unknown/],
    ['a directory', { all: [file('create', '/var/a/b'), file('create', '/var/a')] }, /^always.*a directory/],
    ['a file in a file', { all: [file('create', '/var/a'), file('create', '/var/a/b')] }, /^always.*in place of/],
    ['a missing file', { all: [file('append', '/var/a')] }, /^on a new disk/],
    [
      'a second file for containerd at another level',
      { all: [file('create', CONTAINERD)], worker: { ...VM, patches: [file('create', CONTAINERD)] } },
      /^always: nodes.w1.patches.0: .* on w1, .*only one/,
    ],
    ['the DNS address of another subnet', { all: [TALOS_DNS] }, /^always.*10.96.0.10 .* 10.43.0.0\/16/],
    ['a name server of the LAN', { all: [kubelet({ extraArgs: { 'cluster-dns': '192.0.2.1' } })] }, /^never/],
    ['the guest agent without a VM', { extensions: AGENT, worker: METAL }, /^unless it has booted.* on w1,/],
    ['the agent of Hyper-V', { extensions: ['siderolabs/hyperv-guest-agent'] }, /^always.*Hyper-V/],
    ['NVIDIA without a card or its module', { extensions: NVIDIA, worker: METAL }, /c1.*a GPU.*\n.*w1.*nothing loads/],
    [
      'an extension whose settings a later patch deletes',
      {
        extensions: ['siderolabs/tailscale'],
        all: [TAILSCALE],
        worker: { ...VM, patches: [{ ...TAILSCALE, ...DELETE }] },
      },
      /boot on w1, .* ExtensionServiceConfig named tailscale/,
    ],
    ['a disk by its name', { all: [volume('disk.dev_path == "/dev/sdb"')] }, /^never: .*cluster.0.*sdb.*'-scsi1'/],
    [
      'a mistyped name server',
      { all: [{ machine: { network: { nameservers: ['192.0.2.53n'] } } }] },
      /^never: .*cluster.0.*192.0.2.53n/,
    ],
    ['a removed gate', { all: [gate('UserNamespacesPodSecurityStandards', true)] }, /^always.*1.35 has removed/],
    ['a gate of a later release', { all: [gate('AtomicFIFO', true)] }, /^always.*new in Kubernetes v1.36/],
    ['a locked gate', { all: [gate('SidecarContainers', false)] }, /^always.*locked to true/],
    ['a mistyped gate', { all: [gate('NodeSwop', true)] }, /^always.*has no feature gate NodeSwop/],
    ['a mistyped flag', { all: [kubelet({ extraArgs: { 'max-pod': '9' } })] }, /^never.*has no flag --max-pod/],
    ['a removed flag', { all: [args('apiServer', { 'cloud-provider': 'external' })] }, /^always.*on c1, .*v1.33/],
    [
      'a release without lists',
      { all: [gate('A', true), gate('KMSv2', true), kubelet({ image: 'k:v1.99.0' })] },
      /^always.*KMSv2.*\nnever.*not fully checked/,
    ],
    [
      'the gates of each other component',
      { all: ['controllerManager', 'scheduler', 'proxy'].map((section) => args(section, OLD_GATE)) },
      /cluster.0: kube-controller-manager.*\n.*cluster.1: kube-scheduler.*\n.*cluster.2: kube-proxy/,
    ],
  ];
  for (const [what, parts, expected] of NAMED) it(`names ${what}`, () => assert.match(failures(parts), expected));

  const ACCEPTED: [what: string, parts: Parts][] = [
    ['the exceptions to /var', { all: [file('create', CONTAINERD), file('create', '/etc/kubernetes/manifests/a')] }],
    ['files that exist', { all: [file('create', '/var/a'), file('append', '/var/a'), file('append', '/etc/hosts')] }],
    ['a file that a later patch removes', { all: [file('create', '/etc/a'), withoutFile('/etc/a')] }],
    ['a DNS address in the subnet of a patch', { all: [TALOS_DNS, TALOS_SUBNET] }],
    ['a DNS cache on the node', { all: [kubelet({ clusterDNS: ['169.254.20.10'] })] }],
    ['the guest agent in a VM of someone else', { extensions: AGENT, worker: { ...METAL, mac: '52:54:00:00:00:01' } }],
    ['a gate that a later patch removes', { all: [gate('KMSv2', true), gate('KMSv2', DELETE)] }],
    [
      'gates that exist',
      {
        all: ['SidecarContainers', 'WatchListClient', 'UserNamespacesHostNetworkSupport'].map((name) =>
          gate(name, true),
        ),
      },
    ],
    ['a gate of a kube-proxy that is off', { all: [args('proxy', OLD_GATE)], cluster: { cni: 'none' } }],
  ];
  for (const [what, parts] of ACCEPTED) it(`accepts ${what}`, () => assert.equal(failures(parts), ''));

  it("names Cilium's masquerading, unless its routing or Talos' forwarding is changed", () => {
    const values = `${readFileSync(join(REPOSITORY, 'cilium.yaml'), 'utf8')}bpf:\n  masquerade: yes\n`;
    const manifest = `{apiVersion: v1, kind: ConfigMap, metadata: {name: cilium-config},
      data: {enable-bpf-masquerade: "true", kube-proxy-replacement: "true"}}`;
    const [wrong, right] = [values, `${values}  hostLegacyRouting: true`].map((text) =>
      folder({ 'v.yaml': text, 'm.yaml': manifest }),
    );
    const chart = { chart: 'oci://example.org/cilium', version: '1.18.0', values: 'v.yaml' };
    const own = { cluster: { cni: 'cilium' }, sections: { cilium: chart } };
    const others: Parts[] = [
      { sections: { bootstrap: [{ ...chart, name: 'cilium', namespace: 'kube-system' }] } },
      { sections: { bootstrap: [{ manifest: 'm.yaml' }] } },
      { all: [{ cluster: { inlineManifests: [{ name: 'cni', contents: manifest }] } }] },
    ];
    for (const parts of [own, ...others])
      assert.match(failures({ cluster: { cni: 'none' }, ...parts }, wrong), /^never.*hostLegacyRouting/);
    assert.equal(failures(own, right), '');
    const direct = { machine: { features: { hostDNS: { forwardKubeDNSToHost: false } } } };
    assert.equal(failures({ ...own, all: [direct] }, wrong), '');
  });

  it('names the masquerading of a running Cilium that no file describes', () => {
    const running = { 'enable-bpf-masquerade': 'true', 'kube-proxy-replacement': 'true' };
    const found = (cilium: object): string[] => failuresOf(stack({}), REPOSITORY, cilium).map((one) => one.found);
    assert.deepEqual(found(running), ['bpf.masquerade: true']);
    assert.deepEqual(found({ ...running, 'enable-host-legacy-routing': 'true' }), []);
  });

  it('reads the same settings as talosctl renders', async () => {
    const config = stack({
      all: [
        ...[file('create', '/var/a'), file('append', '/var/a'), file('create', '/var/b'), withoutFile('/var/a')],
        ...[gate('A', true), gate('B', true), gate('A', DELETE), gate('B', false)],
        ...[args('scheduler', OLD_GATE), args('scheduler', { 'feature-gates': 'A=true', v: '2' })],
        ...[TALOS_DNS, kubelet({ clusterDNS: ['10.96.0.11'] }), TALOS_SUBNET],
      ],
    });
    const rendered: unknown = parseAllDocuments(await (await MachineConfigs.create()).of(config, 'c1'))[0]?.toJS();
    const machine = patchedMachines(config).find(({ node }) => node.name === 'c1');
    const paths = `machine.files machine.kubelet.extraConfig machine.kubelet.clusterDNS machine.features.hostDNS
      cluster.scheduler.extraArgs cluster.network.serviceSubnets`.split(/\s+/);
    for (const path of paths) assert.deepEqual(machine?.setting(path), valueAt(rendered, path.split('.')), path);
  });

  it('blocks a plan only where the failure is certain', async () => {
    const config = stack({ worker: { ...VM, patches: [file('create', '/etc/a'), file('append', '/var/a')] } });
    const severities = async (joined: string[], action: 'reboot' | 'replace'): Promise<string> => {
      const state = { joinedNodes: () => joined.map((name) => ({ name })) as never, ofNode: () => [] };
      const place = { workspace: { workDir: REPOSITORY } } as never;
      const findings = await failureFindings(place, { config, state }, [{ name: 'w1', action }]);
      assert.ok(findings.every(({ code }) => code === 'failing-configuration'));
      return findings.map(({ severity }) => severity).join();
    };
    assert.equal(await severities(['w1'], 'reboot'), 'blocker,warning');
    assert.equal(await severities(['w1'], 'replace'), 'blocker,blocker');
    assert.equal(await severities([], 'reboot'), 'blocker,blocker');
  });

  it('warns of an address on a bond only in a plan that gives the node a new VM', async () => {
    const interfaces = [{ interface: 'bond0', bond: { interfaces: ['eth0'] }, addresses: ['${node.address}/24'] }];
    const worker = { ...VM, patches: [{ machine: { network: { interfaces } } }] };
    const config = stack({ cluster: { configureNics: false }, worker });
    const [place, state] = [
      { workspace: { workDir: REPOSITORY } } as never,
      { joinedNodes: () => [{ name: 'w1' }] as never, ofNode: () => [] },
    ];
    const severities = async (action: 'upgrade' | 'replace') =>
      (await failureFindings(place, { config, state }, [{ name: 'w1', action }])).map(({ severity }) => severity);
    assert.deepEqual([await severities('upgrade'), await severities('replace')], [[], ['warning']]);
  });

  it('warns in a plan of a patch that takes the first NIC into a bond', async () => {
    const interfaces = [{ interface: 'bond0', bond: { mode: 'active-backup', interfaces: ['eth0'] } }];
    const config = stack({ worker: { ...VM, patches: [{ machine: { network: { interfaces } } }] } });
    const [place, state] = [
      { workspace: { workDir: REPOSITORY } } as never,
      { joinedNodes: () => [], ofNode: () => [] },
    ];
    const findings = await failureFindings(place, { config, state }, [{ name: 'w1', action: 'apply' }]);
    const found = findings.map(({ severity, code, object }) => [severity, code, object]);
    assert.deepEqual(found, [['warning', 'patched-nic', 'nodes.w1.patches.0']]);
  });
});

describe('the refusal of a stack file', () => {
  it('says where a random device belongs', () =>
    assert.throws(() => stack({ worker: { ...VM, vm: { rngs: [{}] } } }), /vm\.rngs: .*vm\.options.*rng0/));

  it('says that the file is nested too deeply', () =>
    assert.match(problemsIn(briefPatched('['.repeat(5000) + ']'.repeat(5000))), /It is nested too deeply/));
});
