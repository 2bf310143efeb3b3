import { healthBeforeDrain } from '../checks/healthBeforeDrain.js';
import { ownChecks } from '../checks/own/ownChecks.js';
import { runChecks } from '../checks/runner.js';
import { holds } from '../clients/kubernetesObjects.js';
import type { ClusterAccess } from '../runtime/contract.js';
import { realProcesses, type Processes } from '../runtime/processes.js';
import { keepsVm, leaves } from './action.js';
import { drainWarnings } from './drainWarnings.js';
import { bootFindings, needsOf } from './bootNeeds.js';
import { drainWaitFindings } from './drainWaits.js';
import { findingsAbout, type Finding } from '../runtime/finding.js';
import { isHeld, leaseFindings } from './lease.js';
import { manualMetadataFindings } from './manualMetadata.js';
import { drainOf, podFindings } from './pods.js';
import { earlierNodeFindings, returnFindings } from './returnWaits.js';
import { ownCheckFindings } from './ownChecks.js';
import { proxmoxFindings } from './proxmox.js';
import type { PreflightRequest, NodeChange } from './request.js';
import { Scene } from '../scheduler/scene.js';
import { takeSnapshot, withGoneMachines, type KubernetesState, type Snapshot } from './snapshot.js';
import { valueOf, type Read, type Unknown } from '../runtime/read.js';
import {
  evacuationFindings,
  movedReplicas,
  nodeStorageFindings,
  stays,
  storageOf,
  storageWarnings,
  systemsOf,
  type NodeStorage,
} from './nodeStorage.js';
import { preconditions, type Facts } from './preconditions.js';
import { temporaryHost } from './etcdSpare.js';
import { realPorts } from '../step/step.js';
import type { Replicas } from '../storage/backend.js';
import { versionFindings } from './versions.js';
import { type Cause, findingOf, following } from '../diagnosis/cause.js';
import { CORRECT_CREDENTIALS, MAKE_REACHABLE } from '../diagnosis/clusterRows.js';
import { causesIn } from './symptoms.js';
import { ended, named } from '../runtime/words.js';
import { person, withText } from '../runtime/ways.js';
import { aboutNode, concerns } from '../runtime/subject.js';
import { noSnapshotFindings, toleranceFindings } from './etcd.js';

/** The blockers of a node whose VM Proxmox still lists on a host that does not answer. */
const DEAD_HOST = ['vm-on-silent-host', 'removed-host-has-vms'];

const { blocker } = findingsAbout('reachability');

export interface Preflight {
  /** Blockers first. */
  findings: Finding[];
  /** What evacuations must move, by node; empty if not known. */
  replicas: Record<string, Replicas>;
  /** What each storage system keeps on each node that leaves. */
  storage: Record<string, NodeStorage[]>;
}

/** Reads the cluster once. @throws only if a client cannot be created. */
export async function readCluster(
  access: ClusterAccess,
  settings: PreflightRequest['settings'],
  { clock, deps } = realPorts,
): Promise<Snapshot> {
  const session = await deps.connect(access, clock);
  const [own, snapshot, health] = await Promise.all([
    runChecks({ session, settings, access, clock }, ownChecks(settings)),
    takeSnapshot(session, settings, access.controlPlanes, clock.now()),
    healthBeforeDrain({ session, settings, access, clock }),
  ]);
  return { ...snapshot, ownChecks: own, health, temporaryHost: temporaryHost(deps.env) };
}

