import assert from 'node:assert/strict';
import { riskyChanges } from '@prox-ops/operations/methods/settings/differences';
import { asWritten, documentsOf } from '@prox-ops/operations/talosForm/documents';
import { failuresOf } from '../../../../../config/failures/index';
import { cloudInitOf } from '../../../../../config/machines/cloudInit';
import { dataDiskOf } from '../../../../../config/machines/vmHardware';
import { overriddenKeys } from '../../../../../config/patches/overriddenKeys';
import { planCluster } from '../../../../../config/plan';
import { mapping, valueAt } from '../../../../../config/reading/values';
import { validate } from '../../../../../config/validate';
import { withPlaintexts } from '../../../../../driver/engine/access/stackSecrets';
import { composeStackFile } from '../../../../../driver/features/adopt/compose';
import { describeMachines } from '../../../../../driver/features/adopt/describe';
import { Findings } from '../../../../../driver/features/adopt/findings';
import { pairNodes } from '../../../../../driver/features/adopt/pairing';
import { stackDocument } from '../../../../../driver/features/adopt/stackDocument';
import { adoptionText } from '../../../../../driver/features/adopt/view';
import { render } from '../../../../../driver/plan/machines/render';
import { isSetByProxOps, settingChanges } from '@prox-ops/operations/talosForm/valueChanges';
import {
  CURRENT_CLUSTERS,
  GATEWAY,
  PUBLIC_CLUSTERS,
  VIP,
  type Identity,
  type PublicCluster,
} from '../../../../support/public-clusters';
import { NAME_SERVER, running, useTalosctl } from '../../../../support/running-cluster';

const ADDED = { role: 'worker', host: 'pve2', vmId: 109, address: '192.0.2.19', mac: '02:00:00:00:00:19' };

