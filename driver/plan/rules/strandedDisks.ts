import { keyOf } from '@prox-ops/operations/clients/diskSlots';
import { allowsContent, isHostOnline, type ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import { readStorages, readVolumes, type VolumeRow } from '@prox-ops/operations/clients/proxmox/reads';
import type { Api } from '@prox-ops/operations/dataDisk/holder';
import { ignoreProxmoxError } from '@prox-ops/operations/preflight/rules/storage/dataDisks';
import { type Finding, findingsAbout } from '@prox-ops/operations/runtime/findings/finding';
import { boundName } from '@prox-ops/operations/runtime/findings/lossNames';
import { named } from '@prox-ops/operations/runtime/words';
import { type NodePlan, planCluster } from '../../../config/plan';
import { valueAt } from '../../../config/reading/values';
import { NODE_READY_TYPE } from '../../engine/state/state';
import { lastVm } from '../../engine/vms/appliedVm';
import { command, inSequence, onHost, person } from '@prox-ops/operations/runtime/findings/ways';
import { GIB } from '@prox-ops/operations/runtime/sizes';
import { furtherStorages } from './leftDisks';
import type { PlannedNode } from '../rollPlan';
import type { StackAndState } from '../../engine/view';
import { isVmGone } from '@prox-ops/operations/runtime/contract/nodeChange';

const { blocker, warning } = findingsAbout('storage');

/**
 * A VM owns its data disk after Move Storage, a restore or an adoption. If it is lost with its host, such a disk stays on shared
 * storage, but the state does not have it. Only the VM's configuration says which disk it was, and the API no longer shows that.
 */
export async function strandedDiskFindings(
  api: Api,
  site: ProxmoxSite,
  nodes: PlannedNode[],
  { config, state }: StackAndState,
): Promise<Finding[]> {
  const lost = nodes.filter((node) => isVmGone(node) && !site.hosts.some(({ name }) => name === node.vm.host));
  if (lost.length === 0) return [];
  const { nodes: planned, templates } = planCluster(config);
  const findings: Finding[] = [];
  let spareId = 100;
  for (const node of lost) {
    const { name, vmId } = node;
    const vmHost = node.vm.host ?? '';
    const next = planned.find((one) => one.name === name);
    // A next host that is missing or off has its own finding.
    if (!next?.dataDisks.length || !isHostOnline(site, next.host)) continue;
    const vm = lastVm(state, name);
    const oldVmId = Number(vm['vmId'] ?? vmId);
    const joinedAt = state.ofNode(name).find(({ type }) => type === NODE_READY_TYPE)?.created;
    // Proxmox gives the name of a deleted volume to the next one, so the VM that had it is part of the id.
    const lossName = (...disk: (string | number | undefined)[]): string =>
      boundName(`disk:${name}`, vmHost, joinedAt, ...disk);
    const { shared, unread } = await sharedVolumes(api, next.host);
    // Without a sign that the VM had a disk there, a storage that was lost with the host must not block the repair.
    const ownedOn = Object.keys(state.dataVolumes(name)).length === 0 ? furtherStorages(state, name) : [];
    const hidden = ownedOn.filter((storage) => unread !== 'all' && unread.includes(storage));
    if (hidden.length > 0) findings.push(hiddenDisk(next, hidden, lossName(...hidden)));
    else if (unread === 'all' || unread.length > 0)
      findings.push(unknownDisks(next, unread, `/root/${vmHost}/qemu-server/${oldVmId}.conf`));
    // The ids of the lost VMs are free now, but their successors need them.
    const needed = [...planned, ...templates].map((one) => one.vmId);
    const taken = [...needed, ...[...site.guests, ...shared].map(({ vmid }) => vmid)];
    const [system] = [vm['disks']].flat();
    const owned = shared.filter(({ vmid, size = 0 }) => vmid === oldVmId && size >= GIB);
    for (const { volid: volume, size, ctime } of withoutSystemDisk(owned, system)) {
      while (taken.includes(spareId)) spareId++;
      findings.push(
        stranded(next, { volume, size, owner: oldVmId, lostHost: vmHost, lost: lossName(volume, ctime) }, spareId++),
      );
    }
  }
  return findings;
}

interface SharedVolumes {
  shared: VolumeRow[];
  /** The storages that cannot be listed. */
  unread: string[] | 'all';
}

/** Only the host's own list has the storages that are disabled or meant for other hosts. */
async function sharedVolumes(api: Api, host: string): Promise<SharedVolumes> {
  const storages = await readStorages(api, host).catch(ignoreProxmoxError);
  if (!storages) return { shared: [], unread: 'all' };
  const asked = storages.filter(({ shared, content = '' }) => shared === 1 && allowsContent(content, 'images'));
  const lists = await Promise.all(
    asked.map(async ({ storage, active }) =>
      active === 1 ? readVolumes(api, host, storage, 'images').catch(ignoreProxmoxError) : undefined,
    ),
  );
  return {
    shared: lists.flatMap((list) => list ?? []),
    unread: asked.filter((_, index) => !lists[index]).map(({ storage }) => storage),
  };
}

function hiddenDisk({ name, host }: NodePlan, storages: string[], lost: string): Finding {
  return blocker('data-disk-stranded', {
    node: name,
    object: storages.join(', '),
    message: `${name} would start with an empty data disk, although its own may still exist on ${named(storages)}, which ${host} cannot list.`,
    next: person(`Make that storage available on ${host}, and plan again.`),
    lost: [lost],
  });
}

function unknownDisks({ name, host }: NodePlan, unread: SharedVolumes['unread'], vmFile: string): Finding {
  const [object, storages] = unread === 'all' ? [host, 'its storages'] : [unread.join(', '), named(unread)];
  return warning('data-disk-may-be-stranded', {
    node: name,
    object,
    message: `It is not known whether a data disk of ${name} has outlived its host, because ${host} cannot list ${storages}.`,
    next: person(
      `Look at ${vmFile}, in the folder that you have moved. If it has a disk there, make that storage available on ${host} and plan again.`,
    ),
  });
}

/** Leaves out nothing if two volumes look like the system disk. */
function withoutSystemDisk(volumes: VolumeRow[], system: unknown): VolumeRow[] {
  const [storage, gib] = ['datastoreId', 'size'].map((key) => valueAt(system, [key]));
  const alike = volumes.filter(
    ({ volid, size }) => volid.startsWith(`${String(storage)}:`) && size === Number(gib) * GIB,
  );
  return alike.length === 1 ? volumes.filter((one) => one !== alike[0]) : volumes;
}

interface Stranded {
  volume: string;
  size: number | undefined;
  owner: number;
  lostHost: string;
  /** The name that accepts its loss. */
  lost: string;
}

/** Proxmox renames a volume only between two VMs, and the node's next VM needs the id of the owner. */
function stranded(node: NodePlan, { volume, size, owner, lostHost, lost }: Stranded, spareId: number): Finding {
  const { name, host, dataDisks, vmName = name } = node;
  const key = keyOf(dataDisks.find((disk) => disk.size * GIB === size) ?? dataDisks[0]!);
  const keep = inSequence(
    onHost(
      'keep its data',
      host,
      ['qm', 'create', spareId, '--name', vmName],
      ['qm', 'create', owner, `--${key}`, volume],
      ['qm', 'disk', 'move', owner, key, '--target-vmid', spareId],
      ['qm', 'destroy', owner],
    ),
    command('give it to the node', 'restore-disk', name, '--from', String(spareId), '--disk', key),
  );
  return blocker('data-disk-stranded', {
    node: name,
    object: volume,
    message: `${volume} has outlived the host ${lostHost}, and may have the newest data of ${name}. Its next VM would start with an empty disk instead.`,
    next: person(
      `This matters if it is ${key} in /root/${lostHost}/qemu-server/${owner}.conf, in the folder that you have moved.\n${keep.text}`,
    ),
    ways: { keep, undo: { text: `If you do not need its data, add ${lost} to rollout.expendableVolumes.` } },
    lost: [lost],
  });
}