/** All problems that the replacements would have, from one snapshot of the cluster. Pure. */
export function findProblems(
  read: Snapshot,
  request: PreflightRequest,
  controlPlanes: string[],
  gone: Processes['gone'] = (holder) => realProcesses.gone(holder),
): Preflight {
  const snapshot = withGoneMachines(read, request.settings);
  const { at } = snapshot;
  const { changes, settings } = request;
  const [state, site] = [valueOf(snapshot.kubernetes), valueOf(snapshot.proxmox)];
  const lease = state?.lease;
  // Other findings would be about its nodes, with remedies that do not apply.
  if (lease?.host !== undefined) return { findings: leaseFindings(lease, at, gone), replicas: {}, storage: {} };
  const inProgress = (lease?.inProgress ?? []).map(({ node }) => node);
  const clusterProblems = clusterFindings(snapshot, request, controlPlanes).filter(isNotImpliedByLease(inProgress));
  const interrupted =
    isHeld(lease, at, gone) ||
    inProgress.length > 0 ||
    changes.some(({ name, action }) => action === 'finish' && !settings.goneNodes?.includes(name));
  // A node in progress that no longer runs is past its drain, and its own steps guard its data.
  const out = changes.filter((change) => inProgress.includes(change.name) && isDown(change, snapshot));
  const stillApplies = ({ node, severity }: Finding): boolean =>
    severity === 'warning' || !out.some(({ name }) => name === node);
  const ofNodes = [
    ...(site ? proxmoxFindings(site, request, inProgress, snapshot.causes) : []),
    ...(state ? workloadFindings(state, snapshot, request).filter(stillApplies) : []),
  ];
  // The nodes of such a host do not count as gone yet. The other findings would call them broken, with other remedies.
  const ofDeadHost = ofNodes.filter(
    ({ code = '', node = '' }) => DEAD_HOST.includes(code) && !inProgress.includes(node),
  );
  if (ofDeadHost.length > 0) return { findings: ofDeadHost, replicas: {}, storage: {} };
  const findings = [
    ...unreachable(snapshot),
    ...leaseFindings(lease, at, gone),
    ...(interrupted ? clusterProblems.map(asWarning) : clusterProblems),
    // A node that is already out of service must return, so problems of its drain do not block it.
    ...ofNodes.map((finding) => (inProgress.includes(finding.node ?? '') ? asWarning(finding) : finding)),
  ];
  return {
    findings: findings.toSorted((a, b) => rankOf(b) - rankOf(a)),
    replicas: movedReplicas(changes.filter(leaves), snapshot, settings),
    storage: Object.fromEntries(changes.filter(leaves).map((change) => [change.name, storageOf(change, snapshot)])),
  };
}

export function factsOf(snapshot: Snapshot, controlPlanes: string[], gone?: string[]): Facts {
  const state = valueOf(snapshot.kubernetes);
  return {
    nodes: state?.nodes,
    etcd: valueOf(snapshot.etcd),
    controlPlanes,
    storage: systemsOf(snapshot),
    causes: causesIn(snapshot, gone),
    // If the Kubernetes API does not answer, that is already reported.
    apiServers: (state && snapshot.apiServers) ?? [],
    health: state && snapshot.health,
  };
}

function clusterFindings(snapshot: Snapshot, request: PreflightRequest, controlPlanes: string[]): Finding[] {
  const { changes, settings } = request;
  const [first] = changes;
  const [state, etcd] = [valueOf(snapshot.kubernetes), valueOf(snapshot.etcd)];
  const found = preconditions(factsOf(snapshot, controlPlanes, settings.goneNodes), {
    changes,
    settings,
    runner: { isDirect: false, temporaryHost: snapshot.temporaryHost },
    keeps: (system) => first !== undefined && stays(system, first, snapshot),
  });
  if (!first) return found;
  // The flags and the new replicas of such a node are our own.
  const isEvacuating = ({ name }: NodeChange): boolean =>
    state?.lease?.inProgress.some(({ node, evacuated }) => node === name && evacuated) === true;
  const waiting = changes.filter((change) => leaves(change) && !isEvacuating(change));
  return [
    ...found,
    ...(etcd ? toleranceFindings(etcd, changes) : noSnapshotFindings(changes)),
    ...(state ? earlierNodeFindings(state, request, snapshot.at) : []),
    ...evacuationFindings(waiting, snapshot, request),
    ...storageWarnings(snapshot),
    ...ownCheckFindings(snapshot, changes),
  ];
}

function workloadFindings(state: KubernetesState, snapshot: Snapshot, request: PreflightRequest): Finding[] {
  const scene = new Scene(state);
  const { changes, settings } = request;
  const drains = changes.filter(leaves).map((change) => ({
    ...drainOf(change.name, scene, settings, state.controllers),
    change,
  }));
  const now = snapshot.at;
  return [
    ...versionFindings(changes, state, request.kubeletArgs),
    ...drains.flatMap((drain) => podFindings(drain, state, request, now)),
    ...drains.flatMap(({ change, ...drain }) => {
      const machine = { now, vmRuns: vmRuns(change, snapshot) === true, metal: change.metal };
      return drainWaitFindings(drain, state, settings, machine);
    }),
    ...drains.flatMap((drain) => returnFindings(drain, state, request, now)),
    ...drains.flatMap(({ change, ...drain }) => {
      const hasImages = keepsVm(change) && change.from === change.release?.talos;
      return bootFindings(change.name, needsOf(change.name, settings, hasImages), [drain], state);
    }),
    ...drainWarnings(drains, state),
    ...manualMetadataFindings(changes, state),
    ...drains.flatMap((drain) => nodeStorageFindings(drain.change, drain, snapshot, request)),
  ];
}

