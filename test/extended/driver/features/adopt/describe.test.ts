import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { parse, parseAllDocuments, stringify } from 'yaml';
import { TalosCli } from '@prox-ops/operations/clients/talos';
import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { cloudInitOf } from '../../../../../config/machines/cloudInit';
import { planCluster, stableUuid } from '../../../../../config/plan';
import { composeStackFile } from '../../../../../driver/features/adopt/compose';
import { describeMachines } from '../../../../../driver/features/adopt/describe';
import { Findings } from '../../../../../driver/features/adopt/findings';
import { pairNodes } from '../../../../../driver/features/adopt/pairing';
import { stackDocument } from '../../../../../driver/features/adopt/stackDocument';
import { render } from '../../../../../driver/plan/machines/render';
import { isSetByProxOps, settingChanges } from '@prox-ops/operations/talosForm/valueChanges';
import { generateFiles } from '../../../../../lab/handmade/cluster';
import { LabNetwork } from '../../../../../lab/world/network';
import { ensureTools } from '../../../../../tools/index';
import {
  dhcpLab,
  hostname,
  metalNode,
  ipv6FirstLab,
  REGISTRY_PASSWORD,
  talhelperLab,
  terraformLab,
  untidyLab,
} from '../../../../support/handmade';
import { vmArgumentsOf } from '../../../../../config/nodes/vmArguments';
import { readMetal } from '../../../../../driver/features/adopt/metal';

const HOSTS = ['baldar', 'odin'].map((name) => ({
  ...{ name, memory: 65_536, free: 0, cores: 16, bridges: ['vmbr0', 'vmbr1'], pci: [] },
  storages: ['local', 'local-lvm', 'vms-ceph'].map((storage) => ({
    name: storage,
    kind: 'dir',
    shared: false,
    free: 0,
    content: ['import', 'images'],
  })),
}));

const SYSTEM_DISK = '/dev/disk/by-id/nvme-WD_1';

/** Its system disk is not the one that its configuration names. */
const COMPUTER = {
  volumes: () => Promise.resolve([{ id: 'STATE', disk: '/dev/nvme0n1', phase: 'ready' }]),
  specs: (_: string, kind: string) =>
    Promise.resolve(
      kind === 'disks'
        ? [
            { dev_path: '/dev/nvme0n1', transport: 'nvme', symlinks: ['/dev/disk/by-diskseq/9', SYSTEM_DISK] },
            { dev_path: '/dev/sda', transport: 'sata' },
            { dev_path: '/dev/drbd1000' },
          ]
        : [],
    ),
};

function macOf(option = ''): string {
  return /=([\w:]+)/.exec(option)?.[1]?.toLowerCase() ?? '';
}

