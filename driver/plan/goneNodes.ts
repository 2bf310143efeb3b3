import { eachDisk } from '@prox-ops/operations/clients/diskSlots';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { readConfig, readStorages, readVolumes } from '@prox-ops/operations/clients/proxmox/reads';
import { storageOfVolume } from '@prox-ops/operations/clients/proxmox/volumes';
import { NO_VM, requireCustody } from '@prox-ops/operations/dataDisk/custody';
import type { Api, DiskUser } from '@prox-ops/operations/dataDisk/holder';
import { isRestored } from '@prox-ops/operations/dataDisk/restoredDisk';
import { planKeepsDisk } from '@prox-ops/operations/preflight/rules/storage/plannedFate';
import type { CustodyKind } from '@prox-ops/operations/runtime/contract/diskTerms';
import type { Stack } from '@pulumi/pulumi/automation';
import { dataDiskSlots } from '../../config/nodes/placement';
import { planCluster } from '../../config/plan';
import type { Deletion } from '../engine/vms/doomed';
import type { StackState } from '../engine/state/state';
import type { PlannedNode } from './rollPlan';
import { lacksVm } from '@prox-ops/operations/diagnosis/facts';
import { proxmoxOf } from '../engine/access/clients';
import type { StackAndState } from '../engine/view';
import { effectsOf, isVmGone, type PresentVm } from '@prox-ops/operations/runtime/contract/nodeChange';

/** The nodes whose VM no longer exists, although no run has deleted it. @param diskless see `withoutSystemDisk`. */
export function goneNodes(state: StackState, site: ProxmoxSite | undefined, diskless: string[] = []): string[] {
  if (!site) return [];
  // A run deletes a VM only after it has recorded the volumes of its data disks, and then their custody is `promised`.
  const replaced = state.halfReplacedNodes().filter((name) => state.custodyOf(name) !== 'ownedByVm');
  return state
    .joinedNodes()
    .filter(
      (node) => diskless.includes(node.name) || (!node.metal && !replaced.includes(node.name) && lacksVm(site, node)),
    )
    .map(({ name }) => name);
}

/** Marks the nodes whose run was stopped after Proxmox had begun to delete their VM. The state may know of that already. */
export function withDeletedVms(nodes: PlannedNode[], deletions: Deletion[], state: StackState): PlannedNode[] {
  const deleted = deletions.filter(({ verdict }) => verdict.whose.is === 'gone').map(({ vm }) => vm.node?.name);
  const isDeleted = ({ name, action }: PlannedNode): boolean =>
    deleted.includes(name) || (action !== 'add' && !state.hasVm(name));
  return nodes.map((node) => (isDeleted(node) && !isVmGone(node) ? withLoss(node, 'deleted') : node));
}

export function withLoss(node: PlannedNode, loss: NonNullable<PresentVm['loss']>): PlannedNode {
  return { ...node, vm: { ...node.vm, loss } };
}

/**
 * Marks a node whose VM is gone. If that VM owned a data disk, or its host is gone, too, only Proxmox knows whether its next VM
 * finds its data.
 */
export async function withGoneVm(
  stack: Stack,
  { config, state }: StackAndState,
  site: ProxmoxSite,
  node: PlannedNode,
): Promise<PlannedNode> {
  const gone = withLoss(node, 'gone');
  const planned = planCluster(config).nodes.find(({ name }) => name === node.name);
  if (!planned || effectsOf(node).vm === 'kept') return gone;
  const { name, vmId, host, dataDisks } = planned;
  // After a refresh, no preview shows which disks the VM had.
  const mayHaveDisk = planKeepsDisk(node) || (!state.hasVm(name) && dataDisks.length > 0);
  const ownedDisk = mayHaveDisk && state.custodyOf(name) !== 'held';
  if (!ownedDisk && site.hosts.some((one) => one.name === node.vm.host)) return gone;
  const withCustody = (custody: CustodyKind): PlannedNode => ({ ...gone, dataDisk: { custody, change: 'replace' } });
  if (dataDisks.length === 0) return { ...gone, dataDisk: { custody: 'lost', change: 'drop' } };
  if (!site.hosts.some((one) => one.name === host && one.online)) return withCustody('unknown');
  // A replacement that was refused may have recorded a volume which never got the data.
  const volumes = ownedDisk ? {} : state.dataVolumes(name);
  const { writer } = await proxmoxOf(stack, config);
  const disks = eachDisk({ cluster: config.cluster.name, node: name, vmId, host, slots: dataDiskSlots(dataDisks) });
  const found = await Promise.all(disks.map((disk) => custodyOnNextHost(writer, disk, volumes[disk.slot])));
  return withCustody(found.includes('lost') ? 'lost' : 'detached');
}

/**
 * The node finds its data only on a disk that `restore-disk` has brought back, or on shared storage. Any other disk on its
 * next host is empty, or left from an earlier stay. @param recorded its volume in the state.
 */
async function custodyOnNextHost(api: Api, disk: DiskUser, recorded?: string): Promise<'detached' | 'lost'> {
  const { is, holder, held } = await requireCustody(api, disk, { config: NO_VM });
  if (is === 'detached' && isRestored((await readConfig(api, holder)).tags)) return 'detached';
  // A holder that was lost with its host is created again for a disk on shared storage.
  if (recorded === undefined || (is !== 'none' && held !== recorded)) return 'lost';
  const storages = await readStorages(api, disk.host, { onlyEnabled: true });
  const isShared = storages.some(({ storage, shared }) => shared === 1 && storage === storageOfVolume(recorded));
  const volumes = isShared ? await readVolumes(api, disk.host, storageOfVolume(recorded), 'images') : [];
  return volumes.some(({ volid }) => volid === recorded) ? 'detached' : 'lost';
}