/**
 * While prox-ops has a node out of service, the cluster has problems because of that. They must not prevent the node
 * from returning. The checks run again before each replacement.
 */
export function asWarning(finding: Finding): Finding {
  if (finding.severity === 'warning') return finding;
  const note =
    'The node in progress may be the cause, so this does not block yet. It is checked again before the next node.';
  return { ...finding, severity: 'warning', next: finding.next ? withText(finding.next, note) : person(note) };
}

/**
 * The finding about the lease already says that these nodes are out of service. The pods that fail because of that are
 * not ignored later, as they would be before a new change.
 */
function isNotImpliedByLease(inProgress: string[]): (finding: Finding) => boolean {
  return (one) =>
    !inProgress.some(
      (node) => concerns(one, aboutNode(node)) || (one.topic === 'health' && one.severity === 'warning'),
    );
}

/** Kubernetes shows a node as Ready for a while after its VM has stopped. */
function isDown(change: NodeChange, snapshot: Snapshot): boolean {
  if (!change.metal && vmRuns(change, snapshot) === false) return true;
  return !valueOf(snapshot.kubernetes)?.nodes.some(
    (node) => node.metadata.name === change.name && holds(node, 'Ready'),
  );
}

/** Undefined if Proxmox does not answer. */
function vmRuns({ vmId }: NodeChange, { proxmox }: Snapshot): boolean | undefined {
  return valueOf(proxmox)?.guests.some(({ vmid, running }) => vmid === vmId && running);
}

/** One finding for each system that does not answer. */
export function unreachable(snapshot: Snapshot): Finding[] {
  const { kubernetes, etcd, proxmox, linstor } = snapshot;
  const silent = (object: string, fact: Read<unknown> | undefined): Silent[] =>
    fact && 'trouble' in fact ? [{ object, trouble: fact.trouble, isRefused: fact.status === 401 }] : [];
  const [api, members] = [silent('the Kubernetes API', kubernetes), silent('etcd', etcd)];
  const controller = silent("LINSTOR's controller", linstor);
  const causes = causesIn(snapshot);
  const outage = causes.find(({ stopsApi }) => stopsApi);
  const ofProxmox = 'trouble' in proxmox ? causes.filter(({ layer }) => layer === 'proxmox') : [];
  return [
    // If the Kubernetes API is down, the other systems of the cluster are most likely down for the same reason.
    ...(api.length > 0
      ? withoutAnswer([...api, ...members, ...controller], outage)
      : [...withoutAnswer(members, outage), ...withoutAnswer(controller)]),
    ...ofProxmox.map((cause) => ({ ...findingOf(cause, 'blocker'), found: (proxmox as Unknown).trouble })),
  ];
}

interface Silent {
  object: string;
  trouble: string;
  isRefused: boolean;
}

/** All with the same message. */
function withoutAnswer(systems: Silent[], cause?: Cause): Finding[] {
  const [first, ...others] = systems;
  if (!first) return [];
  const name = first.object.replace(/^the/, 'The');
  const also = others.length > 0 ? ` There is also no answer from ${named(others.map(({ object }) => object))}.` : '';
  const why = cause && cause.code !== 'unreachable' ? ` ${cause.message}` : '';
  const message = `${name} ${first.isRefused ? 'refuses the credentials' : 'does not answer'}, so no node can be changed safely: ${ended(first.trouble)}${also}${why}`;
  const way = cause ? following(cause) : { next: person(first.isRefused ? CORRECT_CREDENTIALS : MAKE_REACHABLE) };
  return systems.map(({ object, trouble: found }) => blocker('unreachable', { object, found, message, ...way }));
}

/** Blockers come first. People read the first warnings, and lost data cannot be brought back. */
function rankOf({ severity, topic }: Finding): number {
  return severity === 'blocker' ? 2 : ['pod', 'storage'].indexOf(topic);
}
