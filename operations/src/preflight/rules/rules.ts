import type { ProxmoxSite } from '../../clients/proxmox/inventory.js';
import type { Finding } from '../../runtime/findings/finding.js';
import type { Processes } from '../../runtime/processes/processes.js';
import { valueOf } from '../../runtime/read.js';
import { aboutNode, concerns } from '../../runtime/findings/subject.js';
import { findNamed } from '../../systems/linstor/rules.js';
import { getsNewVm, isDrained, leavesService, replacesVm, waitsForCluster } from '../../runtime/contract/nodeChange.js';
import { creatableFindings } from './proxmox/creatable.js';
import { majorityFindings, noSnapshotFindings, toleranceFindings } from './etcd/etcd.js';
import { hostLeaseFindings, hostVolumeFindings, rookFindings } from './cluster/host.js';
import { drainedHostFindings, leaseFindings } from './cluster/lease.js';
import { manualMetadataFindings } from './cluster/manualMetadata.js';
import { nextBoots } from './pods/nextBoots.js';
import { evacuationFindings, nodeStorageFindings, copiesStay, storageWarnings } from './storage/nodeStorage.js';
import { upgraderFindings } from './versions/otherUpgraders.js';
import { ownCheckFindings } from './cluster/ownChecks.js';
import type { Drain } from './pods/pods.js';
import { clusterConditions, type PreconditionFacts } from '../preconditions.js';
import { takenIdFindings, templateFindings, vmFindings } from './proxmox/proxmox.js';
import type { NodeChange, PreflightRequest } from '../request.js';
import { isRunning } from '../rescues.js';
import { earlierNodeFindings } from './pods/returnWaits.js';
import type { PreflightRule } from '../rule.js';
import type { KubernetesState, ClusterSnapshot } from '../snapshot.js';
import { unreachableFindings } from './cluster/unreachable.js';
import { apiServerDowngrades } from './versions/apiServerDowngrade.js';
import { inOrderOfRun } from './versions/orderOfRun.js';
import { versionFindings, versionProblem, type VersionProblem } from './versions/versions.js';
import { workloadFindings } from './pods/workloads.js';

/*
 * The rules of the preflight that send no request. The others are in driver/plan/rules/rules.ts. A row here is asked once, before
 * the run, and not in a direct `pulumi up`. What is asked before each node has its row in lifecycle/nodeRules.ts.
 */

export interface ProxmoxInput {
  site: ProxmoxSite;
  /** The nodes that are out of service. Their VMs may be deleted, half created or new. */
  unfinished: string[];
}

/** They need no cluster, so a first build asks them, too. `refuseImpossibleVm` asks them again about each node's next VM. */
export const PROXMOX_RULES: PreflightRule<(request: PreflightRequest, input: ProxmoxInput) => Finding[]>[] = [
  { concerns: 'every run', passedBy: [], find: ({ prepare }, { site }) => templateFindings(site, prepare) },
  {
    concerns: (change) => isDrained(change) && !change.metal,
    passedBy: ['unfinished node'],
    find: (request, { site, unfinished }) => vmFindings(site, request, unfinished),
  },
  {
    concerns: (change) => getsNewVm(change) && !change.metal,
    passedBy: [],
    find: ({ changes }, { site }) => takenIdFindings(site, changes),
  },
  // A VM that is deleted despite these never returns.
  {
    concerns: (change) => replacesVm(change) && !change.metal,
    passedBy: [],
    find: ({ changes }, { site }) => creatableFindings(site, changes),
  },
  {
    concerns: (change) => getsNewVm(change) && !replacesVm(change) && !change.metal,
    passedBy: ['unfinished node'],
    find: ({ changes }, { site }) => creatableFindings(site, changes),
  },
];

export interface ClusterInput {
  snapshot: ClusterSnapshot;
  facts: PreconditionFacts;
  /** The request with all changes that wait for the cluster. */
  rollout: PreflightRequest;
  /** Of the nodes that leave, in their order. Empty if Kubernetes does not answer. */
  drains: (Drain & { change: NodeChange })[];
  unfinished: string[];
  /** See `StateFacts`. */
  withOldVm: string[];
  gone: Processes['gone'];
}

type ClusterRule = PreflightRule<(request: PreflightRequest, input: ClusterInput) => Finding[]>;

/** A system that does not answer has its own finding. */
function withApi(
  find: (request: PreflightRequest, state: KubernetesState, input: ClusterInput) => Finding[],
): ClusterRule['find'] {
  return (request, input) => {
    const state = valueOf(input.snapshot.kubernetes);
    return state ? find(request, state, input) : [];
  };
}

const olderApiServers = withApi((request, state, { unfinished, withOldVm, snapshot }) => {
  const changes = inOrderOfRun(request.changes, unfinished, withOldVm, snapshot);
  return apiServerDowngrades({ ...request, changes }, state, unfinished);
});

function ofVersions(kind: VersionProblem): ClusterRule['find'] {
  return withApi(({ changes }, state, { unfinished, withOldVm, snapshot }) =>
    versionFindings(inOrderOfRun(changes, unfinished, withOldVm, snapshot), state, unfinished).filter(
      (finding) => versionProblem(finding, changes, state.nodes, unfinished) === kind,
    ),
  );
}

const ONE_BY_ONE: PreflightRule['commands'] = ['roll', 'reboot', 'rollback'];

