import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import { machines } from '@prox-ops/operations/clients/proxmox/guests';
import { NO_VM, requireCustody } from '@prox-ops/operations/dataDisk/custody';
import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { named } from '@prox-ops/operations/runtime/words';
import type { Stack } from '@pulumi/pulumi/automation';
import { planCluster } from '../../../config/plan';
import type { StackConfig } from '../../../config/schema';
import { proxmoxOf } from '../../engine/access/clients';
import { Blocked } from '../../run/exit';

/** A data disk of the stack file that Proxmox does not have. */
export interface EmptyDisk {
  node: string;
  /** Like scsi1. */
  key: string;
  /** GiB. */
  size: number;
  host: string;
}

/** The data disks that these nodes would get without any data. @throws ProxmoxError. */
export async function emptyDataDisks(stack: Stack, config: StackConfig, names: string[]): Promise<EmptyDisk[]> {
  const nodes = planCluster(config).nodes.filter(({ name, metal }) => names.includes(name) && !metal);
  if (nodes.every(({ dataDisks }) => dataDisks.length === 0)) return [];
  const { writer: api } = await proxmoxOf(stack, config);
  const rows = await machines(api);
  const found = nodes.flatMap(({ name: node, vmId, host, dataDisks }) =>
    dataDisks.map(async ({ slot, size }) => {
      const disk = { cluster: config.cluster.name, node, vmId, host, slot };
      const { held } = await requireCustody(api, disk, { rows, config: NO_VM });
      return held === undefined ? [{ node, key: keyOf(disk), size, host }] : [];
    }),
  );
  return (await Promise.all(found)).flat();
}

export function emptyDiskText({ node, key, size, host }: EmptyDisk): string {
  return `${node} gets an empty data disk (${key}, ${size} GiB), because its earlier one is not on ${host}.`;
}

export function restoringDisksText(): string {
  return `To get the data back, first restore each disk from a backup: ${packagePath('docs/backup.md#a-data-disk-is-lost')}`;
}

/**
 * Call it if no one sees the confirmation prompt. Applications would start without their data, and pass every check.
 * @param accepted the nodes of `--lose-disk`. @param flags the other flags that the command needs again. @throws Blocked.
 */
export function refuseEmptyDisks(disks: EmptyDisk[], accepted: string[], flags: string[]): void {
  const refused = disks.filter(({ node }) => !accepted.includes(node));
  if (refused.length === 0) return;
  const nodes = (some: EmptyDisk[]): string[] => [...new Set(some.map(({ node }) => node))];
  const again = ['rebuild', ...flags, '--yes', '--lose-disk', nodes(disks).join(',')].join(' ');
  throw new Blocked(
    [
      `The cluster is not rebuilt, because the applications on ${named(nodes(refused), Infinity)} would start without their data.`,
      ...refused.map(emptyDiskText),
      restoringDisksText(),
      `To continue without that data: ${proxOps(again)}`,
    ].join('\n'),
  );
}