describe('adopt: common kinds of cluster', function () {
  this.timeout(120_000);
  useTalosctl();

  /** Asserts what holds for every kind. @returns the result, and what a new worker of one line gets. */
  async function adopted(kind: PublicCluster, lost: string[] = []) {
    const { live, proxmox, read } = await running(kind);
    const [findings, secrets] = [new Findings(), read('secrets')];
    const pairs = pairNodes(live, proxmox, findings);
    const linstor = kind.placeCount ? { namespace: 'storage', pools: ['lvm'], placeCount: kind.placeCount } : undefined;
    const options = { endpoint: 'https://192.0.2.2:8006', imageFactory: undefined, linstor };
    const composed = composeStackFile(pairs, proxmox, options, findings);
    const { raw, config, plaintexts, differences, disturbed } = await describeMachines(composed.raw, pairs, secrets);
    const vanishing = differences.flatMap(({ vanishes, setting }) => (vanishes ? setting : []));
    assert.deepEqual([findings.problems, disturbed, vanishing], [[], [], lost]);
    for (const { name, configuration, documents } of live) {
      const next = await render(config, name, secrets);
      const changes = settingChanges(documents, documentsOf(next)).filter((one) => !isSetByProxOps(one));
      assert.deepEqual(
        changes.map((one) => one.name),
        [],
        name,
      );
      const risky = riskyChanges(configuration, next).map((one) => `${one.name}: ${one.effect}`);
      assert.deepEqual(
        // A line with the default of Talos goes, which changes nothing.
        risky.filter((one) => !/^(HostnameConfig|cluster.allowSchedulingOnControlPlanes): at once$/.test(one)),
        [],
        name,
      );
    }
    assert.deepEqual(overriddenKeys(config), []);
    const shown = { findings, nodes: Object.keys(kind.nodes), differences, hasVms: true };
    const report = adoptionText({ stackFile: 'Pulumi.home.yaml' }, shown, ['Pulumi.home.yaml']);
    assert.ok(report.split('\n').length <= 12 + lost.length, report);
    assert.equal(/DHCP gives .* reserve/.test(report), kind.layer === 'operator', report);
    const larger = withPlaintexts(validate({ ...raw, nodes: { ...mapping(raw['nodes']), added: ADDED } }), plaintexts);
    const plan = planCluster(larger).nodes.find(({ name }) => name === 'added') ?? assert.fail();
    const text = await render(larger, 'added', secrets);
    assert.match(text, /hostname: added(\.example\.org)?\n/);
    const failing = failuresOf(larger, '.').filter(({ certain }) => !/never|possibly/.test(certain));
    assert.deepEqual(
      failing.map(({ message }) => message),
      [],
    );
    const documents = documentsOf(text);
    const added = {
      ...{ plan, cloudInit: cloudInitOf(larger, plan) },
      setting: (path: string) => valueAt(documents[0], path.split('.')),
      document: (wanted: string) => documents.find((one) => one['kind'] === wanted) ?? {},
    };
    return {
      config,
      added,
      live,
      file: stackDocument(raw),
      report,
      rendered: (name: string) => render(config, name, secrets),
    };
  }

  const FIXED = [{ ipv4: { address: '192.0.2.19/24', gateway: GATEWAY } }];

  it("needs no patch for Sidero's guide, and leaves addresses and servers to DHCP", async () => {
    const { file, config, added } = await adopted(PUBLIC_CLUSTERS.guide);
    assert.doesNotMatch(file, /patches:|cloudflare|192\.0\.2\.53/);
    assert.deepEqual([config.cluster.nameservers, config.cluster.timeServers], [[], []]);
    assert.deepEqual([added.plan.bios, added.cloudInit], ['ovmf', { ipConfigs: [{ ipv4: { address: 'dhcp' } }] }]);
  });

  for (const [title, kind] of Object.entries<PublicCluster>(CURRENT_CLUSTERS))
    it(`renders the documents of a cluster of Talos 1.15 as its nodes have them: ${title}`, async () => {
      const { config, file, live, rendered } = await adopted(kind);
      assert.equal(config.talos.contract, 'v1.15');
      for (const { name, configuration } of live) {
        const changes = settingChanges(asWritten(configuration), asWritten(await rendered(name)));
        const others = changes.filter(({ name: one }) => !/^HostnameConfig|\.installer\.image$/.test(one));
        assert.deepEqual(others, [], name);
      }
      assert.deepEqual(
        failuresOf(config, '.').flatMap(({ at, message }) => (at[0] === 'talos' ? message : [])),
        [],
      );
      assert.doesNotMatch(file, title === 'guide' ? /patches:/ : /WorkloadResource|DiskSMART|kubelet:|apiServer:/);
    });

  it('describes NICs with keys where they fit, and keeps the name server that cloud-init gave a worker', async () => {
    const { file, config, added } = await adopted(PUBLIC_CLUSTERS.cloudInit);
    assert.doesNotMatch(file, /patches:|configureNics/);
    assert.equal(config.proxmox.region, 'home');
    assert.deepEqual(added.setting('machine.nodeLabels'), {
      'topology.kubernetes.io/region': 'home',
      'topology.kubernetes.io/zone': 'pve2',
    });
    assert.deepEqual(
      planCluster(config).nodes.map((node) => cloudInitOf(config, node).dns),
      [undefined, { servers: ['198.51.100.53'] }],
    );
  });

  it('keeps the first of three control planes as the endpoint', async () => {
    const { config, added } = await adopted(PUBLIC_CLUSTERS.module);
    assert.deepEqual([config.cluster.endpoint, config.cluster.dhcp], ['https://192.0.2.11:6443', true]);
    assert.equal(added.setting('machine.install.disk'), '/dev/vda');
  });

  it('takes a single LINSTOR node, and an image with official extensions that has no schematic', async () => {
    const { config, added } = await adopted(PUBLIC_CLUSTERS.linstor);
    assert.ok(config.talos.extensions.standard.includes('siderolabs/spin'));
    assert.deepEqual([config.linstor?.placeCount, config.cluster.vip], [1, VIP]);
    assert.deepEqual([added.plan.satellite, added.plan.bios, added.cloudInit.ipConfigs], [true, 'ovmf', FIXED]);
  });

  it('has a bond once, and gives a new worker the bond with its own address', async () => {
    const { file, config, added } = await adopted(PUBLIC_CLUSTERS.bond);
    assert.deepEqual([file.match(/BondConfig/g)?.length, config.cluster.vip], [1, VIP]);
    assert.deepEqual(added.document('BondConfig')['addresses'], [{ address: '192.0.2.19/24' }]);
    assert.match(JSON.stringify(added.document('LinkAliasConfig')), /02:00:00:00:00:19/);
    assert.deepEqual([added.setting('machine.network.interfaces'), added.cloudInit.ipConfigs], [undefined, FIXED]);
  });

  it('shares the entries that name their NICs', async () => {
    const { added } = await adopted(PUBLIC_CLUSTERS.staticByName);
    assert.match(
      JSON.stringify(added.setting('machine.network.interfaces')),
      /"eth0","addresses":\["192.0.2.19\/24"\]/,
    );
  });

  it("gives cloud-init the address and the name server that were typed into Talos' dashboard", async () => {
    const { added } = await adopted(PUBLIC_CLUSTERS.dashboard);
    assert.deepEqual(added.cloudInit, { ipConfigs: FIXED, dns: { servers: [NAME_SERVER] } });
  });

  it('has the servers of a ResolverConfig in the key, so that an edit of the key takes effect', async () => {
    const { file, config, added } = await adopted(PUBLIC_CLUSTERS.appliance);
    assert.deepEqual([config.cluster.nameservers, file.match(/198\.51\.100\.53/g)?.length], [['198.51.100.53'], 1]);
    assert.deepEqual(added.document('ResolverConfig')['nameservers'], [{ address: '198.51.100.53' }]);
  });

  it("gives a new worker no part of a network that has another node's address, and declares that network", async () => {
    const { staticByName } = PUBLIC_CLUSTERS;
    const { config, added } = await adopted({
      ...staticByName,
      nodes: { cp: 'controlplane', one: 'worker' },
      patches: (node) => {
        const vlans = [{ vlanId: 30, addresses: [node.address.replace('192.0.2', '203.0.113') + '/24'] }];
        const second = { interface: 'eth0', vlans, addresses: [node.address.replace('192.0.2', '198.51.100') + '/24'] };
        return [...staticByName.patches(node), { machine: { network: { interfaces: [second] } } }];
      },
    });
    assert.deepEqual([added.setting('machine.network.interfaces'), added.cloudInit.ipConfigs], [undefined, FIXED]);
    assert.deepEqual(Object.values(config.networks), [{ subnet: '198.51.100.0/24' }]);
  });

  /** Two nodes of the cluster `dashboard`, with more. */
  const plain = (patches: PublicCluster['patches'], vm: (node: Identity) => object = () => ({})): PublicCluster => ({
    ...PUBLIC_CLUSTERS.dashboard,
    vm: (node) => ({ ...PUBLIC_CLUSTERS.dashboard.vm(), ...vm(node) }),
    patches,
  });

  const withEntries = (
    entries: (node: Identity) => object[],
    nodes: PublicCluster['nodes'] = PUBLIC_CLUSTERS.staticByName.nodes,
  ) => ({
    ...PUBLIC_CLUSTERS.staticByName,
    nodes,
    patches: (node: Identity) => [{ machine: { network: { hostname: node.name, interfaces: entries(node) } } }],
  });
  const ROUTES = [{ network: '0.0.0.0/0', gateway: GATEWAY }];

  const WITH_WORKER: PublicCluster['nodes'] = { cp: 'controlplane', one: 'worker' };
  const ALONE: PublicCluster['nodes'] = { cp: 'controlplane' };

  for (const nodes of [WITH_WORKER, ALONE])
    it(`keeps an entry in one patch if Talos would not merge its parts: ${Object.keys(nodes).join(', ')}`, async () => {
      const entry = (address: string) => ({
        deviceSelector: { physical: true },
        addresses: [`${address}/24`],
        routes: ROUTES,
      });
      const { added } = await adopted(
        withEntries(
          ({ address, role }) => [{ ...entry(address), ...(role === 'controlplane' && { vip: { ip: VIP } }) }],
          nodes,
        ),
      );
      assert.deepEqual(added.setting('machine.network.interfaces'), [entry('192.0.2.19')]);
    });

  for (const [address, nodes] of [
    ['198.51.100.53/32', WITH_WORKER],
    ['169.254.116.108/32', ALONE],
  ] as const)
    it(`gives a new worker the address ${address}, which each node has on its loopback`, async () => {
      const entries = (own: string) => [
        { interface: 'eth0', addresses: [`${own}/24`], routes: ROUTES },
        { interface: 'lo', addresses: [address] },
      ];
      const { added } = await adopted(withEntries((node) => entries(node.address), nodes));
      assert.deepEqual(added.setting('machine.network.interfaces'), entries('192.0.2.19'));
    });

  it('keeps an old feature flag, the domain of a hostname, and how the machine was installed', async () => {
    const { added, rendered } = await adopted(
      plain(({ name }) => [
        { apiVersion: 'v1alpha1', kind: 'HostnameConfig', hostname: `${name}.example.org`, auto: 'off' },
        { machine: { features: { rbac: true }, install: { diskSelector: { model: 'QEMU*' } } } },
      ]),
    );
    const text = await rendered('work');
    for (const kept of ['hostname: work.example.org', 'model: QEMU*', '/metal-installer/'])
      assert.ok(text.includes(kept), kept);
    assert.equal(added.document('HostnameConfig')['hostname'], 'added.example.org');
    assert.match(String(added.setting('machine.install.image')), /\/nocloud-installer\//);
  });

  it('names a node that the unedited file would reboot', async () => {
    const { live, proxmox, read } = await running(plain(() => []));
    const [findings, worker = assert.fail()] = [new Findings(), live[1]];
    // The patches are made from the documents, so no patch keeps this.
    worker.configuration = worker.configuration.replace('diskQuotaSupport: true', 'diskQuotaSupport: false');
    const pairs = pairNodes(live, proxmox, findings);
    const options = { endpoint: 'https://192.0.2.2:8006', imageFactory: undefined, linstor: undefined };
    const { disturbed } = await describeMachines(
      composeStackFile(pairs, proxmox, options, findings).raw,
      pairs,
      read('secrets'),
    );
    assert.match(disturbed.join('\n'), /^The first edit would drain or reboot work, .*diskQuotaSupport[^\n]*$/);
  });

  it("gives a new worker its own name, host and address, but leaves another node's address and a literal variable", async () => {
    const { added } = await adopted(
      plain(({ name, host, address }) => {
        const machine = {
          certSANs: [address, `${name}.example.org`],
          nodeLabels: { 'example.org/rack': `of-${host}` },
          nodeAnnotations: { template: '${node.name}' },
          registries: { mirrors: { 'docker.io': { endpoints: ['http://192.0.2.12:5000'] } } },
        };
        return [{ machine }];
      }),
    );
    assert.deepEqual(
      ['certSANs', 'nodeLabels', 'nodeAnnotations', 'registries.mirrors'].map((key) => added.setting(`machine.${key}`)),
      [
        ['192.0.2.19', 'added.example.org'],
        { 'example.org/rack': 'of-pve2' },
        { template: '${node.name}' },
        { 'docker.io': { endpoints: ['http://192.0.2.12:5000'] } },
      ],
    );
  });

  it('gives the first worker what the control planes share, except what is only for their role', async () => {
    const { bond } = PUBLIC_CLUSTERS;
    const machine = {
      kernel: { modules: [{ name: 'zfs' }] },
      nodeLabels: { site: 'attic', 'example.org/role': 'controlplane' },
      features: { kubernetesTalosAPIAccess: { enabled: true, allowedRoles: ['os:reader'] } },
    };
    const { added } = await adopted({
      ...bond,
      nodes: { only: 'controlplane' },
      vm: () => ({ ...bond.vm(), vga: 'virtio', hostpci0: 'mapping=igpu' }),
      extensions: ['i915', 'qemu-guest-agent'],
      patches: (node) => [...bond.patches(node), { machine }],
    });
    assert.deepEqual(added.document('BondConfig')['addresses'], [{ address: '192.0.2.19/24' }]);
    assert.deepEqual(
      ['kernel', 'nodeLabels', 'features.kubernetesTalosAPIAccess'].map((key) => added.setting(`machine.${key}`)),
      // The label may be meant for the device.
      [machine.kernel, undefined, undefined],
    );
    assert.deepEqual([added.document('Layer2VIPConfig'), added.plan.vm.vga], [{}, { type: 'virtio' }]);
    assert.equal(added.plan.startup.downDelay, 600, 'it has the guest agent');
  });

  it('gives the first worker the labels of a control plane without a device, unless they name its role', async () => {
    const machine = { nodeLabels: { site: 'attic', 'example.org/role': 'controlplane' } };
    const { added } = await adopted({ ...plain(() => [{ machine }]), nodes: { only: 'controlplane' } });
    assert.deepEqual(added.setting('machine.nodeLabels'), { site: 'attic' });
  });

  it('lists a physical disk and a PCI address as unmanaged, and says that a reserved tag goes', async () => {
    const devices = { scsi2: '/dev/disk/by-id/ata-OSD,size=100G', hostpci0: '0000:00:02.0', tags: 'gpu;k8s' };
    const kind = plain(
      () => [],
      ({ role }) => (role === 'worker' ? devices : {}),
    );
    const { config, report } = await adopted({ ...kind, extensions: ['i915'] }, ['hostpci0', 'scsi2']);
    assert.deepEqual(
      Object.values(config.nodes).map(({ unmanaged }) => unmanaged),
      [undefined, ['hostpci0', 'scsi2']],
    );
    assert.match(report, /removes the tag gpu from work/);
  });

  it('names a protected VM, and lists its protection as unmanaged', async () => {
    const { config, report } = await adopted(
      plain(
        () => [],
        ({ role }) => ({ protection: role === 'worker' ? '1' : '0' }),
      ),
    );
    assert.deepEqual(
      Object.values(config.nodes).map(({ unmanaged }) => unmanaged),
      [undefined, ['protection']],
    );
    assert.match(report, /Proxmox protects the VM of work\S* from deletion/);
  });

  it('writes no patch that would hide the key for pods on control planes', async () => {
    const { config, file } = await adopted(
      plain(({ role }) => (role === 'worker' ? [] : [{ cluster: { allowSchedulingOnControlPlanes: false } }])),
    );
    assert.deepEqual(
      [config.cluster.allowSchedulingOnControlPlanes, file.match(/allowScheduling/g)?.length],
      [false, 1],
    );
  });

  it('gives a new worker all that the only one has, except its labels and what is for its NVIDIA card', async () => {
    const machine = {
      kernel: { modules: [{ name: 'nvidia' }] },
      nodeLabels: { 'example.org/data': 'yes', 'nvidia.com/gpu.present': 'true' },
      kubelet: { extraArgs: { 'node-labels': 'transcode=yes', 'max-pods': '200' } },
    };
    const vm = { hostpci0: '0000:01:00', tags: 'apps', scsi0: 'local-lvm:disk-0,size=40G,mbps_rd=400,serial=boot' };
    const kind = plain(
      ({ role }) => (role === 'worker' ? [{ machine }] : []),
      ({ role }) => (role === 'worker' ? vm : {}),
    );
    const extensions = ['nonfree-kmod-nvidia-lts', 'nvidia-container-toolkit-lts'];
    const { added } = await adopted(
      {
        ...kind,
        nodes: { cp: 'controlplane', work: 'worker' },
        extensions: ({ role }) => (role === 'worker' ? extensions : []),
      },
      ['hostpci0'],
    );
    assert.deepEqual(
      ['nodeLabels', 'kernel', 'kubelet.extraArgs'].map((key) => added.setting(`machine.${key}`)),
      [undefined, undefined, { 'max-pods': '200' }],
    );
    const { mbps_rd: limit, serial } = added.plan.vm.disks?.system ?? {};
    assert.deepEqual(
      [added.plan.variant, added.plan.tags.includes('apps'), limit, serial],
      ['standard', true, 400, 'boot'],
    );
  });

  it('keeps a data disk out of the backups, before and after its handover', async () => {
    const { config } = await adopted(
      plain(
        () => [],
        () => ({ scsi1: 'local-lvm:disk-1,size=60G,backup=0' }),
      ),
    );
    const { first } = planCluster(config);
    const flags = ['', 'local-lvm:held'].map((volume) => dataDiskOf(config, first, first.dataDisks[0]!, volume).backup);
    assert.deepEqual(flags, [false, false]);
  });
});