describe('adopt: the patches and VM arguments of home labs, rendered by talosctl', () => {
  const environment = process.env;
  let root: string;
  let program: string;

  before(async () => {
    root = mkdtempSync(join(tmpdir(), 'adopt-describe-'));
    program = (await ensureTools(['talosctl'])).talosctl;
    process.env = { ...environment, PROX_OPS_TALOSCTL: program };
  });

  after(() => {
    process.env = environment;
    rmSync(root, { recursive: true });
  });

  async function adopted(shape: typeof dhcpLab, inForm = (text: string) => text) {
    const spec = shape(new LabNetwork(20));
    const read = (file: string): string => readFileSync(join(root, shape.name, file), 'utf8');
    await generateFiles(
      async (...args) => (await promisify(execFile)(program, args)).stdout,
      spec,
      join(root, shape.name),
    );
    const nodes = spec.nodes.map((node) => ({
      ...{ ...spec, ...node, uuid: stableUuid(node.name), addresses: [`${node.address}/23`], ready: true },
      ...{ schematic: 'abc', kernelArgs: [], gateways: [], nameservers: [] },
      links: [{ name: node.platform ? 'ens18' : 'eth0', type: 'ether', mac: macOf(node.options['net0']), up: true }],
      configuration: inForm(read(`${node.name}.yaml`)),
      documents: documentsOf(inForm(read(`${node.name}.yaml`))),
    }));
    const onVms = nodes.filter(({ metal }) => !metal);
    const vms = onVms.map(({ vmid: vmId, name, host, uuid, options }) => {
      const created = JSON.stringify({
        name,
        ...options,
        smbios1: [`uuid=${uuid}`, options['smbios1'] ?? []].flat().join(),
      }).replaceAll(/(lvm|ceph):\d+/g, `$1:vm-${vmId}-disk-0,size=20G`);
      return { vmId, name, host, uuid, template: false, config: JSON.parse(created) as Record<string, string> };
    });
    const [proxmox, findings] = [{ hosts: HOSTS, vms, containerIds: [], offline: [] }, new Findings()];
    const metal = nodes.flatMap((node) => (node.metal ? node.name : []));
    const pairs = [
      ...pairNodes(onVms, proxmox, findings),
      ...(await readMetal(COMPUTER, nodes, metal, metal, findings)),
    ];
    const options = { endpoint: 'https://pve:8006', imageFactory: undefined, linstor: undefined };
    const { raw } = composeStackFile(pairs, proxmox, options, findings);
    assert.deepEqual(findings.problems, []);
    const secrets = await new TalosCli('').secretsOf(inForm(read(`${spec.nodes[0].name}.yaml`)));
    assert.deepEqual(parse(secrets), parse(read('secrets.yaml')));
    const { config, differences, raw: complete } = await describeMachines(raw, pairs, secrets);
    // The first edit applies the whole rendering, so it must not bring anything along.
    for (const { name, documents } of nodes) {
      const changes = settingChanges(documents, documentsOf(await render(config, name, secrets)));
      const others = changes.filter((change) => !isSetByProxOps(change)).map((change) => change.name);
      assert.deepEqual(others, [], name);
    }
    const lost = differences.filter(({ vanishes }) => vanishes).map(({ setting }) => setting);
    return { config, differences, lost, text: stackDocument(complete) };
  }

  it('has no secret of a label or of a VM in plain text', async () => {
    const withSecrets: typeof dhcpLab = (network) => {
      const spec = dhcpLab(network);
      const serial = Buffer.from('https://example.org/?token=Zq7pw91xKd3').toString('base64');
      Object.assign(spec.nodes[0].options, { smbios1: `base64=1,serial=${serial}`, description: 'password=Zq7pw' });
      spec.nodes[0].patches.push({ machine: { nodeLabels: { 'example.org/token': 'Zq7pw91xKd3', room: 'cellar' } } });
      return spec;
    };
    const { text, differences, config } = await adopted(withSecrets);
    assert.doesNotMatch(text + JSON.stringify(differences), /Zq7pw/);
    assert.match(text, /example\.org\/token: \{ secure[^]*labels: \{ room: cellar \}/);
    assert.deepEqual(config.nodes['talos-01']?.unmanaged, ['smbios1.serial']);
  });

  it('keeps all of a Terraform lab, also what it has deleted, and no secret in plain text', async () => {
    const { lost, text, config } = await adopted(terraformLab);
    assert.deepEqual(lost, []);
    assert.match(text, /admissionControl: \{ \$patch: delete \}/);
    assert.doesNotMatch(text, new RegExp(`${REGISTRY_PASSWORD}|kind: Secret`));
    assert.equal(config.proxmox.vm?.disks?.system?.cache, 'writethrough');
  });

  it('keeps data disks on three buses, and the speed limits of each role', async () => {
    const { lost, config } = await adopted(untidyLab);
    const { controlplane, worker } = config.roles;
    assert.deepEqual([lost, planCluster(config).nodes.map(({ dataDisks }) => dataDisks.length)], [['rng0'], [0, 3]]);
    assert.deepEqual([controlplane.vm?.disks?.system?.mbps_rd, worker.vm?.disks?.system?.mbps_rd], [undefined, 400]);
  });

  function newLab(network: LabNetwork): ReturnType<typeof dhcpLab> {
    const { nodes, ...spec } = terraformLab(network);
    const plain = nodes.map((node) => {
      const interfaces = [{ interface: 'eth0', addresses: [`${node.address}/23`] }];
      return { ...node, patches: [hostname(node.name), { machine: { network: { interfaces } } }] };
    });
    return { ...spec, talos: 'v1.14.8', nodes: plain as typeof nodes };
  }

  it('keeps an own name of the key for the Secrets in etcd, and encrypts that key', async () => {
    const { lost, config, text } = await adopted(
      function ownKey(network) {
        return newLab(network);
      },
      (rendered) => rendered.replace(/name: key\d/, 'name: mine'),
    );
    assert.deepEqual(lost, []);
    assert.match(JSON.stringify(config.talos.patches.controlplane), /"KubeEtcdEncryptionConfig"/);
    assert.match(text, /name: mine,?\s+secret: \{ secure: ENCRYPTED/);
  });

  it('keeps the identity and all settings of a cluster with the defaults of Talos 1.14', async () => {
    const { lost, text, config } = await adopted(newLab);
    assert.deepEqual([lost, config.talos.contract], [[], 'v1.14']);
    assert.deepEqual([config.cluster.cni, config.cluster.podSubnets], ['flannel', ['10.244.0.0/16']]);
    assert.doesNotMatch(text, /BEGIN|secure: ENCRYPTED|grubUseUKICmdline/);
  });

  it('takes the defaults of Talos 1.15 from its contract, and keeps what differs as patches', async () => {
    const added = (rendered: string): string => {
      const documents = parseAllDocuments(rendered).map((one) => one.toJS());
      documents.find(({ kind }) => kind === 'ResolverConfig').searchDomains = { domains: [] };
      documents.find(({ kind }) => kind === 'WorkloadResourceConfig').reserved.memory = '768Mi';
      return documents.map((one) => stringify(one)).join('---\n');
    };
    const { lost, text } = await adopted(function laterTalos(network) {
      return { ...newLab(network), talos: 'v1.15.0' };
    }, added);
    assert.deepEqual(lost, []);
    for (const kept of ['contract: v1.15', 'domains: []', 'memory: 768Mi'])
      assert.ok(text.includes(kept), `${kept}\n${text}`);
    assert.doesNotMatch(text, /secure: ENCRYPTED|BEGIN|Etcd/);
  });

  it('keeps the bond and finds the disks of a worker without a VM among VMs', async () => {
    const { lost, config } = await adopted(function mixedLab(network) {
      const [spec, node] = [terraformLab(network), metalNode(network, 3, 'worker')];
      const bond = {
        interface: 'bond0',
        addresses: [`${node.address}/23`],
        bond: { mode: '802.3ad', interfaces: ['enp1s0', 'enp2s0'] },
      };
      const patches = [hostname(node.name), { machine: { network: { interfaces: [bond] } } }];
      return { ...spec, nodes: [...spec.nodes, { ...node, patches }] };
    });
    const node = config.nodes['node-3'];
    assert.deepEqual(lost, []);
    assert.deepEqual(node?.metal, { installDisk: SYSTEM_DISK, dataDisks: ['/dev/sda'], platform: 'metal' });
    assert.match(JSON.stringify(config.talos.patches[node.variant]), /"enp1s0".*"interface":"bond0"/);
    assert.deepEqual([node.variant, config.roles.worker.variant], ['metal', undefined]);
    assert.equal(config.nodes['work-00']?.vmId, 802);
  });

  it('gives a new worker what only the workers with a VM share, and gives it to no other node', async () => {
    const { config } = await adopted(function mixedWorkers(network) {
      const spec = terraformLab(network);
      const [first, worker = assert.fail()] = spec.nodes;
      const vms = [2, 4].map((last) => {
        const [name, address] = [`vm-${last}`, network.map(`10.20.67.${last}`)];
        const machine = { sysctls: { 'vm.swappiness': '1' }, nodeLabels: { rack: worker.host } };
        const net0 = `virtio=02:00:00:00:09:0${last},bridge=vmbr1`;
        const options = { scsi0: 'local-lvm:0', memory: '4096', net0, ipconfig0: `ip=${address}/23` };
        return { ...worker, name, address, vmid: 900 + last, options, patches: [hostname(name), { machine }] };
      });
      return { ...spec, nodes: [first, ...vms, metalNode(network, 3, 'worker')] };
    });
    const { variant = '' } = config.roles.worker;
    assert.deepEqual(config.talos.patches[variant], [
      { machine: { sysctls: { 'vm.swappiness': '1' }, nodeLabels: { rack: '${node.host}' } } },
    ]);
    assert.deepEqual(
      planCluster(config).nodes.flatMap((node) => (node.variant === variant ? node.name : [])),
      ['vm-2', 'vm-4'],
    );
  });

  it('keeps DHCP, the VLAN, the endpoint and the defaults of Proxmox', async () => {
    const { lost, config } = await adopted(dhcpLab);
    const { dhcp, vlan, endpoint } = config.cluster;
    assert.deepEqual([lost, dhcp, vlan, endpoint], [[], true, 40, 'https://127.20.67.1:6443']);
    assert.equal(config.proxmox.vm?.machine, 'pc');
  });

  it('names the mapping that takes the place of a PCI address', async () => {
    const withAddress: typeof dhcpLab = (network) => {
      const spec = dhcpLab(network);
      const [node] = spec.nodes;
      const options = { ...node.options, machine: 'q35', hostpci0: 'host=0000:00:02.0,mapping=igpu,pcie=1' };
      return { ...spec, nodes: [{ ...node, options }] };
    };
    const { live, next } =
      (await adopted(withAddress)).differences.find(({ setting }) => setting === 'hostpci0.host') ?? {};
    assert.deepEqual([live, next], ['0000:00:02.0', 'the mapping igpu']);
  });

  it('keeps the names and the order of the NICs of a machine from the metal image', async () => {
    const metalLab: typeof dhcpLab = (network) => {
      const spec = dhcpLab(network);
      const [node] = spec.nodes;
      const further = {
        net1: 'virtio=02:00:00:00:01:01,bridge=vmbr0',
        net2: 'virtio=02:00:00:00:01:02,bridge=vmbr0,tag=62',
        ipconfig2: 'ip=198.51.100.4/24',
      };
      return { ...spec, nodes: [{ ...node, platform: 'metal', options: { ...node.options, ...further } }] };
    };
    const { lost, config } = await adopted(metalLab);
    assert.deepEqual([lost, config.talos.kernelArgs], [[], { standard: ['-net.ifnames'] }]);
    assert.deepEqual(config.nodes['talos-01']?.nicOrder, ['trunk', 'vlan62']);
    assert.deepEqual(cloudInitOf(config, planCluster(config).first).ipConfigs.slice(1), [
      {},
      { ipv4: { address: '198.51.100.4/24' } },
    ]);
    assert.doesNotMatch(JSON.stringify(config.talos.patches), /ifnames|grubUseUKICmdline/);
  });

  it('keeps IPv6 first, its VIP and the addresses without a patch, and the loopback addresses of etcd with one', async () => {
    const { lost, config, differences } = await adopted(ipv6FirstLab);
    // The machines list their IPv6 address and route first, and prox-ops lists them last.
    assert.deepEqual(
      differences.filter(({ setting }) => /\.(addresses|routes)$/.test(setting)),
      [],
    );
    const { vip, endpoint, ipv6 } = config.cluster;
    assert.deepEqual([lost, vip, endpoint, ipv6?.first], [[], '::1', undefined, true]);
    const { nodes, first } = planCluster(config);
    assert.deepEqual(
      nodes.map(({ nics }) => nics[0]?.ipv6),
      ['::11/64', '::12/64', '::13/64', '::14/64'],
    );
    const patches = JSON.stringify([config.talos.patches, nodes.map((node) => node.patches)]);
    assert.doesNotMatch(patches, /podSubnets|serviceSubnets|validSubnets|vip|hardwareAddr/);
    assert.deepEqual(first.etcdAddresses, ['::11', 'fd00:fe::11']);
  });

  it('keeps an IPv6 VIP in a patch if Kubernetes has only IPv4', async () => {
    const withIpv6Vip: typeof dhcpLab = (network) => {
      const spec = dhcpLab(network);
      const interfaces = [{ interface: 'eth0', addresses: ['fd00:1::11/64'], vip: { ip: 'fd00:1::9' } }];
      spec.nodes[0].patches.push({ machine: { network: { interfaces } } });
      return { ...spec, endpoint: 'https://[fd00:1::9]:6443' };
    };
    const { lost, config } = await adopted(withIpv6Vip);
    assert.deepEqual([lost, config.cluster.vip, config.cluster.endpoint], [[], undefined, 'https://[fd00:1::9]:6443']);
  });

  it('keeps an own installer with the tag of the running Talos, Secure Boot and the boot loader', async () => {
    const ownLab: typeof dhcpLab = (network) => {
      const spec = talhelperLab(network);
      const patch = { machine: { install: { image: 'registry.example.org/own/frr:v1.11.5' } } };
      const live = { extensions: ['frr'], secureBoot: true as const, customization: { bootloader: 'sd-boot' } };
      const [first, ...others] = spec.nodes.map((node) => ({ ...node, ...live, patches: [...node.patches, patch] }));
      return { ...spec, nodes: [first!, ...others] };
    };
    const { talos, releases } = (await adopted(ownLab)).config;
    assert.deepEqual(releases.a?.images, { standard: { installer: 'registry.example.org/own/frr:v1.12.4' } });
    assert.deepEqual(
      [talos.extensions.standard, talos.secureBoot, talos.customization],
      [['frr'], { standard: true }, { standard: { bootloader: 'sd-boot' } }],
    );
  });

  it("keeps further options in Proxmox's own words, and lists those that need root as unmanaged", async () => {
    const options = { hotplug: 'disk,network', rng0: 'source=/dev/urandom', shares: 500 };
    const { lost, config } = await adopted(function withOptions(network) {
      const spec = talhelperLab(network);
      Object.assign(spec.nodes.at(-1)?.options ?? {}, options, { affinity: '0-1' });
      return spec;
    });
    const node = config.nodes['storage'] ?? assert.fail();
    assert.deepEqual(
      [lost, node.unmanaged, vmArgumentsOf(config, node).options],
      [['affinity'], ['affinity'], options],
    );
  });

  it('keeps IPv6, disks and devices, and names the one that has no key', async () => {
    const { lost, config } = await adopted(talhelperLab);
    assert.deepEqual(
      [lost, config.cluster.ipv6?.gateway, config.nodes['storage']?.usb],
      [['rng0'], 'fe80::1', ['zigbee']],
    );
    assert.equal(config.cluster.ipv6?.subnet, 'fd00:1::/64');
    assert.deepEqual(config.roles.worker.dataDisk, [20, { size: 20, storage: 'vms-ceph' }]);
  });
});
