import type { StackConfig } from '../schema';

/*
 * A node with `metal` has no VM. Its `vmId` is 0 and its `host` is empty. If no node has a VM, the stack file needs neither
 * `proxmox` nor `roles`, and the configuration gets these stand-ins.
 */

export const NO_PROXMOX: StackConfig['proxmox'] = {
  endpoint: '',
  hosts: [],
  bridge: '',
  storage: '',
  dataStorage: '',
  backupDataDisks: true,
  imageStorage: '',
  templateIds: { a: 0, b: 0 },
  cpuType: 'host',
};

const SMALLEST = { cores: 1, sockets: 1, memory: 2048, disk: 10 };
export const NO_ROLES: StackConfig['roles'] = { controlplane: SMALLEST, worker: SMALLEST };

export function hasProxmox({ proxmox }: Pick<StackConfig, 'proxmox'>): boolean {
  return proxmox.endpoint !== '';
}

/** The configuration without the nodes that have no VM. */
export function onlyVms<T extends Partial<Pick<StackConfig, 'nodes'>>>(config: T): T {
  const vms = Object.entries(config.nodes ?? {}).filter(([, { metal }]) => !metal);
  return { ...config, nodes: Object.fromEntries(vms) };
}