export const CLUSTER_RULES: ClusterRule[] = [
  {
    concerns: 'every run',
    commands: ['up', ...ONE_BY_ONE],
    passedBy: [],
    hidesOthers: true,
    find: withApi((_, { lease }) => drainedHostFindings(lease)),
  },
  {
    concerns: 'every run',
    commands: ['host drain'],
    passedBy: [],
    hidesOthers: true,
    find: withApi(({ host = '', changes }, { lease }, { snapshot: { at, etcd }, gone }) => {
      const names = changes.map(({ name }) => name);
      return [
        ...hostLeaseFindings(lease, at, gone),
        ...('value' in etcd ? majorityFindings(etcd.value, host, names) : []),
      ];
    }),
  },
  {
    concerns: 'every run',
    passedBy: ['up', 'rollback'],
    find: (_, { snapshot, facts }) => unreachableFindings(snapshot, facts.causes),
  },
  // The other commands name the holder of the lease when they take it.
  {
    concerns: 'every run',
    commands: ['roll'],
    passedBy: [],
    find: withApi((_, { lease }, { snapshot, gone }) => leaseFindings(lease, snapshot.at, gone)),
  },
  { concerns: 'every run', passedBy: ['up', 'unfinished run'], find: (_, input) => conditionsOf(input) },
  {
    concerns: waitsForCluster,
    commands: ['up', ...ONE_BY_ONE],
    passedBy: [],
    find: ({ changes }, { facts: { etcd } }) => (etcd ? toleranceFindings(etcd, changes) : noSnapshotFindings(changes)),
  },
  {
    concerns: waitsForCluster,
    passedBy: ['rollback', 'unfinished run'],
    find: withApi((request, state, { snapshot }) => earlierNodeFindings(state, request, snapshot.at)),
  },
  {
    concerns: waitsForCluster,
    passedBy: ['unfinished run'],
    find: ({ changes }, { snapshot }) => [...storageWarnings(snapshot), ...ownCheckFindings(snapshot, changes)],
  },
  {
    concerns: leavesService,
    commands: ONE_BY_ONE,
    passedBy: ['unfinished run'],
    find: withApi(({ changes }, { lease }, { snapshot, rollout }) => {
      // The flags and the new replicas of such a node are our own.
      const isEvacuating = ({ name }: NodeChange): boolean =>
        lease?.inProgress.some(({ node, evacuated }) => node === name && evacuated) === true;
      const waiting = changes.filter((change) => !isEvacuating(change));
      return evacuationFindings(waiting, snapshot, rollout);
    }),
  },
  { concerns: 'every run', passedBy: [], find: (request, { snapshot }) => nextBoots(request, snapshot) },
  {
    concerns: ({ role, part }) => role === 'controlplane' && part === undefined,
    commands: ['up', 'roll', 'rollback'],
    passedBy: [],
    find: olderApiServers,
  },
  // The other blockers of an older release in place advise a new VM, which alone would not help.
  {
    concerns: ({ part }) => part === 'control plane',
    commands: ['up', 'roll'],
    passedBy: ['unfinished node'],
    hidesOthers: true,
    find: olderApiServers,
  },
  // The stack file asks for these versions. No unfinished node is the cause, and finishing it would install them.
  { concerns: waitsForCluster, passedBy: ['rollback'], find: ofVersions('unsupported') },
  // No other node can change before that one, and it may be why they are blocked.
  { concerns: waitsForCluster, passedBy: ['rollback'], hidesOthers: true, find: ofVersions('cannot finish') },
  { concerns: waitsForCluster, passedBy: ['rollback', 'unfinished node'], find: ofVersions('undoes update') },
  {
    concerns: (change) => change.release !== undefined && !change.ignoresStackFile,
    passedBy: ['rollback', 'unfinished run'],
    find: withApi(({ changes }, { nodes, upgraders = [] }) => upgraderFindings(changes, nodes, upgraders)),
  },
  {
    concerns: leavesService,
    passedBy: ['unfinished node'],
    find: withApi((_, state, input) => workloadFindings(state, input)),
  },
  {
    concerns: leavesService,
    passedBy: [],
    find: withApi(({ changes }, state) => manualMetadataFindings(changes, state)),
  },
  {
    concerns: leavesService,
    commands: ONE_BY_ONE,
    passedBy: ['unfinished node'],
    countsCopies: true,
    find: (_, { drains, snapshot, rollout }) =>
      drains.flatMap((drain) => nodeStorageFindings(drain.change, drain, snapshot, rollout)),
  },
  {
    concerns: leavesService,
    commands: ['host drain'],
    passedBy: [],
    find: withApi(({ host = '', settings }, state, { drains }) => [
      ...drains.flatMap((drain) => hostVolumeFindings(drain, state, settings)),
      ...rookFindings(host, drains, state),
    ]),
  },
];

/** What the first step of each node asks again. */
function conditionsOf({ snapshot, facts, rollout, unfinished }: ClusterInput): Finding[] {
  const { changes, settings, host } = rollout;
  const intent = { settings, runner: { isDirect: false, temporaryHost: snapshot.temporaryHost } };
  const [first] = changes;
  const names = changes.map(({ name }) => name);
  // The nodes of a host stay away while the next ones leave.
  if (host !== undefined)
    return changes.flatMap((change, index) =>
      clusterConditions(facts, { ...intent, changes: [change], away: names.slice(0, index), keeps: () => true }),
    );
  const found = clusterConditions(facts, {
    ...intent,
    changes,
    keeps: (system) => first !== undefined && copiesStay(system, first, snapshot),
  });
  // The finding about the lease says that these nodes are out of service. The pods that fail because of that are not ignored later.
  const isImplied = (one: Finding, node: string): boolean =>
    concerns(one, aboutNode(node)) || (one.topic === 'health' && one.severity === 'warning');
  // This run brings their satellites back. They may have no machine that the owner could start.
  const down = changes.filter((change) => unfinished.includes(change.name) && !isRunning(change, snapshot));
  return found
    .filter((one) => !unfinished.some((node) => isImplied(one, node)))
    .filter((one) => !one.offlineSatellites?.every((satellite) => findNamed(down, satellite)));
}
