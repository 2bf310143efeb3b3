import { partition } from 'es-toolkit/array/partition';
import { voters } from '../../../cluster/etcdView.js';
import { findingsAbout, type Finding } from '../../../runtime/findings/finding.js';
import { valueOf } from '../../../runtime/read.js';
import { SPREAD_COPIES } from '../../../runtime/findings/runbooks.js';
import { person } from '../../../runtime/findings/ways.js';
import { counted, named } from '../../../runtime/words.js';
import type { Quorum, VolumeCopies } from '../../../storage/backend.js';
import { isLostWith, type NodeHosts, nodesWithCopies } from '../../../storage/hosts.js';
import { keptOn, systemsOf } from './nodeStorage.js';
import type { ClusterSnapshot } from '../../snapshot.js';

/* What is lost if a host dies. `fewerHosts.ts` asks the same about the time after a run. */

const { warning } = findingsAbout('storage');

/** The nodes whose etcd members vote. Empty if etcd does not answer. */
export function votingNodes({ etcd }: ClusterSnapshot): string[] {
  const view = valueOf(etcd);
  return view ? voters(view).map(({ hostname }) => hostname) : [];
}

export function quorumsOf(snapshot: ClusterSnapshot): Quorum[] {
  return systemsOf(snapshot).flatMap((system) => system.quorums?.() ?? []);
}

/** The volumes that would be lost with the host, and the majority of etcd or of a storage system. */
export function hostLossFindings(host: string, snapshot: ClusterSnapshot, hosts: NodeHosts): Finding[] {
  const volumes = systemsOf(snapshot).flatMap((system) => system.volumes?.() ?? []);
  const lost = volumes.filter((volume) => isLostWith(host, volume, hosts, (node) => keptOn(node, snapshot)));
  const [single, replicated] = partition(
    lost,
    (volume) => (volume.copiesPerPiece ?? nodesWithCopies(volume).length) === 1,
  );
  return [
    ...(replicated.length > 0 ? [copiesShareHost(host, replicated)] : []),
    ...(single.length > 0 ? [onlyCopies(host, single)] : []),
    ...majorityOnHost(host, votingNodes(snapshot), hosts),
    ...quorumsOf(snapshot).flatMap((quorum) => quorumOnHost(host, quorum, hosts)),
  ];
}

/** The fields of a finding that name these volumes. */
export function aboutVolumes(volumes: readonly VolumeCopies[]): { object: string; names: string } {
  const names = volumes.map(({ name }) => name);
  return { object: volumes.map(({ object }) => object).join(', '), names: named(names, Infinity) };
}

function copiesShareHost(host: string, volumes: VolumeCopies[]): Finding {
  const { object, names } = aboutVolumes(volumes);
  return warning('copies-share-host', {
    object,
    message: `${names} would lose data if the host ${host} died, because the nodes with the copies share that host.`,
    next: person(`Move a copy to a node on another host: ${SPREAD_COPIES}`),
  });
}

function onlyCopies(host: string, volumes: VolumeCopies[]): Finding {
  const { object, names } = aboutVolumes(volumes);
  return warning('only-copy-on-host', {
    object,
    message: `${names} would be lost if the host ${host} died, because there is no second copy.`,
    next: person('Keep a backup, unless the application has its own replica on another host.'),
  });
}

/** The members on the host, if the others are no majority. The owner of a single one knows that all depends on it. */
function neededOn(host: string, all: string[], hosts: NodeHosts): string[] {
  const here = all.filter((node) => hosts.get(node)?.host === host).sort();
  return here.length < 2 || 2 * here.length < all.length ? [] : here;
}

function quorumOnHost(host: string, { object, member, nodes }: Quorum, hosts: NodeHosts): Finding[] {
  const here = neededOn(host, nodes, hosts);
  if (here.length === 0) return [];
  return [
    warning('storage-depends-on-host', {
      object,
      message: `The ${object} would stop if the host ${host} died, because that runs ${here.length} of its ${counted(nodes.length, member)} (on ${named(here)}).`,
      next: person(`To survive the loss of any host, run the nodes with a ${member} on three hosts or more.`),
    }),
  ];
}

function majorityOnHost(host: string, all: string[], hosts: NodeHosts): Finding[] {
  const here = neededOn(host, all, hosts);
  if (here.length === 0) return [];
  return [
    warning('etcd-depends-on-host', {
      topic: 'etcd',
      object: 'etcd',
      message: `The Kubernetes API would stop if the host ${host} died, because it runs ${here.length} of the ${all.length} etcd members (${named(here)}).`,
      next: person('To survive the loss of any host, run the control planes on three hosts or more.'),
    }),
  ];
}
