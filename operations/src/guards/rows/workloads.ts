import { refuseUnbootable } from '../../drain/bootServices.js';
import { hostVolumeFindings, rookFindings } from '../../preflight/rules/cluster/host.js';
import { manualMetadataFindings } from '../../preflight/rules/cluster/manualMetadata.js';
import { admissionFindings } from '../../preflight/rules/pods/admission.js';
import { controllerFindings, podFindings } from '../../preflight/rules/pods/pods.js';
import { returnFindings } from '../../preflight/rules/pods/returnWaits.js';
import {
  bootServerFindings,
  downtimeWarnings,
  hostEvictionFindings,
  waitFindings,
} from '../../preflight/rules/pods/workloads.js';
import { nodeStorageFindings, separationFindings } from '../../preflight/rules/storage/nodeStorage.js';
import { deletesVm, leavesService, waitsForCluster } from '../../runtime/contract/nodeChange.js';
import { refuseLastCopies } from '../../storageSteps/storageGuard.js';
import { refuseCopiesOnOneHost, refuseLostEmptyDirs } from '../checkCluster.js';
import {
  askingKubernetes,
  ifInService,
  ONE_BY_ONE,
  ONLY_WARNS,
  type Rule,
  type Rules,
  WHOLE_STACK,
  withApi,
  withCluster,
} from '../rule.js';

const ABOUT_A_DRAIN: Pick<Rule, 'concerns' | 'passedBy'> = {
  concerns: leavesService,
  passedBy: ['unfinished node', 'ended drain'],
};

const NO_HOST_DRAIN = { never: 'A direct update drains no host.' };

/** What a drain, and the time without the node, do to pods and volumes. */
export const WORKLOAD_RULES = {
  // The drain itself stops at a budget and at a pod without a controller, and then uncordons the node.
  'evictions, budgets and emptyDirs': {
    ...ABOUT_A_DRAIN,
    beforeRun: withApi((_, state, { drains, rollout, snapshot }) =>
      drains.flatMap((drain) => podFindings(drain, state, rollout, snapshot.at)),
    ),
    beforeNode: ifInService(refuseLostEmptyDirs),
  },
  'LINSTOR controller': {
    ...ABOUT_A_DRAIN,
    beforeRun: withCluster((request, { drains }) => drains.flatMap((drain) => controllerFindings(drain, request))),
    beforeNode: 'in a direct update',
  },
  'drain that never ends': {
    ...ABOUT_A_DRAIN,
    beforeRun: withApi((_, state, cluster) => waitFindings(state, cluster)),
    beforeNode: { never: 'The drain stops at its timeout, and uncordons the node.' },
  },
  'workloads that cannot return': {
    ...ABOUT_A_DRAIN,
    beforeRun: withApi((_, state, { drains, rollout, snapshot }) =>
      drains.flatMap((drain) => returnFindings(drain, state, rollout, snapshot.at)),
    ),
    beforeNode: 'in a direct update',
  },
  'servers that a boot needs': {
    ...ABOUT_A_DRAIN,
    beforeRun: withApi((_, state, cluster) => bootServerFindings(state, cluster)),
    beforeNode: ifInService(refuseUnbootable),
  },
  'evictions from a whole host': {
    ...ABOUT_A_DRAIN,
    commands: ['host drain'],
    beforeRun: withApi((_, state, cluster) => hostEvictionFindings(state, cluster)),
    beforeNode: NO_HOST_DRAIN,
  },
  downtime: {
    concerns: leavesService,
    beforeRun: withApi((_, state, cluster) => downtimeWarnings(state, cluster)),
    beforeNode: ONLY_WARNS,
  },
  'admission webhooks': {
    concerns: waitsForCluster,
    passedBy: ['unfinished run'],
    beforeRun: askingKubernetes((request, kubernetes, state) => admissionFindings(kubernetes, state, request)),
    beforeNode: 'in a direct update',
  },
  'manual labels and taints': {
    concerns: leavesService,
    beforeRun: withApi(({ changes }, state) => manualMetadataFindings(changes, state)),
    beforeNode: ONLY_WARNS,
  },
  // The first step also waits until the volumes are available without the node.
  'last copies': {
    ...ABOUT_A_DRAIN,
    commands: ONE_BY_ONE,
    countsCopies: true,
    beforeRun: withCluster((_, { drains, snapshot, rollout }) =>
      drains.flatMap((drain) => nodeStorageFindings(drain.change, drain, snapshot, rollout)),
    ),
    advise: (findings, { withWayToOtherHost }) => withWayToOtherHost?.(findings) ?? findings,
    beforeNode: async (step, { storage }) => deletesVm(step.ctx.change) && refuseLastCopies(step, await storage()),
  },
  'pods that leave their volume behind': {
    ...ABOUT_A_DRAIN,
    commands: ONE_BY_ONE,
    countsCopies: true,
    beforeRun: withCluster((_, { drains, snapshot, rollout }) =>
      drains.flatMap((drain) => separationFindings(drain.change, drain, snapshot, rollout)),
    ),
    beforeNode: 'in a direct update',
  },
  'all copies on one host': {
    concerns: 'every run',
    commands: [...WHOLE_STACK, 'reboot', 'rollback'],
    findsLosses: true,
    beforeRun: 'by the driver',
    beforeNode: ifInService(refuseCopiesOnOneHost),
  },
  'volumes of a drained host': {
    concerns: leavesService,
    commands: ['host drain'],
    beforeRun: withApi(({ host = '', settings }, state, { drains }) => [
      ...drains.flatMap((drain) => hostVolumeFindings(drain, state, settings)),
      ...rookFindings(host, drains, state),
    ]),
    beforeNode: NO_HOST_DRAIN,
  },
  'copies that share a drained host': {
    concerns: 'every run',
    commands: ['host drain'],
    beforeRun: 'by the driver',
    beforeNode: NO_HOST_DRAIN,
  },
} satisfies Rules;
