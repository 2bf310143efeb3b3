import type { StackConfig } from '../../config/schema';
import { validate } from '../../config/validate';
import { GATEWAY, PORTS } from '../../lab/real/site';
import { RELEASE } from '../../lab/vm/parts';

export const ADDRESS = '192.168.77.21';
export const DATA = '/var/mnt/data';

export const MIRRORS = ['registry.k8s.io', 'ghcr.io', 'gcr.io', 'factory.talos.dev'];
/** The selectors of docs/storage.md. */
const firstDisk = { match: "disk.transport == 'virtio' && !system_disk" };
const secondDisk = { match: "disk.symlinks.exists(link, link.endsWith('_data2') || link.endsWith('-scsi2'))" };
const PATCHES = [
  { cluster: { discovery: { enabled: false } } },
  {
    apiVersion: 'v1alpha1',
    kind: 'UserVolumeConfig',
    name: 'data',
    provisioning: { diskSelector: firstDisk, minSize: '10GB', grow: true },
  },
  {
    apiVersion: 'v1alpha1',
    kind: 'SwapVolumeConfig',
    name: 'swap',
    provisioning: { diskSelector: secondDisk, minSize: '256MiB', maxSize: '256MiB' },
  },
];

/**
 * A cluster of one control plane: a worker has no API before a control plane signs its certificate. Its first data disk
 * has a user volume, and its second one has swap. The VM gets every NIC that the node has here.
 */
export function vmStack(patches: object[] = [], release: object = RELEASE): StackConfig {
  return validate({
    cluster: {
      name: 'vm',
      // Before an upgrade, Talos 1.12 asks etcd at the addresses that it knows. Without an API server, that is only the endpoint.
      ...(release === RELEASE && { vip: '192.168.77.20' }),
      subnet: '192.168.77.0/24',
      gateway: GATEWAY,
      nameservers: [GATEWAY],
      timeServers: [GATEWAY],
    },
    proxmox: {
      endpoint: 'https://192.168.77.11:8006',
      hosts: [{ name: 'pve', memory: 16384, cores: 8, bridges: ['vmbr0'], storages: ['local'] }],
      bridge: 'vmbr0',
      trunkBridge: 'vmbr0',
      storage: 'local',
      dataStorage: 'local',
      imageStorage: 'local',
      templateIds: { a: 9000, b: 9010 },
    },
    talos: {
      extensions: { standard: [], gpu: [] },
      kernelArgs: { standard: ['-net.ifnames'] },
      registryMirrors: Object.fromEntries(MIRRORS.map((name) => [name, [`http://${GATEWAY}:${PORTS.registry}`]])),
      patches: { cluster: [...PATCHES, ...patches] },
    },
    networks: { iot: { vlan: 62, subnet: '198.51.100.0/24' } },
    releases: { active: 'a', a: release },
    roles: {
      controlplane: { cores: 2, memory: 2048, disk: 20, dataDisk: [20, 1] },
      worker: { cores: 2, memory: 2048, disk: 20 },
    },
    nodes: {
      'vm-ctrl-1': {
        role: 'controlplane',
        vmId: 101,
        host: 'pve',
        address: ADDRESS,
        networks: { iot: '198.51.100.21/24' },
      },
    },
  });
}
