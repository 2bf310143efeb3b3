import { NODE_RULES } from '@prox-ops/operations/lifecycle/nodeRules';
import {
  getsNewVm,
  isDrained,
  leavesService,
  replacesVm,
  waitsForCluster,
  effectsOf,
  deletesVm,
} from '@prox-ops/operations/runtime/contract/nodeChange';
import { admissionFindings } from '@prox-ops/operations/preflight/rules/pods/admission';
import { dataDiskFindings } from '@prox-ops/operations/preflight/rules/storage/dataDisks';
import type { NodeChange } from '@prox-ops/operations/preflight/request';
import type { PreflightRule } from '@prox-ops/operations/preflight/rule';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { Stack } from '@pulumi/pulumi/automation';
import { connectKubernetes, proxmoxToken } from '../../engine/access/access';
import { interruptedCreationFindings } from '../../engine/vms/interruptedCreations';
import { vmContentFindings } from './vmContents';
import {
  addressFindings,
  backupJobFindings,
  deletedVmFindings,
  templateDisks,
  uncheckedHosts,
  vmAccessFindings,
  withoutTakenIds,
} from './vmNeeds';
import { apiRestart } from './apiRestart';
import { bootMediumFindings } from './bootMedium';
import { alteredTextFindings } from './alteredTexts';
import { deletionFindings } from '../deletions';
import { endpointFindings } from './endpoint';
import { etcdPathFindings } from './etcdPath';
import { failedReleaseFindings } from './failedReleases';
import { failureFindings } from './failures';
import { hostFindingsOfDrain, hostFindingsOfRun } from './hosts';
import { kubeletRestarts } from './kubeletRestarts';
import { leftDiskFindings } from './leftDisks';
import { planPorts } from '../ports';
import { nfsClientFindings } from './nfsClient';
import { previousDiskFindings, previousReleaseFindings } from './previousRelease';
import { missingPrivileges, neededPrivileges } from '../privileges';
import { removedVolumes } from './removedVolumes';
import type { RuleInput } from './ruleInput';
import { storedOnly } from './storedOnly';
import { strandedDiskFindings } from './strandedDisks';
import { tokenFindings } from './token';
import { unacceptedFindings } from './unaccepted';
import { unknownReleases } from './unknownReleases';
import { updatedVmFindings } from './updatedVms';
import { kubeSpanFindings } from './kubeSpan';
import { proxmoxOf } from '../../engine/access/clients';
import { newerReleaseFinding } from '../../engine/repairs/staleState';
import type { StackView } from '../../engine/view';

/* The rules of the preflight that send requests, or need the state. The others are in operations/src/preflight/rules/rules.ts. */

interface DriverRule extends PreflightRule<(input: RuleInput) => Finding[] | Promise<Finding[]>> {
  /** These commands also ask it before their preview, when they know only the stack file and the state. */
  beforePreview?: { commands: BuildCommand[]; find: (view: StackView<Stack>) => Promise<Finding[]> };
  /** It finds what the deletion of a VM loses, so the planner asks it, too, before it chooses a new VM. */
  findsLosses?: true;
}

export type BuildCommand = 'up' | 'rebuild';

/** They end with an update of the whole stack. */
const WHOLE_STACK: PreflightRule['commands'] = ['roll', 'up'];

const followsStackFile = ({ ignoresStackFile }: NodeChange): boolean => !ignoresStackFile;
const losesVm = (change: NodeChange): boolean => !change.metal && deletesVm(change);
const restartsMachine = (change: NodeChange): boolean => ['reboot', 'power cycle'].includes(effectsOf(change).boot);

