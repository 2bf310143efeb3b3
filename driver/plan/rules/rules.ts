import type { DriverRuleName } from '@prox-ops/operations/guards/rules';
import { missingPrivileges } from '@prox-ops/operations/preflight/rules/proxmox/privileges';
import { dataDiskFindings } from '@prox-ops/operations/preflight/rules/storage/dataDisks';
import type { Finding } from '@prox-ops/operations/runtime/findings/finding';
import type { Stack } from '@pulumi/pulumi/automation';
import { neededPrivileges } from '../../../config/machines/privileges';
import { proxmoxToken } from '../../engine/access/access';
import { proxmoxOf } from '../../engine/access/clients';
import { newerReleaseFinding } from '../../engine/repairs/staleState';
import type { StackView } from '../../engine/view';
import { interruptedCreationFindings } from '../../engine/vms/interruptedCreations';
import { deletionFindings } from '../deletions';
import { planPorts } from '../ports';
import { alteredTextFindings } from './alteredTexts';
import { apiRestart } from './apiRestart';
import { bootMediumFindings } from './bootMedium';
import { endpointFindings } from './endpoint';
import { etcdPathFindings } from './etcdPath';
import { failedReleaseFindings } from './failedReleases';
import { failureFindings } from './failures';
import { hostFindingsOfDrain, hostFindingsOfRun } from './hosts';
import { kubeletRestarts } from './kubeletRestarts';
import { kubeSpanFindings } from './kubeSpan';
import { leftDiskFindings } from './leftDisks';
import { nfsClientFindings } from './nfsClient';
import { previousDiskFindings, previousReleaseFindings } from './previousRelease';
import { removedVolumes } from './removedVolumes';
import type { RuleInput } from './ruleInput';
import { storedOnly } from './storedOnly';
import { strandedDiskFindings } from './strandedDisks';
import { tokenFindings } from './token';
import { unacceptedFindings } from './unaccepted';
import { unknownReleases } from './unknownReleases';
import { updatedVmFindings } from './updatedVms';
import { vmContentFindings } from './vmContents';
import {
  addressFindings,
  backupJobFindings,
  cephFindings,
  firewallFindings,
  templateDisks,
  uncheckedHosts,
  vmAccessFindings,
  withoutTakenIds,
} from './vmNeeds';

/** The questions that need the stack file or the state. Their rows, in operations/src/guards/rows/, say when each is asked. */
export const DRIVER_QUESTIONS: Record<DriverRuleName, (input: RuleInput) => Finding[] | Promise<Finding[]>> = {
  'stack lock': ({ locks }) => locks,
  'changes that no method makes': ({ plan }) => plan.refused,
  'interrupted creation of a VM': ({ interruptedVms }) => interruptedCreationFindings(interruptedVms),
  'deletion of what is not ours': ({ plan, interruptedVms }) => deletionFindings(plan.deletions, interruptedVms),
  'lost settings': ({ compared }) => compared,
  'outdated state': ({ machines }) => machines?.facts.newerReleases?.map(newerReleaseFinding) ?? [],
  'failing configuration': (input) => failureFindings(input.stack, input, input.nodes),
  'kubelet restarts': ({ plan, live }) => kubeletRestarts(plan, live?.pods),
  'unknown release': ({ stack, plan, config }) => unknownReleases(plan, config, planPorts(stack).factoryList),
  'release that has failed before': ({ stack, nodes, config }) => {
    const outdated = nodes.flatMap(({ name, ran }) => (ran ? name : []));
    return failedReleaseFindings(stack, outdated, config);
  },
  'restart of the only API server': ({ nodes, controlPlanes }) => apiRestart(nodes, controlPlanes.length),
  'settings that Talos only stores': ({ nodes }) => storedOnly(nodes),
  'removed volume in use': ({ nodes, live }) => removedVolumes(nodes, live?.storage.systems ?? []),
  'release for a rollback': ({ nodes, config }) => [
    ...previousReleaseFindings(config, nodes),
    ...previousDiskFindings(config, nodes),
  ],
  'NFS client': ({ config, nodes, live }) => (live ? nfsClientFindings(config, nodes, live) : []),
  'altered white space': ({ nodes, plan }) => alteredTextFindings(nodes, plan),
  'endpoint of the Kubernetes API': ({ request, config }) => endpointFindings(request.changes, config),
  'configuration that Talos refuses': unacceptedFindings,
  'old entry in KubeSpan': ({ config, nodes }) => kubeSpanFindings(config, nodes),
  'address in use': addressFindings,
  'unchecked hosts': uncheckedHosts,
  'privileges of the token': ({ token, config }) => (token ? missingPrivileges(token, neededPrivileges(config)) : []),
  'HA, replication and access of the VM': vmAccessFindings,
  'backup jobs': backupJobFindings,
  'data disk': async ({ stack, config, token, request, site }) => {
    if (!token) return [];
    const { writer } = await proxmoxOf(stack, config);
    return dataDiskFindings(writer, config.cluster.name, withoutTakenIds(request.changes, site));
  },
  'snapshots of the VM': vmContentFindings,
  'data disk that no VM gets': async ({ stack, config, state, site, nodes }) => {
    if (!site) return [];
    const { writer } = await proxmoxOf(stack, config);
    return [
      ...(await strandedDiskFindings(writer, site, nodes, { config, state })),
      ...leftDiskFindings(nodes, { config, state }, site.storages),
    ];
  },
  'ISO before the system disk': bootMediumFindings,
  'disk of the template': templateDisks,
  'storage of an updated VM': ({ plan: { changes, remaining }, nodes, site }) => {
    const applied = changes.filter(({ node }) => nodes.some(({ name, action }) => name === node && action === 'apply'));
    return site ? updatedVmFindings([...applied, ...remaining], site) : [];
  },
  'Ceph before a deletion': cephFindings,
  'IP sets of SDN in the firewall': firewallFindings,
  'version of etcd': ({ snapshot, config, nodes }) =>
    'etcd' in snapshot && 'value' in snapshot.etcd ? etcdPathFindings(snapshot.etcd.value, config, nodes) : [],
  'all copies on one host': hostFindingsOfRun,
  'copies that share a drained host': hostFindingsOfDrain,
};

export type BuildCommand = 'up' | 'rebuild';

type EarlyQuestion = (view: StackView<Stack>) => Promise<Finding[]>;

const failures: EarlyQuestion = async (view) => failureFindings(view.stack, await view.configAndState());
const privileges: EarlyQuestion = async (view) => tokenFindings(await proxmoxToken(view.stack), await view.config());

/** What these commands also ask before their preview, when they know only the stack file and the state. */
export const BEFORE_PREVIEW: Record<BuildCommand, EarlyQuestion[]> = {
  up: [failures, privileges],
  rebuild: [failures],
};
