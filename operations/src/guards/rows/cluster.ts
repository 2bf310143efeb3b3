import { plannedConditions, withWayToSatellite } from '../../preflight/plannedConditions.js';
import { hostLeaseFindings } from '../../preflight/rules/cluster/host.js';
import { drainedHostFindings, leaseFindings } from '../../preflight/rules/cluster/lease.js';
import { ownCheckFindings } from '../../preflight/rules/cluster/ownChecks.js';
import { unreachableFindings } from '../../preflight/rules/cluster/unreachable.js';
import { majorityFindings, noSnapshotFindings, toleranceFindings } from '../../preflight/rules/etcd/etcd.js';
import { nextBoots } from '../../preflight/rules/pods/nextBoots.js';
import { earlierNodeFindings } from '../../preflight/rules/pods/returnWaits.js';
import { evacuationFindings, storageWarnings } from '../../preflight/rules/storage/nodeStorage.js';
import { leavesService, waitsForCluster } from '../../runtime/contract/nodeChange.js';
import { checkCluster, checkNextBoot } from '../checkCluster.js';
import { ifInService, ONE_BY_ONE, ONLY_WARNS, type Rules, withApi, withCluster } from '../rule.js';
import { essentialPodFindings } from '../../preflight/rules/cluster/essentialPods.js';

const BY_THE_LEASE = { never: 'Each step takes the lease, which refuses it.' };

/** Whether the cluster can do without a node. */
export const CLUSTER_RULES = {
  'drained host': {
    concerns: 'every run',
    commands: ['up', ...ONE_BY_ONE],
    hidesOthers: true,
    beforeRun: withApi((_, { lease }) => drainedHostFindings(lease)),
    beforeNode: BY_THE_LEASE,
  },
  'lease and etcd before a host drain': {
    concerns: 'every run',
    commands: ['host drain'],
    hidesOthers: true,
    beforeRun: withApi(({ host = '', changes }, { lease }, { snapshot: { at, etcd }, gone }) => {
      const names = changes.map(({ name }) => name);
      return [
        ...hostLeaseFindings(lease, at, gone),
        ...('value' in etcd ? majorityFindings(etcd.value, host, names) : []),
      ];
    }),
    beforeNode: { never: 'A direct update drains no host.' },
  },
  'unreachable systems': {
    concerns: 'every run',
    passedBy: ['up', 'rollback'],
    beforeRun: withCluster((_, { snapshot, facts }) => unreachableFindings(snapshot, facts.causes)),
    beforeNode: { never: 'A step fails if a system does not answer.' },
  },
  // The other commands name the holder of the lease when they take it.
  'held lease': {
    concerns: 'every run',
    commands: ['roll'],
    beforeRun: withApi((_, { lease }, { snapshot, gone }) => leaseFindings(lease, snapshot.at, gone)),
    beforeNode: BY_THE_LEASE,
  },
  'cordons, etcd, replicas and health': {
    concerns: 'every run',
    passedBy: ['up', 'unfinished run'],
    beforeRun: withCluster((_, cluster, { unfinished }) => plannedConditions(cluster, unfinished)),
    advise: (findings, { cluster }) => (cluster ? withWayToSatellite(findings, cluster) : findings),
    beforeNode: checkCluster,
  },
  'fewer control planes, or no etcd snapshot': {
    concerns: waitsForCluster,
    commands: ['up', ...ONE_BY_ONE],
    beforeRun: withCluster(({ changes }, { facts: { etcd } }) =>
      etcd ? toleranceFindings(etcd, changes) : noSnapshotFindings(changes),
    ),
    beforeNode: ONLY_WARNS,
  },
  'pod network and control plane': {
    concerns: 'every run',
    passedBy: ['up', 'unfinished run'],
    beforeRun: withApi((request, state, { snapshot, facts }) =>
      essentialPodFindings(request, state, { now: snapshot.at, causes: facts.causes }),
    ),
    beforeNode: { never: 'The first step waits for them.' },
  },
  'services of earlier nodes': {
    concerns: waitsForCluster,
    passedBy: ['rollback', 'unfinished run'],
    beforeRun: withApi((request, state, { snapshot }) => earlierNodeFindings(state, request, snapshot.at)),
    beforeNode: { never: 'The first step waits for them.' },
  },
  'warnings of the storage systems': {
    concerns: waitsForCluster,
    beforeRun: withCluster((_, { snapshot }) => storageWarnings(snapshot)),
    beforeNode: ONLY_WARNS,
  },
  "the owner's checks": {
    concerns: waitsForCluster,
    passedBy: ['unfinished run'],
    beforeRun: withCluster(({ changes }, { snapshot }) => ownCheckFindings(snapshot, changes)),
    beforeNode: { never: 'The first step waits until they pass.' },
  },
  'room for evacuated replicas': {
    concerns: leavesService,
    commands: ONE_BY_ONE,
    passedBy: ['unfinished run'],
    beforeRun: withApi(({ changes }, { lease }, { snapshot, rollout }) => {
      // The flags and the new replicas of such a node are our own.
      const evacuating = lease?.inProgress.flatMap(({ node, evacuated }) => (evacuated ? node : [])) ?? [];
      const waiting = changes.filter(({ name }) => !evacuating.includes(name));
      return evacuationFindings(waiting, snapshot, rollout);
    }),
    beforeNode: 'in a direct update',
  },
  'next boot': {
    concerns: 'every run',
    beforeRun: withCluster((request, { snapshot }) => nextBoots(request, snapshot)),
    beforeNode: ifInService(checkNextBoot),
  },
} satisfies Rules;
