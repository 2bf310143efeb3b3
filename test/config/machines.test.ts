import assert from 'node:assert/strict';
import { nodeImage } from '../../config/migrations/adopted';
import { machinePatches } from '../../config/machines/machinePatches';
import { planCluster, targetOf, type NodePlan } from '../../config/plan';
import type { StackConfig } from '../../config/schema';
import { inspectConfig, validate } from '../../config/validate';
import { templateScsiHardware } from '../../config/nodes/vmArguments';
import { vmHardware } from '../../config/machines/vmHardware';
import { twoHosts, type Edits } from '../support/two-hosts';
import { configWarnings } from '../../config/advice/advice';

const NVIDIA = ['siderolabs/nonfree-kmod-nvidia-production', 'siderolabs/nvidia-container-toolkit-production'];
const THREE = {
  'nodes.ctrl-2': { role: 'controlplane', vmId: 103, host: 'odin', address: '10.0.0.3' },
  'nodes.ctrl-3': { role: 'controlplane', vmId: 104, host: 'odin', address: '10.0.0.4' },
};
const stack = (edits: Edits = {}): StackConfig => validate(twoHosts(edits));
const node = (config: StackConfig, name = 'work-1'): NodePlan =>
  planCluster(config).nodes.find((one) => one.name === name)!;
const vm = (config: StackConfig, name?: string) => vmHardware(config, node(config, name));
const patches = (config: StackConfig, name?: string): string =>
  machinePatches(config, node(config, name), 'installer').join('');

