import { holds } from '../../../clients/kubernetesObjects.js';
import { findingsAbout, type Finding } from '../../../runtime/findings/finding.js';
import { boundName } from '../../../runtime/findings/lossNames.js';
import { SPREAD_COPIES } from '../../../runtime/findings/runbooks.js';
import { person } from '../../../runtime/findings/ways.js';
import { valueOf } from '../../../runtime/read.js';
import { counted, named } from '../../../runtime/words.js';
import type { Quorum, StorageSystem, VolumeCopies } from '../../../storage/backend.js';
import type { KeptPlaces } from '../../../storage/dataDisk.js';
import {
  domainsOfCopies,
  failureDomain,
  fewestDomains,
  hostsOfQuorum,
  type NodeHosts,
  nodesWithCopies,
} from '../../../storage/hosts.js';
import { CopyForecast, type HostsOfRun } from './copyForecast.js';
import { aboutVolumes, quorumsOf, votingNodes } from './hostLoss.js';
import { keptOn, systemsOf } from './nodeStorage.js';
import type { NodeChange } from '../../request.js';
import type { ClusterSnapshot } from '../../snapshot.js';
import { isVmGone } from '../../../runtime/contract/nodeChange.js';

const { blocker, warning } = findingsAbout('storage');

/** The volumes and the majorities that the run would leave on fewer hosts. @param changes all of them, in their order. */
export function fewerHostsFindings(changes: NodeChange[], snapshot: ClusterSnapshot, hosts: HostsOfRun): Finding[] {
  return [
    ...systemsOf(snapshot).flatMap((system) => volumeFindings(system, changes, snapshot, hosts)),
    ...etcdFindings(changes, votingNodes(snapshot), hosts),
    ...quorumsOf(snapshot).flatMap((quorum) => quorumFindings(changes, quorum, hosts)),
  ];
}

function volumeFindings(
  system: StorageSystem,
  changes: NodeChange[],
  snapshot: ClusterSnapshot,
  hosts: HostsOfRun,
): Finding[] {
  const present = system.volumes?.() ?? [];
  const forecast = new CopyForecast(system, present, snapshot, hosts);
  for (const change of changes) forecast.follow(change);
  const places = (node: string): KeptPlaces => keptOn(node, snapshot);
  const spreadOf = (volume: VolumeCopies, at: NodeHosts): { domains: string[]; isOnOneHost: boolean } => {
    const domains = fewestDomains(domainsOfCopies(volume, at, places), volume.copiesPerPiece);
    const isOnOneHost =
      domains.length === 1 && nodesWithCopies(volume).some((node) => failureDomain(at, node) === domains[0]);
    return { domains: domains.sort(), isOnOneHost };
  };
  // The copy on a dead node is lost already, and must not block the repair of that node.
  const ready = valueOf(snapshot.kubernetes)?.nodes.filter((node) => holds(node, 'Ready')) ?? [];
  const isAlive = (node: string): boolean =>
    ready.some(({ metadata }) => metadata.name === node) &&
    !changes.some((change) => change.name === node && isVmGone(change));
  const isSpread = (volume: VolumeCopies): boolean => {
    const alive = { ...volume, copies: volume.copies.filter(({ node }) => isAlive(node)) };
    return spreadOf(alive, hosts.before).domains.length > 1;
  };
  const worse = new Map<string, { volumes: VolumeCopies[]; domains: string[]; mayDiffer: boolean; isLoss: boolean }>();
  for (const [index, volume] of present.entries()) {
    const next = forecast.volumes[index]!;
    const [before, after] = [spreadOf(volume, hosts.before), spreadOf(next, hosts.after)];
    const isFewer = after.domains.length < Math.min(before.domains.length, volume.wanted ?? Infinity);
    // A volume that loses its last copy has its own finding.
    if (next.copies.length === 0 || !(isFewer || (after.isOnOneHost && !before.isOnOneHost))) continue;
    const mayDiffer = !system.evacuation && volume.rebuiltOn !== undefined && next.copies !== volume.copies;
    const isLoss = after.isOnOneHost && isSpread(volume);
    const key = [mayDiffer, isLoss, ...after.domains].join();
    const volumes = [...(worse.get(key)?.volumes ?? []), volume];
    worse.set(key, { volumes, domains: after.domains, mayDiffer, isLoss });
  }
  return [...worse.values()].map(({ volumes, domains, mayDiffer, isLoss }) => {
    const { object, names } = aboutVolumes(volumes);
    const why = mayDiffer
      ? `${system.name} may put the new copies next to the others`
      : domains.length === 1
        ? 'no other host will have a copy'
        : 'the copies will be on fewer hosts than now';
    const advice = mayDiffer
      ? `To avoid that, let ${system.name} know the hosts through proxmox.region, and keep a node for it on each of them`
      : 'To avoid that, keep a node with room for the data on another host. To spread the copies afterwards';
    const details = {
      object,
      message: `After this run, ${names} ${mayDiffer ? 'could' : 'would'} lose data if ${named(domains)} died, because ${why}.`,
      next: person(`${advice}: ${SPREAD_COPIES}`),
    };
    return isLoss
      ? blocker('volume-on-one-host', {
          ...details,
          lost: volumes.map(({ name, uid }) => boundName(`oneHost:${name}`, uid)),
        })
      : warning('volume-on-fewer-hosts', details);
  });
}