export const RULES: DriverRule[] = [
  // The other commands name the holder of the lock when they take it.
  { concerns: 'every run', commands: ['roll'], passedBy: [], find: ({ locks }) => locks },
  { concerns: 'every run', passedBy: [], find: ({ plan }) => plan.refused },
  {
    concerns: 'every run',
    commands: WHOLE_STACK,
    passedBy: [],
    find: ({ interruptedVms }) => interruptedCreationFindings(interruptedVms),
  },
  {
    concerns: 'every run',
    passedBy: [],
    find: ({ plan, interruptedVms }) => deletionFindings(plan.deletions, interruptedVms),
  },
  { concerns: 'every run', passedBy: [], findsLosses: true, find: ({ compared }) => compared },
  {
    concerns: 'every run',
    commands: WHOLE_STACK,
    passedBy: [],
    find: ({ machines }) => machines?.facts.newerReleases?.map(newerReleaseFinding) ?? [],
  },

  {
    concerns: 'every run',
    commands: WHOLE_STACK,
    passedBy: [],
    find: async (input) => [
      ...(await failureFindings(input.stack, input, input.nodes)),
      ...kubeletRestarts(input.plan, input.live?.pods),
    ],
    beforePreview: {
      commands: ['up', 'rebuild'],
      find: async (view) => failureFindings(view.stack, await view.configAndState()),
    },
  },
  {
    concerns: 'every run',
    commands: [...WHOLE_STACK, 'rollback'],
    passedBy: ['rollback'],
    find: ({ stack, plan, config }) => unknownReleases(plan, config, planPorts(stack).factoryList),
  },
  {
    concerns: followsStackFile,
    commands: ['roll'],
    passedBy: [],
    find: ({ stack, nodes, config }) => {
      const outdated = nodes.flatMap(({ name, ran }) => (ran ? name : []));
      return failedReleaseFindings(stack, outdated, config);
    },
  },
  {
    concerns: followsStackFile,
    passedBy: [],
    find: ({ nodes, config, live, controlPlanes }) => [
      ...apiRestart(nodes, controlPlanes.length),
      ...storedOnly(nodes),
      ...removedVolumes(nodes, live?.storage.systems ?? []),
      ...previousReleaseFindings(config, nodes),
      ...previousDiskFindings(config, nodes),
    ],
  },
  {
    concerns: isDrained,
    passedBy: ['rollback'],
    find: ({ snapshot, config, nodes }) =>
      'etcd' in snapshot && 'value' in snapshot.etcd ? etcdPathFindings(snapshot.etcd.value, config, nodes) : [],
  },
  {
    concerns: isDrained,
    passedBy: ['rollback', 'unfinished node'],
    find: ({ config, nodes, live }) => (live ? nfsClientFindings(config, nodes, live) : []),
  },
  {
    concerns: isDrained,
    commands: ['roll'],
    passedBy: ['unfinished node'],
    find: ({ nodes, plan }) => alteredTextFindings(nodes, plan),
  },
  { concerns: waitsForCluster, passedBy: [], find: ({ request, config }) => endpointFindings(request.changes, config) },
  {
    concerns: waitsForCluster,
    passedBy: ['unfinished run'],
    find: async ({ stack, config, live, request }) =>
      live ? admissionFindings(await connectKubernetes(stack, config), live, request) : [],
  },

  { concerns: 'every run', passedBy: [], find: uncheckedHosts },
  {
    concerns: 'every run',
    commands: [...WHOLE_STACK, 'rollback'],
    passedBy: ['rollback'],
    find: ({ token, config }) => (token ? missingPrivileges(token, neededPrivileges(config)) : []),
    beforePreview: {
      commands: ['up'],
      find: async (view) => tokenFindings(await proxmoxToken(view.stack), await view.config()),
    },
  },
  {
    concerns: (change) => losesVm(change) || change.action === 'finish',
    passedBy: ['unfinished node'],
    find: vmAccessFindings,
  },
  { concerns: losesVm, passedBy: [], find: deletedVmFindings },
  { concerns: losesVm, passedBy: [], find: backupJobFindings },
  { concerns: losesVm, passedBy: ['unfinished node'], findsLosses: true, find: vmContentFindings },
  { concerns: (change) => losesVm(change) && replacesVm(change), passedBy: ['rollback'], find: unacceptedFindings },
  {
    concerns: losesVm,
    passedBy: [],
    findsLosses: true,
    find: async ({ stack, config, token, request, site }) => {
      if (!token) return [];
      const { writer } = await proxmoxOf(stack, config);
      return dataDiskFindings(writer, config.cluster.name, withoutTakenIds(request.changes, site));
    },
  },
  {
    concerns: (change) => leavesService(change) && followsStackFile(change),
    passedBy: [],
    find: async ({ stack, config, state, site, nodes }) =>
      site
        ? [
            ...(await strandedDiskFindings((await proxmoxOf(stack, config)).writer, site, nodes, { config, state })),
            ...leftDiskFindings(nodes, { config, state }, site.storages),
          ]
        : [],
  },
  { concerns: replacesVm, passedBy: [], find: ({ config, nodes }) => kubeSpanFindings(config, nodes) },
  { concerns: restartsMachine, passedBy: [], find: bootMediumFindings },
  {
    concerns: 'every run',
    commands: [...WHOLE_STACK, 'reboot', 'rollback'],
    passedBy: [],
    findsLosses: true,
    find: hostFindingsOfRun,
  },
  { concerns: 'every run', commands: ['host drain'], passedBy: [], find: hostFindingsOfDrain },
  { concerns: getsNewVm, passedBy: [], find: templateDisks },
  { concerns: 'every run', commands: [...WHOLE_STACK, 'rollback'], passedBy: [], find: addressFindings },
  {
    concerns: 'every run',
    commands: WHOLE_STACK,
    passedBy: [],
    find: ({ plan: { changes, remaining }, nodes, site }) => {
      const applied = changes.filter(({ node }) =>
        nodes.some(({ name, action }) => name === node && action === 'apply'),
      );
      return site ? updatedVmFindings([...applied, ...remaining], site) : [];
    },
  },
  ...NODE_RULES.flatMap(({ beforeRun }) => beforeRun ?? []).map((rule): DriverRule => ({
    ...rule,
    find: async ({ stack, config, site, request }) => (site ? rule.find(request, await proxmoxOf(stack, config)) : []),
  })),
];
