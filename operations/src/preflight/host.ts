import { holds } from '../clients/kubernetesObjects.js';
import type { ProxmoxSite } from '../clients/proxmox/inventory.js';
import type { NodeTarget, Settings } from '../runtime/contract.js';
import { departureOf, obstaclesToLeaving } from '../storage/departure.js';
import { describeCopy, copyName } from '../storage/guard.js';
import { nextBootFindings } from '../node/bootGuard.js';
import { drainWarnings } from './drainWarnings.js';
import { cephConflict } from './batchWorkloads.js';
import { bootFindings, needsOf } from './bootNeeds.js';
import { budgetFindings } from './budgets.js';
import { drainWaitFindings } from './drainWaits.js';
import { majorityFindings } from './etcd.js';
import { distinct, findingsAbout, type Finding } from '../runtime/finding.js';
import { factsOf, unreachable } from './findProblems.js';
import { leaseFindings } from './lease.js';
import { directoriesOn, obstacleFinding, separatedFrom, isReportedDown } from './nodeStorage.js';
import { ownCheckFindings } from './ownChecks.js';
import { crowding, drainOf, movingPods, podFindings, type Drain } from './pods.js';
import { workloadsDown } from './podWarnings.js';
import { preconditions } from './preconditions.js';
import { servedMounts } from './volumeServers.js';
import { Scene } from '../scheduler/scene.js';
import type { KubernetesState, Snapshot } from './snapshot.js';
import type { Change, PreflightRequest } from './request.js';
import type { Processes } from '../runtime/processes.js';
import { after } from '../runtime/ways.js';
import { concerns } from '../runtime/subject.js';
import { causeFindings } from '../diagnosis/gates.js';
import { isAccepted, nodeSubject } from '../workloads/accepted.js';

const { blocker, warning } = findingsAbout('storage');

export interface HostRequest extends Pick<PreflightRequest, 'settings' | 'linstorController'> {
  host: string;
  /** All nodes that have a machine. */
  nodes: NodeTarget[];
  gone: Processes['gone'];
}

export interface HostPlan {
  /** The nodes whose VMs are on the host, in the order in which they leave. */
  nodes: NodeTarget[];
  findings: Finding[];
}

/** Whether etcd, the volumes and the workloads can do without all nodes of a host, and what waits for them. Pure. */
export function planHostDrain(snapshot: Snapshot, request: HostRequest): HostPlan {
  const { kubernetes, etcd, proxmox, at } = snapshot;
  const { host } = request;
  if ('trouble' in kubernetes || 'trouble' in etcd || 'trouble' in proxmox)
    return { nodes: [], findings: withCauses(unreachable(snapshot), [], snapshot, request) };
  const state = kubernetes.value;
  const nodes = inOrder(nodesOn(proxmox.value, request), state);
  const names = nodes.map(({ name }) => name);
  const { lease } = state;
  const isResumed = lease?.host === host;
  // Nothing else matters then, and the remedies of other findings would mislead.
  const fatal = [...(isResumed ? [] : leaseProblems(state, at, request)), ...majorityFindings(etcd.value, host, names)];
  if (fatal.length > 0 || nodes.length === 0) return { nodes, findings: withCauses(fatal, names, snapshot, request) };
  const scene = new Scene(state);
  const drains = names.map((name) => drainOf(name, scene, request.settings, state.controllers, names));
  const controlPlanes = request.nodes.filter(({ role }) => role === 'controlplane').map(({ address }) => address);
  const facts = factsOf(snapshot, controlPlanes);
  const intent = {
    settings: request.settings,
    runner: { isDirect: false, temporaryHost: undefined },
    keeps: () => true,
  };
  const changes = nodes.map((node): Change => ({ ...node, action: 'restart' }));
  const findings = distinct([
    ...unreachable(snapshot),
    ...names.flatMap((name) => nextBootFindings(name, snapshot.atBoot?.[name] ?? [], 'all disks', request.settings)),
    ...changes.flatMap((change, index) =>
      preconditions(facts, { ...intent, changes: [change], away: names.slice(0, index) }),
    ),
    ...ownCheckFindings(snapshot, changes),
    ...drains.flatMap((drain) => volumeFindings(drain, names, state, request.settings)),
    ...workloadFindings(drains, { state, scene, site: proxmox.value, now: at }, request),
  ]);
  // A drain that was interrupted causes problems itself. Its steps check everything again.
  return { nodes, findings: isResumed ? [] : withCauses(findings, names, snapshot, request) };
}

