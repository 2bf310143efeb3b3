import { holds } from '../../../clients/kubernetesObjects.js';
import type { RolloutLease } from '../../../lease/leaseRecord.js';
import type { NodeTarget, Settings } from '../../../runtime/contract/contract.js';
import { findingsAbout, type Finding } from '../../../runtime/findings/finding.js';
import type { Processes } from '../../../runtime/processes/processes.js';
import { commandAfter } from '../../../runtime/findings/ways.js';
import { Scene } from '../../../scheduler/scene.js';
import { departureOf, obstaclesToLeaving } from '../../../storage/departure.js';
import { describeCopy, copyName } from '../../../storage/guard.js';
import { cephConflict } from '../../batches/batchWorkloads.js';
import { leaseFindings } from './lease.js';
import {
  directoriesOn,
  noticeFindings,
  obstacleFinding,
  separatedFrom,
  isReportedDown,
} from '../storage/nodeStorage.js';
import { movingPods, type Drain } from '../pods/pods.js';
import { workloadsDown } from '../pods/podWarnings.js';
import type { KubernetesState, ClusterSnapshot } from '../../snapshot.js';
import { servedMounts } from '../pods/volumeServers.js';

/* What is special about the drain of a host: its nodes are away together. */

const { blocker, warning } = findingsAbout('storage');

/** The nodes whose VMs are on the host, in the order in which they leave. Empty if a system does not answer. */
export function nodesOfHost(
  { kubernetes, etcd, proxmox }: ClusterSnapshot,
  host: string,
  all: NodeTarget[],
): NodeTarget[] {
  if ('trouble' in kubernetes || 'trouble' in etcd || 'trouble' in proxmox) return [];
  const { guests } = proxmox.value;
  const nodes = all.filter(({ vmId }) => guests.some((guest) => guest.vmid === vmId && guest.host === host));
  return inOrder(nodes, kubernetes.value);
}

/** A node that is out of service, broken or cordoned would block those before it. Control planes serve until the end. */
function inOrder(nodes: NodeTarget[], state: KubernetesState): NodeTarget[] {
  const out = state.lease?.inProgress.map(({ node }) => node) ?? [];
  // A pod cannot unmount a volume whose server has left with an earlier node.
  const servers = servedMounts(state).flatMap((mount) => mount.servers.map(({ spec }) => spec?.nodeName));
  const rank = ({ name, role }: NodeTarget): number => {
    if (out.includes(name)) return out.indexOf(name) - out.length;
    const node = state.nodes.find(({ metadata }) => metadata.name === name);
    if (!node || !holds(node, 'Ready') || node.spec?.unschedulable === true) return 0;
    return (role === 'worker' ? 1 : 3) + (servers.includes(name) ? 1 : 0);
  };
  return nodes.toSorted((a, b) => rank(a) - rank(b));
}

/** A rollout finishes what an earlier one has left. The drain of a host cannot. */
export function hostLeaseFindings(lease: RolloutLease | undefined, now: number, gone: Processes['gone']): Finding[] {
  const findings = leaseFindings(lease, now, gone);
  if (!lease?.inProgress.length) return findings.filter(({ severity }) => severity === 'blocker');
  const isOfOtherRun = findings.some(({ severity }) => severity === 'blocker');
  return isOfOtherRun ? findings : findings.map((finding) => ({ ...finding, severity: 'blocker', topic: 'node' }));
}

export function hostVolumeFindings(drain: Drain, { storage }: KubernetesState, settings: Settings): Finding[] {
  const { node, together } = drain;
  const { systems } = storage;
  const others = together.filter((name) => name !== node);
  const departure = departureOf({ action: 'restart', isDiskKept: true }, { paths: [] });
  const obstacles = obstaclesToLeaving(systems, node, departure, { settings, others });
  const directories = directoriesOn(node, systems);
  const last = systems.flatMap((system) => system.lastCopies(node, others, undefined, departure));
  const down = workloadsDown(drain);
  const waiting = last.flatMap((copy) => {
    const isNeeded = copy.remote === true || (directories.has(copy.name) && copy.dispensable === undefined);
    const separated = isNeeded ? separatedFrom(copy, node, movingPods(drain)) : [];
    if (separated.length > 0 || copy.dispensable !== undefined) return separated;
    if (isReportedDown(copy, down)) return [];
    return warning('volume-waits-for-host', {
      node,
      object: describeCopy(copy),
      message: `${copyName(copy)} will be unavailable until the host is back, because no other host has a copy. Its data is kept.`,
    });
  });
  return [
    ...obstacles.map((one) => obstacleFinding(one, node, 'drain')),
    ...noticeFindings(systems, node, departure, settings),
    ...waiting,
  ];
}

export function rookFindings(host: string, drains: Drain[], state: KubernetesState): Finding[] {
  const ceph = cephConflict(drains, new Scene(state));
  if (ceph === undefined) return [];
  const next = commandAfter('Rook drains one node at a time. Stop the whole cluster instead', 'shutdown');
  const message = `${host} cannot be drained, because ${ceph}.`;
  return [blocker('rook-nodes-share-host', { object: 'Ceph', message, next })];
}
