import type { ProxmoxRow } from '@prox-ops/operations/clients/proxmox/guests';
import { strangerAt } from '@prox-ops/operations/clients/proxmox/inventory';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { readConfig, readSnapshotNames } from '@prox-ops/operations/clients/proxmox/reads';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { findSpareVm, freeUnusedKey, spareVm } from '@prox-ops/operations/dataDisk/earlierDisk';
import { onError } from '@prox-ops/operations/runtime/errors';
import { liveOptions, plannedOptions } from '@prox-ops/operations/vmOptions/vmOptions';
import { readClones } from './clones';
import { readDisks } from './liveDisks';
import type { ObservedNode, Readers, RecordedNode } from './sides';
import { ownerByTag, withOwnershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { vmHasOtherAddress, vmAddress } from '../../engine/vms/doomed';
import { hasOwnershipTag } from '../../engine/state/owner';
import { whyNotOurs } from '@prox-ops/operations/deletion/identity';
import { isRecordedAsSafe } from '@prox-ops/operations/dataDisk/custody';

/** What Proxmox shows about the VM of a node, its disks and its clones. @throws ProxmoxError. */
export async function readVm(readers: Readers, recorded: RecordedNode): Promise<ObservedNode> {
  const [own, ofClones] = await Promise.all([
    readOwnVm(readers, recorded),
    readClones(readers, recorded).then(
      (clones) => ({ clones }),
      onError([ProxmoxError], ({ message }) => ({ vmTrouble: message })),
    ),
  ]);
  return { ...ofClones, ...own };
}

async function readOwnVm(readers: Readers, recorded: RecordedNode): Promise<ObservedNode> {
  const { proxmox, rows, cluster, site } = readers;
  const { node } = recorded;
  if (!rows) return { vmTrouble: 'Proxmox did not list its VMs' };
  const row = (strangerAt(site, node.vmId) ? undefined : rows.find(({ vmid }) => vmid === node.vmId)) ?? null;
  if (row?.status === undefined) {
    // Without a quorum, Proxmox may list only the host that answers.
    const isHostRemoved = site?.quorate === true && !site.hosts.some(({ name }) => name === (row?.node ?? node.host));
    if (row !== null || isHostRemoved) return { row, isHostRemoved };
    // The check before its next VM asks again.
    return { row, ...(await readStorage(readers, rows, recorded).catch(onError([ProxmoxError], () => ({})))) };
  }
  const vm = await proxmox.vm(node.vmId);
  if (!vm) return {};
  const { tags, smbios1 = '', net0 = '' } = (vm.config ?? {}) as Record<string, string | undefined>;
  const expected = { kind: 'node', vmId: node.vmId, name: node.vmName ?? node.name, uuid: node.uuid } as const;
  const seen = { ...vm.config, name: vm.name, smbios1: `uuid=${vm.uuid}` };
  const mismatches = whyNotOurs(expected, seen, readers.owner).map(({ is }) => is);
  if (mismatches.includes('other cluster')) return { row, stranger: `${vm.name} of a cluster with other secrets` };
  if (mismatches.includes('other uuid')) {
    const mac = plannedOptions(recorded.vm ?? {})['net0']?.['macaddr'];
    const isKnown = !mismatches.includes('other name') || (mac !== undefined && net0.toUpperCase().includes(mac));
    const isOurs = isKnown && ['prox-ops', cluster].every((tag) => tagsIn(tags).includes(tag));
    if (isOurs) return { row, otherUuid: smbios1 };
    const ifOurs = `give it the name ${node.vmName ?? node.name} and the SMBIOS UUID ${node.uuid} back`;
    return { row, stranger: `${vm.name || 'a VM without a name'}, with another UUID`, ifOurs };
  }
  const { config } = vm;
  const inputs = recorded.vm ?? {};
  const isUntagged = ownerByTag(tagsIn(tags), readers.owner, vm.vmid) === 'none';
  if (isUntagged && hasOwnershipTag({ inputs }) && config && vmHasOtherAddress(inputs, { row, config })) {
    const address = vmAddress(inputs);
    const ifOurs = address
      ? `give it the address ${address} back in Cloud-Init`
      : 'give its first NIC its MAC address back';
    return {
      row,
      stranger: `a VM named ${vm.name} without the ownership tag of this cluster, and with another address`,
      ifOurs,
    };
  }
  const options = config && liveOptions(config, vm.vmid);
  const found = { row: { ...row, node: vm.host }, config, options, mismatches, owner: readers.owner };
  const [running, storage] = await Promise.all([
    options && row.status === 'running' ? proxmox.runningConfig(vm).then((now) => liveOptions(now, vm.vmid)) : options,
    readStorage(readers, rows, recorded, found).catch(
      onError([ProxmoxError], ({ message }) => ({ vmTrouble: message })),
    ),
  ]);
  return { ...found, running, ...storage };
}

async function readStorage(
  { proxmox: { writer }, cluster, owner }: Readers,
  rows: ProxmoxRow[],
  { node, volumes = {} }: RecordedNode,
  { row, config }: ObservedNode = {},
): Promise<ObservedNode> {
  const { name, vmId, host, dataSlots } = node;
  const user = { cluster, owner, node: name, vmId, host: row?.node ?? host, slots: dataSlots };
  const live: ObservedNode = {};
  if (isRecordedAsSafe(node)) live.disks = await readDisks(writer, rows, user, config, volumes);
  if (isRecordedAsSafe(node) && config?.['parent'] !== undefined)
    live.snapshots = await readSnapshotNames(writer, user);
  if (!Object.keys(config ?? {}).some((key) => key.startsWith('unused'))) return live;
  const known = findSpareVm(rows, user);
  let id = known?.vmid ?? spareVm(user).firstId;
  while (!known && rows.some(({ vmid }) => vmid === id)) id++;
  const freeKey = freeUnusedKey(known ? await readConfig(writer, known) : {});
  return {
    ...live,
    spare: { vmId: id, exists: known !== undefined, freeKey, tags: withOwnershipTag(spareVm(user).tags, owner, id) },
  };
}
