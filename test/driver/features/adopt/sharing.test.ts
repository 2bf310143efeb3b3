import assert from 'node:assert/strict';
import { noDiskFor } from '../../../../config/nodes/images';
import { scratchDisksOf } from '../../../../config/nodes/scratchDisks';
import { planCluster, type NodePlan } from '../../../../config/plan';
import type { StackConfig } from '../../../../config/schema';
import { validate } from '../../../../config/validate';
import { composed, live } from './liveSite';

type Cluster = ReturnType<typeof live>;

const ADDED = { role: 'worker', host: 'odin', vmId: 109, address: '10.0.0.9' };
const VAR = { kind: 'VolumeConfig', name: 'EPHEMERAL', provisioning: { diskSelector: { match: '!system_disk' } } };

/** Three control planes and two workers, none with a device. @param options further ones of the VMs, in that order. */
function clusterWith(options: Record<string, string>[], count = 5): Cluster {
  const cluster = live();
  delete cluster.proxmox.vms[4]?.config['hostpci0'];
  cluster.nodes = cluster.nodes.slice(0, count).map((node) => ({ ...node, extensions: [] }));
  for (const [index, own] of options.entries()) Object.assign(cluster.proxmox.vms[index]?.config ?? {}, own);
  return cluster;
}

/** The adopted cluster with a new worker of one line, which comes last. */
function grown(cluster: Cluster): { config: StackConfig; nodes: NodePlan[]; report: string } {
  const { result, findings } = composed(cluster);
  const config = validate({ ...result.raw, nodes: { ...result.raw['nodes'], 'node-9': ADDED } });
  const report = findings.differences.map(({ message }) => message).join('\n');
  return { config, nodes: planCluster(config).nodes, report };
}

describe('adopt: what a new worker gets', () => {
  it('has the least sizes, while the existing VMs keep their smaller ones', () => {
    const small = { memory: '1536', scsi0: 'ceph:vm-disk-0,size=8G' };
    const { config, nodes } = grown(clusterWith([{}, {}, {}, small, small]));
    assert.deepEqual(
      nodes.slice(3).map(({ name, hardware }) => [hardware.memory, hardware.disk, !noDiskFor(config, name)]),
      [
        [1536, 8, false],
        [1536, 8, false],
        [2048, 10, true],
      ],
    );
  });

  describe('of a disk for EPHEMERAL', () => {
    const disk = (slot: string, size: number, storage = 'ceph', owner = 0) => ({
      [slot]: `${storage}:${owner ? `vm-${owner}-disk-0` : 'disk-1'},size=${size}G`,
    });
    const adopted = (options: Record<string, string>[], count?: number) => {
      const cluster = clusterWith(options, count);
      for (const { documents } of cluster.nodes) documents.push(VAR);
      const { nodes, report } = grown(cluster);
      const disks = nodes.map((node) =>
        scratchDisksOf(node)
          .map((one) => Object.values(one).join(' '))
          .join(),
      );
      return { disks, report };
    };

    it('is that of most workers, and each node keeps its own slot, size and storage', () => {
      const { disks, report } = adopted([
        ...[disk('scsi1', 20), disk('scsi1', 20), disk('scsi2', 25)],
        ...[disk('scsi1', 40), disk('scsi1', 80, 'local')],
      ]);
      assert.deepEqual(disks, ['1 20 ceph', '1 20 ceph', '2 25 ceph', '1 40 ceph', '1 80 local', '1 40 ceph']);
      assert.doesNotMatch(report, /EPHEMERAL/);
    });

    it('is that of the control plane if it is the first worker, and a disk of another VM is named', () => {
      const { disks, report } = adopted([disk('scsi1', 20, 'local', 1000)], 1);
      assert.deepEqual(disks, ['1 20 local', '1 20 local']);
      assert.match(report, /new VM for node-1 gets an empty disk for EPHEMERAL/);
    });

    it('is none if a worker has none', () => {
      assert.deepEqual(adopted([{}, {}, {}, disk('scsi1', 40)]).disks.slice(3), ['1 40 ceph', '', '']);
    });
  });

  describe('of the labels and taints of the workers', () => {
    const ZONE = 'topology.kubernetes.io/zone';
    const inherited = (...devices: Record<string, string>[]): unknown[] => {
      const cluster = clusterWith([{}, {}, {}, ...devices]);
      for (const { role, documents } of cluster.nodes) {
        const kubelet = { extraConfig: { registerWithTaints: [{ key: 'radio', effect: 'NoSchedule' }] } };
        const ofWorker = { kubelet, nodeLabels: { site: 'attic', zigbee: 'yes', [ZONE]: 'north' } };
        Object.assign(
          documents[0]?.['machine'] as object,
          role === 'worker' ? ofWorker : { nodeLabels: { site: 'attic' } },
        );
      }
      const { nodes } = grown(cluster).config;
      assert.deepEqual([nodes['node-4']?.labels['zigbee'], nodes['node-4']?.taints], ['yes', { radio: 'NoSchedule' }]);
      return [Object.keys(nodes['node-9']?.labels ?? {}), Object.keys(nodes['node-9']?.taints ?? {})];
    };
    const STICK = { usb0: 'host=1a86:7523' };

    for (const device of [{ hostpci0: '0000:00:02.0' }, STICK, { scsi2: '/dev/disk/by-id/ata-1,size=900G' }])
      it(`is only what other nodes have too, or where it is, if all workers have a device: ${Object.keys(device)[0]}`, () =>
        assert.deepEqual(inherited(STICK, device), [['site', ZONE], []]));

    it('is all of them if one worker has no device', () =>
      assert.deepEqual(inherited(STICK, { usb0: 'spice' }), [['site', 'zigbee', ZONE], ['radio']]));
  });
});
