import { keyOf, serialOf, slotAt } from '@prox-ops/operations/clients/diskSlots';
import type { Hardware, NodeConfig, StackConfig } from '../schema';

/** GiB. A clone has this size until its disk is grown, and no disk can shrink. */
export const TEMPLATE_DISK = 10;

/** MiB that a new node needs. */
export const LEAST_MEMORY = 2048;

/** Bridges and storages that a host or a node can set for itself. */
export type PlacementKey = 'bridge' | 'trunkBridge' | 'storage' | 'dataStorage' | 'imageStorage';

/** A node, or only a host. */
type Placed = { host: string } & { [K in PlacementKey]?: string | undefined };

export interface DataDiskPlan {
  /** 1 for scsi1, see `keyOf`. */
  slot: number;
  /** GiB. */
  size: number;
  /** Only for a new disk: an existing one stays where it is. */
  storage: string;
}

/** The node's value, else that of its host, else that of `proxmox`. */
export function placeOf<K extends PlacementKey>(
  { proxmox }: Pick<StackConfig, 'proxmox'>,
  node: Placed,
  key: K,
): string | StackConfig['proxmox'][K] {
  return node[key] ?? proxmox.hosts.find(({ name }) => name === node.host)?.[key] ?? proxmox[key];
}

export function usesTrunkBridge({ networks }: Pick<StackConfig, 'networks'>, node: NodeConfig): boolean {
  return node.trunk !== undefined || Object.keys(node.networks).some((name) => networks[name]?.bridge === undefined);
}

/** The role's hardware with the node's overrides. `dataDisk` is absent if the node has none. */
export function hardwareOf(
  config: Pick<StackConfig, 'roles'>,
  node: Pick<NodeConfig, 'role' | 'hardware' | 'metal'>,
): Hardware {
  if (node.metal) return { cores: 0, sockets: 0, memory: 0, disk: 0 };
  const role = config.roles[node.role];
  const { cores = role.cores, sockets = role.sockets, memory = role.memory, disk = role.disk } = node.hardware;
  const dataDisk = node.hardware.dataDisk ?? role.dataDisk ?? 0;
  return { cores, sockets, memory, disk, ...([dataDisk].flat().some((one) => one !== 0) && { dataDisk }) };
}

/** Whether the node has a LINSTOR satellite, because it has a data disk. */
export function hasSatellite(config: Pick<StackConfig, 'roles' | 'linstor'>, node: NodeConfig): boolean {
  const hasDataDisk = node.metal ? node.metal.dataDisks.length > 0 : hardwareOf(config, node).dataDisk !== undefined;
  return config.linstor !== undefined && hasDataDisk;
}

export function plannedDataDisks(config: Pick<StackConfig, 'proxmox' | 'roles'>, node: NodeConfig): DataDiskPlan[] {
  const usual = placeOf(config, node, 'dataStorage');
  return [hardwareOf(config, node).dataDisk ?? []].flat().flatMap((disk, index) => {
    const { size, storage = usual } = typeof disk === 'number' ? { size: disk } : disk;
    return size === 0 ? [] : [{ slot: slotOfEntry(disk, index), size, storage }];
  });
}

/** What gives a node one more data disk, as `KEY: VALUE` of the stack file, and the slot of that disk. */
export function furtherDataDisk(
  config: Pick<StackConfig, 'roles'>,
  name: string,
  node: NodeConfig,
  size: number,
): { setting: string; slot: number } {
  const entries = [...[hardwareOf(config, node).dataDisk ?? []].flat(), size];
  const section = node.hardware.dataDisk === undefined ? `roles.${node.role}` : `nodes.${name}.hardware`;
  const list = entries.map((entry) => JSON.stringify(entry)).join(', ');
  return { setting: `${section}.dataDisk: [${list}]`, slot: entries.length };
}

/** The slot of an entry of `dataDisk`. */
export function slotOfEntry(disk: number | { interface?: string | undefined }, index: number): number {
  return (typeof disk === 'number' ? undefined : slotAt(disk.interface ?? '')) ?? index + 1;
}

/** A disk selector for Talos. The link has the serial number of the disk, or else its slot. */
export function linkSelector(slot: number): string {
  return `disk.symlinks.exists(link, link.endsWith('_${serialOf(slot)}') || link.endsWith('-${keyOf({ slot })}'))`;
}

/** Undefined for no data disk or only `scsi1`: the inputs of such nodes have no slots. */
export function dataDiskSlots(disks: DataDiskPlan[]): number[] | undefined {
  return disks.some(({ slot }) => slot > 1) ? disks.map(({ slot }) => slot) : undefined;
}
