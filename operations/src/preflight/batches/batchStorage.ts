import type { Settings } from '../../runtime/contract/contract.js';
import { isLossAccepted } from '../../storage/acceptance.js';
import { apartFrom, nodesWithCopies } from '../../storage/hosts.js';
import { copiesStay, systemsOf } from '../rules/storage/nodeStorage.js';
import type { NodeChange, PreflightRequest } from '../request.js';
import type { ClusterSnapshot } from '../snapshot.js';
import { valueOf } from '../../runtime/read.js';
import { listed } from '../../runtime/errors.js';
import { planKeepsDisk } from '../rules/storage/plannedFate.js';
import { reportOf, unansweredApis } from '../../storage/apis.js';

/** Why a node must be replaced alone because of its data. */
export function storageAlone(
  change: NodeChange,
  snapshot: ClusterSnapshot,
  request: PreflightRequest,
): string | undefined {
  const { storageApis } = snapshot;
  const { name: node } = change;
  const systems = systemsOf(snapshot);
  const kept = systems.filter((system) => planKeepsDisk(change) && !system.batches && system.copies(node).length > 0);
  if (kept.length > 0) return `it has data that stays on its data disk: ${listed(kept.map(({ name }) => name))}`;
  if (request.linstorController && !reportOf('LINSTOR', storageApis))
    return 'the LINSTOR guard is disabled, so its replicas are not known';
  const [unanswered] = unansweredApis(storageApis);
  if (unanswered) return `${unanswered.system} does not answer (${unanswered.trouble})`;
  return systems
    .map((system) => system.batches?.alone(node, copiesStay(system, change, snapshot), request.settings))
    .find((why) => why !== undefined);
}

/** Why nodes cannot be replaced together: they hold all copies of a volume, or there is no space for their replicas. */
export function storageConflict(
  changes: NodeChange[],
  snapshot: ClusterSnapshot,
  settings: Settings,
): string | undefined {
  const names = changes.map(({ name }) => name);
  const storage = valueOf(snapshot.kubernetes)?.storage;
  const copies = names.flatMap((node) => storage?.lastCopies(node, names) ?? []);
  const lost = copies.filter((copy) => !isLossAccepted(copy, settings)).map(({ name }) => name);
  if (lost.length > 0) return `together they hold every copy of ${listed([...new Set(lost)])}`;
  return systemsOf(snapshot)
    .map((system) => {
      const kept = changes.filter((change) => copiesStay(system, change, snapshot)).map(({ name }) => name);
      return system.batches?.conflict(names, kept, settings);
    })
    .find((why) => why !== undefined);
}

/** Why nodes cannot be evacuated together: a replica of one of them needs another to stay apart from the volume's other replicas. */
export function hostConflict(
  changes: NodeChange[],
  snapshot: ClusterSnapshot,
  { vmIds = {} }: PreflightRequest,
): string | undefined {
  const guests = valueOf(snapshot.proxmox)?.guests ?? [];
  const hosts = new Map(
    Object.entries(vmIds).flatMap(([node, id]) =>
      guests.filter(({ vmid }) => vmid === id).map(({ host }) => [node, { host }] as const),
    ),
  );
  const names = changes.map(({ name }) => name);
  for (const system of systemsOf(snapshot).filter(({ evacuation }) => evacuation)) {
    const evacuated = changes.filter((change) => !copiesStay(system, change, snapshot)).map(({ name }) => name);
    for (const volume of system.volumes?.() ?? []) {
      const all = nodesWithCopies(volume);
      const holders = all.filter((node) => !evacuated.includes(node));
      const candidates = (volume.rebuiltOn ?? []).filter((node) => !all.includes(node));
      const apart = holders.length < all.length ? apartFrom(holders, candidates, hosts) : [];
      if (apart.length > 0 && apart.every((node) => names.includes(node)))
        return `${volume.name} needs ${apart.join(' or ')} to keep its replicas on different hosts`;
    }
  }
  return undefined;
}