describe('config: the machines that people have', () => {
  it('takes storage and bridge from the node, else from its host, else from proxmox', () => {
    const places = (config: StackConfig, name: string) => [
      vm(config, name).disks?.[0]?.datastoreId,
      vm(config, name).networkDevices?.[0]?.bridge,
    ];
    const host = {
      'proxmox.hosts.1.storages': ['zfs', 'local'],
      'proxmox.hosts.1.storage': 'zfs',
      'proxmox.hosts.1.bridges': ['vmbr1', 'vmbr2'],
      'proxmox.hosts.1.bridge': 'vmbr1',
    };
    assert.deepEqual(places(stack(host), 'ctrl-1'), ['ceph', 'vmbr0']);
    assert.deepEqual(places(stack(host), 'work-1'), ['zfs', 'vmbr1']);
    const own = stack({ ...host, 'nodes.work-1.storage': 'local', 'nodes.work-1.bridge': 'vmbr2' });
    assert.deepEqual(places(own, 'work-1'), ['local', 'vmbr2']);
  });

  it('gives each data disk the slot of its position', () => {
    const config = stack({ 'nodes.work-1.hardware.dataDisk': [400, 0, { size: 300, storage: 'ceph' }] });
    assert.deepEqual(
      vm(config).disks?.map((disk) => `${disk.interface} ${disk.datastoreId} ${disk.size}`),
      ['scsi0 ceph 20', 'scsi1 local 400', 'scsi3 ceph 300'],
    );
    assert.deepEqual(targetOf(node(config)).dataSlots, [1, 3]);
  });

  it('plans the same for a list of one data disk as for its size', () => {
    const [one, list] = [stack({ 'roles.worker.dataDisk': 50 }), stack({ 'roles.worker.dataDisk': [50] })];
    assert.deepEqual([vm(list), targetOf(node(list))], [vm(one), targetOf(node(one))]);
    assert.ok(!('dataSlots' in targetOf(node(one))));
  });

  it('passes USB mappings through, and one PCI mapping on each of two hosts', () => {
    const config = stack({
      'nodes.work-1.usb': ['zigbee'],
      'nodes.work-1.pci': ['igpu'],
      'nodes.ctrl-1.pci': ['igpu'],
    });
    assert.deepEqual(vm(config).usbs, [{ mapping: 'zigbee' }]);
    for (const name of ['ctrl-1', 'work-1']) assert.equal(vm(config, name).hostpcis?.[0]?.mapping, 'igpu');
  });

  it('lets nodes of one host share a mapping that has two devices, or mediated ones', () => {
    const shared = { 'nodes.work-1.host': 'odin', 'nodes.work-1.pci': ['igpu'], 'nodes.ctrl-1.pci': ['igpu'] };
    for (const way of [
      { 'proxmox.hosts.0.pci': ['igpu', 'igpu'] },
      { 'proxmox.vm.hostpcis.hostpci0.mdev': 'i915-GVTg_V5_4' },
    ])
      assert.deepEqual(inspectConfig(twoHosts({ ...shared, ...way })).problems, []);
  });

  it('puts untagged NICs after the VLANs, and sets an MTU in Proxmox and in Talos', () => {
    const config = stack({
      'proxmox.trunkBridge': 'vmbr0',
      'networks.ceph': { subnet: '10.1.0.0/24', bridge: 'vmbr1', mtu: 9000 },
      'networks.iot': { subnet: '10.2.0.0/24', vlan: 62 },
      'nodes.work-1.networks': { ceph: '10.1.0.2/24', iot: '10.2.0.2/24' },
    });
    assert.deepEqual(
      vm(config)
        .networkDevices?.slice(1)
        .map(({ bridge, vlanId, mtu }) => [bridge, vlanId, mtu]),
      [
        ['vmbr0', 62, undefined],
        ['vmbr1', undefined, 9000],
      ],
    );
    assert.match(patches(config), /10\.1\.0\.2\/24\n +mtu: 9000/);
  });

  it('loads NVIDIA modules only in the variant with their driver, and gives each variant its own template ids', () => {
    const config = stack({
      'talos.extensions': { standard: [], intel: ['siderolabs/i915'], nvidia: NVIDIA },
      'talos.patches.intel': [{ machine: { sysctls: { 'dev.i915.perf_stream_paranoid': '0' } } }],
      'proxmox.templateIds': { a: 9000, b: 9010, intel: 9100, nvidia: 9200 },
      'releases.b': { talos: 'v1.12.5', kubernetes: 'v1.34.1' },
      ...{ 'nodes.ctrl-1.variant': 'intel', 'nodes.ctrl-1.pci': ['igpu'] },
      ...{ 'nodes.work-1.variant': 'nvidia', 'nodes.work-1.pci': ['igpu'] },
    });
    assert.deepEqual(patches(config, 'ctrl-1').match(/nvidia_uvm|i915/g), ['i915']);
    assert.deepEqual(patches(config, 'work-1').match(/nvidia_uvm|i915/g), ['nvidia_uvm']);
    const { templates, addons } = planCluster(config);
    assert.deepEqual(
      templates.map(({ vmId }) => vmId),
      [9100, 9202, 9101, 9203],
    );
    assert.equal(addons.nvidiaRuntimeClass, true);
  });

  it('warns of a variant that would load NVIDIA modules for an Intel GPU', () => {
    const warned = (gpu: string[]): boolean => {
      const config = stack({
        'talos.extensions.gpu': gpu,
        'nodes.work-1.variant': 'gpu',
        'nodes.work-1.pci': ['igpu'],
        'nodes.ctrl-1.variant': 'gpu',
        'nodes.ctrl-1.pci': ['igpu'],
      });
      return configWarnings(config).some(({ path }) => path === 'talos.extensions.gpu');
    };
    assert.deepEqual([warned(NVIDIA), warned([...NVIDIA, 'siderolabs/i915'])], [false, true]);
  });

  it('makes the only control plane the endpoint of a cluster without a VIP', () => {
    const config = stack({ 'cluster.vip': undefined });
    assert.equal(planCluster(config).endpoint, 'https://10.0.0.1:6443');
    assert.doesNotMatch(patches(config, 'ctrl-1'), /vip/);
  });

  it('puts the name of a load balancer into the certificate of the API', () => {
    const config = stack({ ...THREE, 'cluster.vip': undefined, 'cluster.endpoint': 'https://k8s.example.org:443' });
    assert.equal(planCluster(config).endpoint, 'https://k8s.example.org:443');
    assert.match(patches(config, 'ctrl-1'), /certSANs:\n +- k8s\.example\.org\n/);
  });

  it('accepts a node named talos-01 in a cluster with a dot in its name', () => {
    const config = stack({
      'cluster.name': 'k8s.home',
      'nodes.talos-01': { ...THREE['nodes.ctrl-2'], role: 'worker' },
    });
    assert.ok(node(config, 'talos-01').tags.includes('k8s.home'));
  });

  it('merges the provider arguments of all nodes, the role and the node into its own', () => {
    const config = stack({
      'proxmox.vm': { cpu: { units: 50, flags: ['+aes'] }, tpmState: { version: 'v2.0' } },
      'roles.worker.vm': { cpu: { units: 100, numa: true } },
      'nodes.work-1.vm': { cpu: { flags: ['+pcid'] }, disks: { system: { interface: 'virtio0' } } },
    });
    assert.deepEqual(vm(config).cpu, { cores: 4, sockets: 1, type: 'host', units: 100, numa: true, flags: ['+pcid'] });
    assert.deepEqual(vm(config).tpmState, { datastoreId: 'ceph', version: 'v2.0' });
    assert.equal(vm(config, 'ctrl-1').cpu?.units, 50);
    assert.match(patches(config), /disk: \/dev\/vda/);
  });

  it('gives a template the SCSI controller that the provider does not send to a clone', () => {
    const config = stack({ ...THREE, 'nodes.ctrl-3.vm.scsiHardware': 'virtio-scsi-pci' });
    const controllers = ['odin', 'thor'].map((host) => templateScsiHardware(config, { host, variant: 'standard' }));
    assert.deepEqual(controllers, ['virtio-scsi-pci', 'virtio-scsi-single']);
    assert.equal(vm(config, 'ctrl-2').scsiHardware, 'virtio-scsi-single');
  });

  it('gives each change that needs a restart another digest', () => {
    const changes = [
      {},
      { 'nodes.work-1.usb': ['zigbee'] },
      { 'proxmox.vm.cpu.numa': true },
      { 'cluster.mtu': 1400 },
      { 'nodes.work-1.storage': 'zfs' },
      { 'roles.worker.dataDisk': [10, 10] },
    ];
    const images = changes.map(stack).map((config) => nodeImage(config, config.nodes['work-1']!));
    assert.equal(new Set(images).size, changes.length);
  });

  it('takes no provider argument that would undo a safety setting, or that only root may set', () => {
    const safety =
      'protection rebootAfterUpdate stopOnDestroy purgeOnDestroy deleteUnreferencedDisksOnDestroy clone acpi';
    const nested = 'smbios.uuid agent.waitForIp disks.scsi1.pathInDatastore networkDevices.net0.macAddress';
    for (const key of `${safety} ${nested} kvmArguments cpu.affinity memory.hugepages usbs.usb0.host`.split(' ')) {
      const { problems } = inspectConfig(twoHosts({ [`proxmox.vm.${key}`]: true }));
      assert.deepEqual(
        problems.map(({ path }) => path),
        [`proxmox.vm.${key}`],
      );
    }
  });

  const encrypted = {
    apiVersion: 'v1alpha1',
    kind: 'UserVolumeConfig',
    name: 'data',
    encryption: { keys: [{ slot: 0, tpm: {} }] },
  };
  const withNumas = (...cpus: string[]) => ({
    'nodes.work-1.vm': {
      cpu: { numa: true },
      numas: cpus.map((range, index) => ({ device: `numa${index}`, cpus: range, hostnodes: '0', memory: 4096 })),
    },
  });

  it('accepts the neighbours of the VMs that would not start', () => {
    const vm = {
      audioDevice: {},
      cpu: { flags: ['-hv-evmcs'] },
      disks: { system: { mbps_wr: 200, mbps_wr_max: 200 } },
      machine: 'pc-q35-10.0+pve1',
      smbios: { product: 'x'.repeat(339) },
      vga: { type: 'virtio', clipboard: 'vnc' },
    };
    assert.deepEqual(inspectConfig(twoHosts({ 'proxmox.vm': vm, ...withNumas('0;2', '1;3') })).problems, []);
  });

  const REFUSED: [what: string, edits: Edits, message: RegExp][] = [
    ['a storage that the host lacks', { 'nodes.ctrl-1.storage': 'zfs' }, /^nodes.ctrl-1.storage: .*\(ceph, local\)/],
    [
      'a data disk on such a storage',
      { 'roles.worker.dataDisk': [{ size: 9, storage: 'tank' }] },
      /of thor .*found tank/,
    ],
    ['a physical disk', { 'roles.worker.dataDisk': [9, '/dev/sdb'] }, /physical disk/],
    [
      'two data disks in one slot',
      { 'nodes.work-1.hardware.dataDisk': [9, 8].map((size) => ({ size, interface: 'sata1' })) },
      /two disks on sata1/,
    ],
    ['an option that the bus lacks', { 'proxmox.vm.disks.sata1.iothread': true }, /Remove iothread/],
    ['a misspelt option of a data disk', { 'proxmox.vm.disks.scsi1.cach': 'none' }, /Did you mean 'cache'/],
    ['a USB device that the host does not list', { 'nodes.work-1.usb': ['sdr'] }, /a USB mapping of thor/],
    ['a USB device twice', { 'nodes.ctrl-1.usb': ['sdr', 'sdr'] }, /already used by ctrl-1/],
    ['an unknown variant', { 'nodes.work-1.variant': 'intel' }, /a variant of talos.extensions \(standard, gpu\)/],
    [
      'a variant without ids',
      { 'talos.extensions.zfs': [], 'nodes.work-1.variant': 'zfs' },
      /^proxmox.templateIds.zfs: .*like 9100/,
    ],
    [
      'a variant with the ids of a slot',
      { 'talos.extensions.zfs': [], 'proxmox.templateIds.zfs': 9003 },
      /at 9000 and at 9003/,
    ],
    ['a variant named like a role', { 'talos.extensions.worker': [] }, /^talos.extensions.worker: .*except/],
    ['patches for no role or variant', { 'talos.patches.workers': [] }, /Did you mean 'worker'/],
    ['three control planes without an endpoint', { ...THREE, 'cluster.vip': undefined }, /or cluster.endpoint/],
    ['a worker as the endpoint', { 'cluster.endpoint': 'https://10.0.0.2:6443' }, /the worker work-1/],
    ['an endpoint with an impossible port', { 'cluster.endpoint': 'https://k8s:99999' }, /a URL with a port/],
    ['a cache that ignores flushes', { 'proxmox.vm.disks.system.cache': 'unsafe' }, /found "unsafe"/],
    [
      'native I/O with a cache',
      { 'proxmox.vm.disks.system': { aio: 'native', cache: 'writeback' } },
      /^proxmox.vm.disks.system.cache: /,
    ],
    ['a clipboard on the serial console', { 'proxmox.vm.vga.clipboard': 'vnc' }, /^proxmox.vm.vga.clipboard: /],
    ['a sound card without SPICE', { 'proxmox.vm': { audioDevice: {}, vga: { type: 'std' } } }, /qxl or virtio/],
    ['too much memory for cirrus', { 'proxmox.vm.vga': { type: 'cirrus', memory: 32 } }, /4, 8 or 16/],
    ['a burst without its limit', { 'proxmox.vm.disks.system.iops_wr_max': 900 }, /iops_wr_max: .*iops_wr/],
    [
      'a burst of a role below the limit of its node',
      { 'roles.worker.vm.disks.system.mbps_rd_max': 100, 'nodes.work-1.vm.disks.system.mbps_rd': 200 },
      /^roles.worker.vm.disks.system.mbps_rd_max: /,
    ],
    ['a watchdog that QEMU cannot attach', { 'proxmox.vm.watchdog.model': 'ib700' }, /i6300esb/],
    ['a colon in a serial number', { 'proxmox.vm.disks.system.serial': 'a:b' }, /serial: /],
    ['a machine that QEMU has dropped', { 'proxmox.vm.machine': 'pc-q35-4.2' }, /from 5.0 on/],
    ['a machine that QEMU never had', { 'proxmox.vm.machine': 'pc-q35-8.4' }, /version of QEMU/],
    ['a revision that Proxmox never had', { 'proxmox.vm.machine': 'pc-q35-9.0+pve1' }, /at most \+pve0/],
    ['a flag of Hyper-V', { 'proxmox.vm.cpu.flags': ['+hv-tlbflush'] }, /hv-tlbflush/],
    ['SMBIOS texts that are too long', { 'proxmox.vm.smbios.product': 'x'.repeat(340) }, /512/],
    ['a core in two NUMA nodes', withNumas('0-2', '2-3'), /core 2 in two/],
    ['a range of cores that counts down', withNumas('1-0', '2-3'), /found 1-0/],
    ['a balloon above the memory', { 'proxmox.vm.memory.floating': 6000 }, /at most the 4096 MiB/],
    ['a CPU on which Talos does not boot', { 'nodes.work-1.vm.cpu.type': 'kvm64' }, /found kvm64/],
    ['PCI Express without q35', { 'nodes.work-1.pci': ['igpu'], 'proxmox.vm.machine': 'pc' }, /machine: .* q35/],
    ['arguments for a missing device', { 'nodes.work-1.vm.networkDevices.net1.queues': 2 }, /of the node \(net0\)/],
    [
      'two buses for one template',
      { 'nodes.work-1.host': 'odin', 'nodes.work-1.vm.disks.system.interface': 'virtio0' },
      /share a template/,
    ],
    [
      'NUMA nodes with too little memory',
      {
        'nodes.work-1.vm': {
          cpu: { numa: true },
          numas: [{ device: 'numa0', cpus: '0-3', hostnodes: '0', memory: 4096 }],
        },
      },
      /numas: .* 4096 MiB .* 8192 MiB/,
    ],
    [
      'a data disk that only the TPM opens',
      { 'roles.worker.dataDisk': 9, 'proxmox.vm.tpmState.version': 'v2.0', 'nodes.work-1.patches': [encrypted] },
      /TPM of the old VM/,
    ],
  ];
  for (const [what, edits, message] of REFUSED)
    it(`refuses ${what} with one message`, () => {
      const found = inspectConfig(twoHosts(edits)).problems.map((problem) => `${problem.path}: ${problem.message}`);
      assert.equal(found.length, 1, found.join('\n'));
      assert.match(found[0] ?? '', message);
    });
});
