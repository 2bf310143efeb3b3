import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { stableUuid } from '../../config/plan';
import { mapping } from '../../config/reading/values';
import { readLiveNodes } from '../../driver/features/adopt/liveCluster';
import { generateFiles } from '../../lab/handmade/cluster';
import { ensureTools } from '../../tools/index';
import { GATEWAY, VIP, type PublicCluster } from './public-clusters';

export const NAME_SERVER = '192.0.2.53';
const HOSTS = ['pve1', 'pve2', 'pve3'].map((name) => ({
  ...{ name, memory: 65_536, free: 0, cores: 16, bridges: ['vmbr0', 'vmbr1'], pci: [] },
  storages: ['local', 'local-lvm'].map((one) => ({
    name: one,
    kind: 'dir',
    shared: false,
    free: 0,
    content: ['import'],
  })),
}));

/** Lets the product find talosctl in the tests of a suite. */
export function useTalosctl(): void {
  const environment = process.env;
  before(async () => {
    process.env = { ...environment, PROX_OPS_TALOSCTL: (await ensureTools(['talosctl'])).talosctl };
  });
  after(() => void (process.env = environment));
}

/** What Kubernetes, Talos and Proxmox answer for such a cluster. */
export async function running(kind: PublicCluster) {
  const program = (await ensureTools(['talosctl'])).talosctl;
  const root = mkdtempSync(join(tmpdir(), 'adopt-public-'));
  const folder = join(root, 'files');

  const nodes = Object.entries(kind.nodes).map(([name, role], index) => {
    const [address, mac] = [`192.0.2.1${index + 1}`, `02:00:00:00:00:1${index + 1}`];
    const node = { name, role, address, mac, host: `pve${(index % 3) + 1}` };
    const options = { name, net0: `virtio=${mac},bridge=vmbr0`, ...kind.vm(node) };
    return {
      ...node,
      vmid: 101 + index,
      uuid: stableUuid(name),
      extensions: [],
      options,
      patches: kind.patches(node),
    };
  });
  const spec = { clusterName: 'home', talos: kind.talos, kubernetes: 'v1.34.1', rewrite: kind.rewrite };
  await generateFiles(
    async (...args) => (await promisify(execFile)(program, args)).stdout,
    { ...spec, endpoint: `https://${kind.hasVip ? VIP : '192.0.2.11'}:6443`, nodes: [nodes[0]!, ...nodes.slice(1)] },
    folder,
  );
  const names = ['secrets', ...nodes.map(({ name }) => name)];
  const files = new Map(names.map((name) => [name, readFileSync(join(folder, `${name}.yaml`), 'utf8')]));
  rmSync(root, { recursive: true });
  const read = (name: string): string => files.get(name) ?? assert.fail(name);
  const at = (address: string) => nodes.find((node) => node.address === address) ?? assert.fail(address);
  const { extensions = ['schematic', 'qemu-guest-agent'] } = kind;
  const layersOf = (address: string): string[] => (Array.isArray(extensions) ? extensions : extensions(at(address)));
  const resources = (address: string): Record<string, object[]> => ({
    extensionstatuses: layersOf(address).map((name) => ({
      metadata: { name, version: 'abc', author: 'A contributor' },
    })),
    platformmetadata: [{ platform: kind.isMetal ? 'metal' : 'nocloud' }],
    routes: [{ table: 'main', gateway: GATEWAY }],
    resolvers: [{ dnsServers: [mapping(at(address).options)['nameserver'] ?? NAME_SERVER] }],
    addressspecs: [{ address: `${address}/24`, layer: kind.layer }],
  });
  const talos = {
    version: () => kind.talos,
    machineConfiguration: (address: string) => read(at(address).name),
    specs: (address: string, type: string) => Promise.resolve(resources(address)[type] ?? []),
    linkAddresses: (address: string) => [{ address: `${address}/24` }],
    links: (address: string) => [{ name: kind.isMetal ? 'ens18' : 'eth0', mac: at(address).mac }],
  };
  const inKubernetes = nodes.map(({ name, address, uuid }) => ({
    metadata: { name },
    status: {
      addresses: [{ type: 'InternalIP', address }],
      nodeInfo: { systemUUID: uuid, kubeletVersion: spec.kubernetes },
    },
  }));
  const vms = nodes.map(({ vmid: vmId, name, host, uuid, options }) => {
    const text = JSON.stringify({ ...options, smbios1: `uuid=${uuid}` }).replaceAll('lvm:', `lvm:vm-${vmId}-`);
    return { vmId, name, host, uuid, template: false, config: JSON.parse(text) as Record<string, string> };
  });
  const live = await readLiveNodes({ list: () => inKubernetes } as never, talos as never);
  return { live, proxmox: { hosts: HOSTS, vms, containerIds: [], offline: [] }, read };
}