/** Adds the causes that no rule has named. */
function withCauses(
  findings: Finding[],
  nodes: string[],
  { causes = [] }: Snapshot,
  { settings }: HostRequest,
): Finding[] {
  const excused = causes.flatMap(({ node }) => (node && isAccepted(nodeSubject(node), settings) ? node : []));
  return [...causeFindings(causes, { command: 'host drain', nodes, excused }, findings), ...findings];
}

function nodesOn({ guests }: ProxmoxSite, { host, nodes }: HostRequest): NodeTarget[] {
  return nodes.filter(({ vmId }) => guests.some((guest) => guest.vmid === vmId && guest.host === host));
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
function leaseProblems({ lease }: KubernetesState, now: number, { gone }: HostRequest): Finding[] {
  const findings = leaseFindings(lease, now, gone);
  if (!lease?.inProgress.length) return findings.filter(({ severity }) => severity === 'blocker');
  const isOfOtherRun = findings.some(({ severity }) => severity === 'blocker');
  return isOfOtherRun ? findings : findings.map((finding) => ({ ...finding, severity: 'blocker', topic: 'node' }));
}

function volumeFindings(drain: Drain, names: string[], { storage }: KubernetesState, settings: Settings): Finding[] {
  const { node } = drain;
  const { systems } = storage;
  const others = names.filter((name) => name !== node);
  const departure = departureOf({ keepsVm: true, keepsDataDisk: true, returns: true }, { paths: [] });
  const obstacles = obstaclesToLeaving(systems, node, departure, { settings, others });
  const directories = directoriesOn(node, systems);
  const last = systems.flatMap((system) => system.lastCopies(node, others));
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
  return [...obstacles.map((one) => obstacleFinding(one, node, 'drain')), ...waiting];
}

interface Cluster {
  state: KubernetesState;
  scene: Scene;
  site: ProxmoxSite;
  now: number;
}

function workloadFindings(drains: Drain[], { state, scene, site, now }: Cluster, request: HostRequest): Finding[] {
  const { settings, host } = request;
  const runs = (node: string): boolean =>
    site.guests.some(({ vmid, running }) => running && vmid === request.nodes.find(({ name }) => name === node)?.vmId);
  const each = drains.flatMap((drain) => [
    ...podFindings(drain, state, { ...request, changes: [], prepare: [] }, now),
    ...drainWaitFindings(drain, state, settings, { now, vmRuns: runs(drain.node) }),
    ...bootFindings(drain.node, needsOf(drain.node, settings, true), drains, state),
  ]);
  const all = { evict: drains.flatMap(({ evict }) => evict), unplaceable: drains.flatMap((one) => one.unplaceable) };
  // A budget that allows each drain may not allow all of them.
  const together = [
    ...budgetFindings({ ...all, node: host, repaired: undefined }, state, settings, now),
    ...drains.slice(0, 1).flatMap(({ emptied }) => crowding(host, drains.flatMap(movingPods), emptied)),
  ].filter((found) => !each.some((one) => concerns(one, found) && one.severity === found.severity));
  const ceph = cephConflict(drains, scene);
  const next = after('Rook drains one node at a time. Stop the whole cluster instead', 'shutdown');
  const message = `${host} cannot be drained, because ${ceph}.`;
  return [
    ...each,
    ...together,
    ...(ceph === undefined ? [] : [blocker('rook-nodes-share-host', { object: 'Ceph', message, next })]),
    ...drainWarnings(drains, state),
  ];
}
