import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import type { Api, DiskUser } from '@prox-ops/operations/dataDisk/holder';
import { NO_VM, readCustody } from '@prox-ops/operations/dataDisk/custody';
import type { RunContext } from '@prox-ops/operations/runtime/contract/runContext';
import type { Stack } from '@pulumi/pulumi/automation';
import { listOf, mapping, type Mapping, withValueAt } from '../../../config/reading/values';
import { nodeOfResource } from '../../run/urn';
import { plain, type StateEntry } from '../state/deployment';
import { DATA_DISK_TYPE, type StackState, VM_TYPE } from '../state/state';
import { readVms } from './otherProxmox';

type Found = { proxmox: { writer: Api }; vms: ProxmoxRow[] };

/** The entry of a data disk that names a volume which the node's VM does not have. */
interface PromisedDisk {
  entry: StateEntry;
  user: DiskUser;
  /** Those of the VM. */
  description: unknown;
  host: unknown;
}

/**
 * Before a VM that owns its data disk is replaced, the engine records the name that the disk will have in the next VM. If that
 * VM never gets the disk, the name must go again: it would replace the VM that has stayed, or name a disk that does not exist.
 * @returns how many names were removed.
 */
export async function forgetPromisedVolumes(resources: StateEntry[], found: Found): Promise<number> {
  const unkept = await unkeptOf(promisedIn(resources), found);
  for (const { entry, description, host } of unkept) {
    // With the description of the next VM, a direct `pulumi up` would not see that the disk needs its holder.
    // With its host, an undone move would record the name again.
    const asBefore = (side: unknown): Mapping =>
      mapping(withValueAt(withValueAt(side, ['order', 'description'], description), ['order', 'host'], host));
    entry.inputs = asBefore(entry.inputs);
    entry.outputs = { ...asBefore(entry.outputs), volume: '' };
  }
  return unkept.length;
}

/** The same correction for a preview, which must not write the state. */
export async function withoutPromisedVolumes(stack: Stack, state: StackState): Promise<RunContext> {
  const promised = promisedIn(state.resources() as StateEntry[]);
  const found = promised.length > 0 ? await readVms(stack, state) : undefined;
  const nodes: Record<string, { found: { ownedDisks: string[] } }> = {};
  for (const { user } of found ? await unkeptOf(promised, found) : [])
    (nodes[user.node] ??= { found: { ownedDisks: [] } }).found.ownedDisks.push(keyOf(user));
  return { nodes };
}

/**
 * The promised disks of a node that returns to service with its old VM, like `scsi1`. If Proxmox does not answer, their names
 * stay in the state. The node must not join as if its holder had them: `status` would then report that they were moved.
 */
export function promisedDisksOf(state: StackState, node: string): string[] {
  return promisedIn(state.ofNode(node) as StateEntry[]).map(({ user }) => keyOf(user));
}

function promisedIn(resources: StateEntry[]): PromisedDisk[] {
  return resources
    .filter(({ type }) => type === DATA_DISK_TYPE)
    .flatMap((entry) => {
      const { order, volume = '' } = plain(entry.outputs ?? {}) as { order: DiskUser; volume?: string };
      if (volume === '') return [];
      const vm = resources.find(
        ({ type, urn, parent }) => type === VM_TYPE && nodeOfResource(urn, parent) === order.node,
      );
      const inputs = mapping(plain(vm?.inputs));
      const disk = listOf(inputs['disks']).find((one) => mapping(one)['interface'] === keyOf(order));
      if (disk === undefined || mapping(disk)['pathInDatastore']) return [];
      return {
        entry,
        user: { ...order, vmId: Number(inputs['vmId']) },
        description: inputs['description'],
        host: inputs['nodeName'],
      };
    });
}

async function unkeptOf(promised: PromisedDisk[], { proxmox, vms }: Found): Promise<PromisedDisk[]> {
  const unkept: PromisedDisk[] = [];
  for (const one of promised) {
    const hasStayed = vms.some(({ vmid }) => vmid === one.user.vmId);
    if (hasStayed || (await readCustody(proxmox.writer, one.user, { rows: vms, config: NO_VM })).is === 'lost')
      unkept.push(one);
  }
  return unkept;
}