/** The operator chooses where the member of a removed node continues, so only moves are judged. */
function quorumFindings(changes: NodeChange[], { object, member, nodes }: Quorum, hosts: HostsOfRun): Finding[] {
  const isRemoved = changes.some(({ name, action }) => action === 'remove' && nodes.includes(name));
  const fatal = hostsOfQuorum(nodes, hosts.after);
  if (isRemoved || fatal.length >= hostsOfQuorum(nodes, hosts.before).length) return [];
  const there = nodes.filter((node) => fatal.includes(failureDomain(hosts.after, node))).sort();
  return [
    warning('storage-majority-on-fewer-hosts', {
      object,
      message: `After this run, the ${object} would stop if ${named(fatal)} died, because ${there.length} of its ${counted(nodes.length, member)} will run there (on ${named(there)}).`,
      next: person(`To avoid that, keep the nodes with a ${member} on as many hosts as now.`),
    }),
  ];
}

function etcdFindings(changes: NodeChange[], before: string[], hosts: HostsOfRun): Finding[] {
  if (before.length === 0) return [];
  const own = changes.filter(({ role }) => role === 'controlplane');
  const removed = own.filter(({ action }) => action === 'remove').map(({ name }) => name);
  const after = [...new Set([...before, ...own.map(({ name }) => name)])].filter((name) => !removed.includes(name));
  const [fatalNow, fatal] = [hostsOfQuorum(before, hosts.before), hostsOfQuorum(after, hosts.after)];
  const isOnOne = (nodes: string[], at: NodeHosts): boolean =>
    new Set(nodes.map((node) => failureDomain(at, node))).size === 1;
  const losesAll = isOnOne(after, hosts.after) && !isOnOne(before, hosts.before);
  if (fatal.length >= fatalNow.length && !losesAll) return [];
  const there = after.filter((node) => fatal.includes(failureDomain(hosts.after, node))).sort();
  const consequence = losesAll ? 'all data of etcd would be lost' : 'etcd would lose its majority';
  return [
    warning('etcd-on-fewer-hosts', {
      topic: 'etcd',
      object: 'etcd',
      message: `After this run, ${consequence} if ${named(fatal)} died, because ${there.length} of its ${counted(after.length, 'member')} will run there (${named(there)}).`,
      next: person('To avoid that, keep the control planes on as many hosts as now.'),
    }),
  ];
}
