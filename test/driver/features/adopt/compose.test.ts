import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { liveOptions, plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { nextVm } from '../../../../config/machines/vmHardware';
import { validate } from '../../../../config/validate';
import { composeStackFile } from '../../../../driver/features/adopt/compose';
import { draftFile, draftProblems, editedDraft, writeDraft } from '../../../../driver/features/adopt/draft';
import { Findings } from '../../../../driver/features/adopt/findings';
import { withVmArguments } from '../../../../driver/features/adopt/describe';
import { pairNodes, plannedPairs } from '../../../../driver/features/adopt/pairing';
import { stackDocument } from '../../../../driver/features/adopt/stackDocument';
import { checkSystemDisk } from '../../../../driver/features/adopt/disks';
import { compareVm } from '../../../../driver/plan/machines/vm';
import { OPTIONS, live, composed, rawNode } from './liveSite';

describe('adopt: the stack file for an existing cluster', () => {
  it('is valid, and keeps ids, IP addresses and MAC addresses', () => {
    const { result, findings } = composed(live());
    const config = validate(result.raw);
    assert.deepEqual(findings.problems, []);
    assert.equal(config.cluster.vip, '10.0.0.20');
    assert.deepEqual(config.roles.worker, { cores: 4, sockets: 1, memory: 8192, disk: 40 });
    assert.equal(config.nodes['node-2']?.vmId, 101);
    assert.equal(config.nodes['node-2']?.mac, 'BC:24:11:00:00:11');
    assert.deepEqual(config.nodes['node-5']?.pci, ['thor-gpu']);
    assert.equal(config.addons.driverAccess, false);
  });

  it('has no secret of an image, and takes a harmless argument from the draft', () => {
    const cluster = live();
    const doubtful = ['talos.config=https://example.org/?mac=1', 'talos.config.inline=KLUvZq7pw'];
    const secret = 'talos.environment=https_proxy=http://me:Zq7pw@proxy';
    const customization = { meta: [{ key: 16, value: 'Zq7pw' }] };
    for (const one of cluster.nodes) Object.assign(one, { kernelArgs: ['quiet', ...doubtful, secret], customization });
    const { result, findings } = composed(cluster);
    assert.deepEqual(validate(result.raw).talos.kernelArgs.standard, ['quiet']);
    assert.doesNotMatch([stackDocument(result.raw), ...findings.problems].join(), /Zq7pw/);
    const ofStandard = ({ problems }: Findings) =>
      problems.flatMap((one) => /\.standard\S*: (\S+)/.exec(one)?.[1] ?? []);
    assert.deepEqual(ofStandard(findings), ['talos.config', 'talos.config.inline', 'talos.environment', 'An']);
    const [later, draft] = [new Findings(), { talos: { kernelArgs: { standard: [doubtful[0]] } } }];
    composeStackFile(pairNodes(cluster.nodes, cluster.proxmox, later), cluster.proxmox, { ...OPTIONS, draft }, later);
    assert.deepEqual(ofStandard(later), ['talos.config.inline', 'talos.environment', 'An']);
  });

  it('has no login of a URL', () => {
    const [{ nodes, proxmox }, findings] = [live(), new Findings()];
    const options = { ...OPTIONS, imageFactory: 'https://me:Zq7pw@factory.example.org' };
    const { raw } = composeStackFile(pairNodes(nodes, proxmox, findings), proxmox, options, findings);
    assert.match(findings.problems.join(), /^talos\.imageFactory: Its value may have a secret/);
    assert.doesNotMatch([stackDocument(raw), ...findings.problems].join(), /Zq7pw/);
  });

  it('has the taints that a kubelet registers with', () => {
    const cluster = live();
    const kubelet = { extraConfig: { registerWithTaints: [{ key: 'gpu', value: 'true', effect: 'NoSchedule' }] } };
    for (const { documents } of cluster.nodes) Object.assign(documents[0]?.['machine'] as object, { kubelet });
    const { nodes } = validate(composed(cluster).result.raw);
    // As a key, a control plane would get them as nodeTaints, which it does not have.
    assert.deepEqual([nodes['node-4']?.taints, nodes['node-1']?.taints], [{ gpu: 'true:NoSchedule' }, {}]);
  });

  it('does not take a volume of Proxmox CSI for a data disk', () => {
    const cluster = live();
    Object.assign(cluster.proxmox.vms[3]?.config ?? {}, { scsi1: 'fast:vm-9999-pvc-1,size=10G' });
    assert.deepEqual(composed(cluster).result.raw, composed(live()).result.raw);
  });

  it('loses nothing of a swap disk, or of a GPU that is given by its address and has a mapping', () => {
    const { nodes, proxmox } = live();
    const devices = {
      hostpci0: '0000:00:02.1,pcie=1,rombar=0',
      scsi1: 'ceph:vm-104-disk-1,size=10G,cache=writeback,backup=0',
    };
    Object.assign(proxmox.vms[4]?.config ?? {}, devices);
    nodes[4]?.documents.push({ kind: 'SwapVolumeConfig', provisioning: { diskSelector: { match: '!system_disk' } } });
    const pairs = pairNodes(nodes, proxmox, new Findings());
    Object.assign(pairs[4]?.options['hostpci0'] ?? {}, { mapping: 'igpu' });
    const config = validate(withVmArguments(composeStackFile(pairs, proxmox, OPTIONS, new Findings()).raw, pairs));
    const differences = plannedPairs(config, pairs).flatMap(([{ options }, plan]) => compareVm(config, plan, options));
    assert.deepEqual(
      differences.filter(({ vanishes }) => vanishes),
      [],
    );
    assert.deepEqual([config.nodes['node-5']?.pci, config.nodes['node-5']?.vm?.disks?.['scsi1']?.size], [['igpu'], 10]);
  });

  for (const disks of [
    { virtio1: 'serial=photos,cache=writeback' },
    { sata1: 'ssd=1,replicate=0', virtio0: 'iothread=1,discard=on' },
    { scsi2: 'serial=WD-1234,backup=0', sata0: 'aio=native' },
  ])
    it(`gives the next VM the data disks on ${Object.keys(disks).join(' and ')} as they are`, () => {
      const { nodes, proxmox } = live();
      const { config: found = {} } = proxmox.vms[3] ?? {};
      for (const [index, [key, options]] of Object.entries(disks).entries())
        found[key] = `ceph:vm-103-disk-${index + 1},size=60G,${options}`;
      const pairs = pairNodes(nodes, proxmox, new Findings());
      const config = validate(withVmArguments(composeStackFile(pairs, proxmox, OPTIONS, new Findings()).raw, pairs));
      const [, plan] = plannedPairs(config, pairs)[3] ?? assert.fail();
      const [was, next] = [liveOptions(found, 103), plannedOptions(nextVm(config, plan))];
      for (const key of Object.keys(disks)) assert.deepEqual(next[key], was[key], key);
    });

  it('does not take a data disk for the system disk because it comes first in the boot order', async () => {
    const problems = async (order: string): Promise<string[]> => {
      const [{ nodes, proxmox }, findings] = [live(), new Findings()];
      Object.assign(proxmox.vms[0]?.config ?? {}, { virtio0: 'ceph:vm-100-disk-1,size=40G', boot: `order=${order}` });
      const talos = {
        volumes: () => Promise.resolve([{ id: 'STATE', phase: 'ready', disk: '/dev/sda' }]),
        specs: () => Promise.resolve(['/dev/vda', '/dev/sda'].map((path) => ({ dev_path: path, size: 40 * 2 ** 30 }))),
      };
      await checkSystemDisk(talos, pairNodes(nodes, proxmox, findings)[0]!, findings);
      return findings.problems;
    };
    assert.match(String(await problems('virtio0;scsi0')), /the data on virtio0.* qm set 100 --boot order=scsi0$/);
    assert.deepEqual(await problems('scsi0'), []);
  });

  describe('a further disk', () => {
    const volume = (kind: string, match: string, maxSize = '8GiB') => ({
      kind,
      name: 'one',
      provisioning: { diskSelector: { match }, maxSize },
    });
    const first = (size: string, ...volumes: Record<string, unknown>[]): unknown[] => {
      const cluster = live();
      Object.assign(cluster.proxmox.vms[0]?.config ?? {}, { scsi1: `ceph:vm-100-disk-1,size=${size}` });
      cluster.nodes[0]?.documents.push(...volumes);
      const { vm: options, hardware } = validate(composed(cluster).result.raw).nodes['node-1'] ?? {};
      return [options?.disks, hardware?.dataDisk];
    };
    const swap = volume('SwapVolumeConfig', '!system_disk');

    it('is a scratch disk if it holds only swap', () => {
      assert.deepEqual(first('10G', swap), [{ scsi1: { size: 10 } }, undefined]);
    });

    it('is a data disk if the swap may be on the system disk, whatever its size', () => {
      for (const match of [
        'disk.transport == "virtio"',
        'disk.dev_path == "/dev/sdb"',
        '!system_disk || disk.rotational',
      ])
        assert.deepEqual(first('10G', volume('SwapVolumeConfig', match)), [undefined, 10], match);
    });

    it('is a data disk if it may hold anything else', () => {
      const others = [
        [],
        [swap, volume('UserVolumeConfig', '!system_disk')],
        [volume('SwapVolumeConfig', 'system_disk', '400GiB')],
      ];
      for (const volumes of others) assert.deepEqual(first('500G', ...volumes), [undefined, 500]);
    });
  });

  it('stores differences of a single node only for that node', () => {
    const cluster = live();
    Object.assign(cluster.proxmox.vms[0]?.config ?? {}, {
      memory: '16384',
      bios: 'ovmf',
      onboot: '0',
      tags: 'mine;worker',
    });
    const node1 = rawNode(composed(cluster).result, 'node-1');
    assert.deepEqual(node1['hardware'], { memory: 16_384 });
    assert.equal(node1['bios'], 'ovmf');
    assert.equal(node1['onBoot'], false);
    assert.deepEqual(node1['tags'], ['mine']);
  });

  it('has once what the nodes of a role share, with a variable for their host, but not what only one has', () => {
    const cluster = live();
    for (const { config } of cluster.proxmox.vms.slice(0, 5)) Object.assign(config, { bios: 'ovmf', tags: 'k8s' });
    Object.assign(cluster.proxmox.vms[2]?.config ?? {}, { bios: 'seabios', tags: 'k8s;old' });
    Object.assign(cluster.proxmox.vms[4] ?? {}, { host: 'odin' });
    for (const { name, documents } of cluster.nodes.slice(3)) {
      const nodeLabels = { region: 'home', zone: 'odin', ...(name === 'node-4' && { zigbee: 'true' }) };
      Object.assign(documents[0]?.['machine'] as object, { nodeLabels });
    }
    const { result } = composed(cluster);
    const { bios, tags, labels } = result.raw['roles']?.['worker'] as Record<string, unknown>;
    assert.deepEqual([bios, tags, labels], ['ovmf', ['k8s'], { region: 'home', zone: '${node.host}' }]);
    assert.deepEqual([rawNode(result, 'node-1')['bios'], rawNode(result, 'node-1')['tags']], [undefined, undefined]);
    assert.deepEqual([rawNode(result, 'node-3')['bios'], rawNode(result, 'node-3')['tags']], ['seabios', ['old']]);
    assert.deepEqual(rawNode(result, 'node-4')['labels'], { zigbee: 'true' });
  });

  it('needs no mapping for an NVIDIA card that is attached by its address, and gives its image to no new node', () => {
    const cluster = live();
    const [node = assert.fail(), vm = assert.fail()] = [cluster.nodes[4], cluster.proxmox.vms[4]];
    const nvidia = ['nonfree-kmod-nvidia-production', 'nvidia-container-toolkit-production'];
    node.extensions = [...node.extensions, ...nvidia.map((name) => `siderolabs/${name}`)];
    vm.config['hostpci0'] = '0000:01:00.0';
    const { raw } = composed(cluster).result;
    assert.deepEqual(validate(raw).nodes[node.name]?.unmanaged, ['hostpci0']);
    assert.doesNotMatch(JSON.stringify(raw['roles']), /variant/);
  });

  it('chooses free ids for its templates, and names those that prox-ops made earlier', () => {
    const cluster = live();
    const aboutTemplates = ({ differences }: Findings) =>
      differences.filter(({ what }) => what === 'proxmox.templateIds').map((one) => one.live);
    assert.deepEqual(aboutTemplates(composed(cluster).findings), []);
    const old = Object.assign(cluster.proxmox.vms[5] ?? assert.fail(), { name: 'talos-v1-11-3-standard-odin' });
    cluster.proxmox.containerIds = [9021];
    const { findings, result } = composed(cluster);
    const { raw } = result;
    assert.deepEqual(aboutTemplates(findings), [String(old.vmId)]);
    assert.deepEqual(raw['proxmox']?.['templateIds'], { a: 9010, b: 9030 });
  });

  it('has the VLAN of the first NIC, and the gateway that DHCP gave, and leaves the servers to DHCP', () => {
    const cluster = live();
    for (const { config } of cluster.proxmox.vms) config['net0'] = `${String(config['net0'])},tag=20`;
    for (const one of cluster.nodes) {
      Object.assign(one, { gateways: ['10.0.0.250'], nameservers: ['10.0.0.53'] });
      Object.assign(one.documents[0] ?? {}, { machine: {} });
    }
    const { vlan, dhcp, gateway, nameservers, timeServers } = composed(cluster).result.raw['cluster'] ?? {};
    assert.deepEqual([vlan, dhcp, gateway, nameservers, timeServers], [20, true, '10.0.0.250', [], []]);
  });

  it('reads the network documents of Talos 1.12', () => {
    const cluster = live();
    for (const { documents, address } of cluster.nodes) {
      Object.assign(documents[0] ?? {}, { machine: {} });
      documents.push(
        {
          kind: 'LinkConfig',
          name: 'ens18',
          addresses: [{ address: `${address}/24` }],
          routes: [{ gateway: '10.0.0.254' }],
        },
        { kind: 'Layer2VIPConfig', name: '10.0.0.20', link: 'ens18' },
      );
    }
    assert.deepEqual(composed(cluster).result.raw, composed(live()).result.raw);
  });

  it('puts a second release in slot b', () => {
    const cluster = live();
    Object.assign(cluster.nodes[4] ?? {}, { talos: 'v1.12.4' });
    const { result, findings } = composed(cluster);
    assert.equal(rawNode(result, 'node-5')['release'], 'b');
    assert.deepEqual(findings.problems, []);
  });

  it('reports all problems at once', () => {
    const cluster = live();
    const interfaces = [{ interface: 'eth1', addresses: ['10.0.0.4/24'] }];
    Object.assign(cluster.proxmox.vms[3]?.config ?? {}, { net1: 'virtio=BC:24:11:00:00:98,bridge=vmbr1' });
    Object.assign(cluster.nodes[3]?.documents[0] ?? {}, { machine: { network: { interfaces } } });
    Object.assign(cluster.proxmox.vms[4]?.config ?? {}, { net0: 'virtio=BC:24:11:00:00:99,bridge=vmbr1,tag=7' });
    for (const { storages } of cluster.proxmox.hosts) storages.shift();
    const [, second] = cluster.proxmox.vms;
    if (second) second.uuid = 'another';
    const { problems } = composed(cluster).findings;
    for (const expected of [
      /No VM .*node-2.*--metal node-2/,
      /\(none, 7\).*cluster\.vlan/,
      /node-4 .*10\.0\.0\.4.* first NIC/,
      /odin .*`import`/,
    ])
      assert.match(problems.join('\n'), expected);
  });

  it('is written with comments, and short maps on one line', () => {
    const text = stackDocument(composed(live()).result.raw);
    assert.match(text, /^# Created by `prox-ops adopt`/);
    assert.match(text, /templateIds: \{ a: 9010, b: 9020 \}/);
    assert.match(text, /# Template ids .*\n\s+hosts:/);
  });

  it('is valid for a cluster whose only storage node cannot be evacuated', () => {
    const { nodes, proxmox } = live();
    Object.assign(proxmox.vms[3]?.config ?? {}, { scsi1: 'ceph:vm-103-disk-1,size=60G' });
    for (const { extensions } of nodes) extensions.push('siderolabs/drbd');
    const linstor = { namespace: 'piraeus-datastore', pools: ['lvm'], placeCount: 1 };
    const { raw } = composeStackFile(
      pairNodes(nodes, proxmox, new Findings()),
      proxmox,
      { ...OPTIONS, linstor },
      new Findings(),
    );
    assert.equal(validate(raw).linstor?.placeCount, 1);
  });

  describe('as a draft', () => {
    let project: { directory: string; stackName: string };
    beforeEach(() => void (project = { directory: mkdtempSync(join(tmpdir(), 'draft-')), stackName: 'home' }));
    afterEach(() => rmSync(project.directory, { recursive: true }));

    function problemsAfter(edit: (text: string) => string, cluster = live()): string {
      writeDraft(project, composed(cluster).result.raw);
      writeFileSync(draftFile(project), edit(readFileSync(draftFile(project), 'utf8')));
      const pairs = pairNodes(cluster.nodes, cluster.proxmox, new Findings());
      return draftProblems(editedDraft(project) ?? assert.fail('not edited'), pairs).join('\n');
    }

    it('is ignored until it is edited, also after an editor has changed its line ends', () => {
      writeDraft(project, composed(live()).result.raw);
      assert.equal(editedDraft(project), undefined);
      writeFileSync(draftFile(project), readFileSync(draftFile(project), 'utf8').replaceAll('\n', '\r\n'));
      assert.equal(editedDraft(project), undefined);
    });

    it('names an extension without a publisher, and is accepted after each of the two corrections', () => {
      const cluster = live();
      for (const { extensions } of cluster.nodes.slice(0, 4)) extensions.push('frr');
      assert.match(
        problemsAfter((text) => `# mine\n${text}`, cluster),
        /^talos\.extensions\.standard: .*siderolabs\/frr.*releases\.a\.images\.standard\.installer/,
      );
      const own = '$&, images: { standard: { installer: "example.org/own:v1.11.3" } }';
      assert.equal(
        problemsAfter((text) => text.replace('frr', 'siderolabs/frr'), cluster),
        '',
      );
      assert.equal(
        problemsAfter((text) => text.replace('kubernetes: v1.34.1', own), cluster),
        '',
      );
    });

    it('must describe the nodes that the cluster has', () => {
      for (const [from, to, expected] of [
        ['talos: v1.11.3', 'talos: v1.11.5', /nodes\.node-1: .*talos v1\.11\.3.*v1\.11\.5/],
        ['vmId: 103', 'vmId: 203', /^nodes\.node-4: .*vmId 103.*203/],
        ['node-4:', 'node-9:', /nodes\.node-9: .*no such node[^]*also has the node node-4/],
        ['vmId: 103', '$&\n      patches: ["@mine.yaml"]', /^nodes\.node-4\.patches: .*after the adoption/],
      ] as const)
        assert.match(
          problemsAfter((text) => text.replace(from, to)),
          expected,
        );
    });

    it('gets one error with the name of the file if it is no stack file', () => {
      for (const text of ['', 'config: [', 'nodes: {}'])
        assert.throws(() => problemsAfter(() => text), /CommandError: .*home\.draft\.yaml/);
    });
  });

  it('lists all LINSTOR pools, because the stack file can have only one', () => {
    const { nodes, proxmox } = live();
    const findings = new Findings();
    const linstor = { namespace: 'piraeus-datastore', pools: ['lvm-thick', 'ssd', 'lvm-thick'] };
    const { raw } = composeStackFile(pairNodes(nodes, proxmox, findings), proxmox, { ...OPTIONS, linstor }, findings);
    assert.equal((raw['linstor'] as { storagePool?: string }).storagePool, 'lvm-thick');
    const found = findings.differences.find(({ what }) => what === 'linstor.storagePool');
    assert.equal(found?.live, 'lvm-thick on 2 nodes, ssd on 1 node');
  });
});
