import { stringify } from 'yaml';
import type { SiteDetails, LiveVm } from '@prox-ops/operations/clients/proxmox/details';
import { composeStackFile, type ComposedStackFile } from '../../../../driver/features/adopt/compose';
import { Findings } from '../../../../driver/features/adopt/findings';
import type { LiveNode } from '../../../../driver/features/adopt/liveCluster';
import { pairNodes } from '../../../../driver/features/adopt/pairing';

const HOSTS = ['odin', 'thor', 'tyr'];
export const OPTIONS = { endpoint: 'https://pve.example:8006', imageFactory: undefined, linstor: undefined };

interface Live {
  nodes: LiveNode[];
  proxmox: SiteDetails;
}

/** Three control planes and two workers, one with a GPU. Names and sizes differ from the defaults of prox-ops. */
export function live(): Live {
  const nodes = [1, 2, 3, 4, 5].map((number) => node(number, number < 4 ? 'controlplane' : 'worker'));
  const vms = nodes.map((one, index) => vm(one, 100 + index, HOSTS[index % 3] ?? ''));
  Object.assign(vms[4]?.config ?? {}, { hostpci0: 'mapping=thor-gpu,pcie=1' });
  Object.assign(nodes[4] ?? {}, {
    extensions: ['siderolabs/nonfree-kmod-nvidia-production', 'siderolabs/nvidia-container-toolkit-production'],
  });
  const templates = HOSTS.map((host, index) => template(9000 + index * 2, `talos-${host}`, host));
  const hosts = HOSTS.map((name) => ({
    name,
    memory: 262_144,
    free: 100_000,
    cores: 32,
    bridges: ['vmbr0', 'vmbr1'],
    storages: [
      { name: 'local', kind: 'dir', shared: false, free: 0, content: ['import', 'iso'] },
      { name: 'ceph', kind: 'rbd', shared: true, free: 0, content: ['images'] },
    ],
    pci: name === 'thor' ? ['thor-gpu'] : [],
  }));
  return { nodes, proxmox: { hosts, vms: [...vms, ...templates], containerIds: [], offline: [] } };
}

function node(number: number, role: LiveNode['role']): LiveNode {
  const vip = role === 'controlplane' ? { vip: { ip: '10.0.0.20' } } : {};
  const document = {
    version: 'v1alpha1',
    machine: {
      type: role,
      network: {
        interfaces: [
          {
            interface: 'eth0',
            addresses: [`10.0.0.${number}/24`],
            routes: [{ network: '0.0.0.0/0', gateway: '10.0.0.254' }],
            ...vip,
          },
        ],
      },
    },
    cluster: { clusterName: 'home', network: { podSubnets: ['10.42.0.0/16'], serviceSubnets: ['10.43.0.0/16'] } },
  };
  return {
    name: `node-${number}`,
    role,
    address: `10.0.0.${number}`,
    addresses: [`10.0.0.${number}/24`],
    uuid: `00000000-0000-4000-8000-00000000000${number}`,
    ready: true,
    kubernetes: 'v1.34.1',
    talos: 'v1.11.3',
    schematic: 'abc',
    extensions: ['siderolabs/qemu-guest-agent'],
    kernelArgs: [],
    gateways: [],
    nameservers: [],
    configuration: stringify(document),
    documents: [document],
  };
}

function vm({ uuid }: LiveNode, vmId: number, host: string): LiveVm {
  const config = {
    cores: 4,
    memory: '8192',
    cpu: 'host',
    onboot: '1',
    scsi0: 'ceph:vm-disk-0,size=40G,iothread=1',
    net0: `virtio=bc:24:11:00:00:${vmId - 100 + 10},bridge=vmbr1`,
    smbios1: `uuid=${uuid}`,
  };
  return { vmId, name: `VM ${vmId}`, host, template: false, config: { ...config }, uuid };
}

function template(vmId: number, name: string, host: string): LiveVm {
  return { vmId, name, host, template: true, config: { template: 1 }, uuid: '' };
}

export function composed({ nodes, proxmox }: Live): { result: ComposedStackFile; findings: Findings } {
  const findings = new Findings();
  const result = composeStackFile(pairNodes(nodes, proxmox, findings), proxmox, OPTIONS, findings);
  return { result, findings };
}

export function rawNode({ raw }: ComposedStackFile, name: string): Record<string, unknown> {
  return raw['nodes']?.[name] as Record<string, unknown>;
}
