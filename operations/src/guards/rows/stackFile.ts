import { followsStackFile } from '../../preflight/request.js';
import { refuseLostDevices } from '../../preflight/rules/proxmox/lostSettings.js';
import { isDrained, replacesVm, waitsForCluster } from '../../runtime/contract/nodeChange.js';
import {
  refuseFailingConfiguration,
  refuseLostEndpoint,
  refuseRemovedVolumes,
  refuseRenamedNics,
  refuseUnacceptedConfiguration,
  refuseUsedAddress,
} from '../nextMachine.js';
import { refuseLostSettings } from '../directUpdate.js';
import { ifInService, ifItHasVm, inDirectUpdate, ONLY_WARNS, type Rules, WHOLE_STACK } from '../rule.js';

/** What the state, Pulumi's preview and the stack file show. */
export const STACK_FILE_RULES = {
  // The other commands name the holder of the lock when they take it.
  'stack lock': {
    concerns: 'every run',
    commands: ['roll'],
    beforeRun: 'by the driver',
    beforeNode: { never: 'Pulumi takes that lock itself.' },
  },
  'changes that no method makes': {
    concerns: 'every run',
    beforeRun: 'by the driver',
    beforeNode: { never: 'The diffs and hooks of the resources refuse those that do harm.' },
  },
  'interrupted creation of a VM': {
    concerns: 'every run',
    commands: WHOLE_STACK,
    beforeRun: 'by the driver',
    beforeNode: { never: 'A hook refuses to create a VM whose id is taken.' },
  },
  'deletion of what is not ours': {
    concerns: 'every run',
    beforeRun: 'by the driver',
    beforeNode: { never: 'The deletion check asks right before each deletion.' },
  },
  'lost settings': {
    concerns: 'every run',
    findsLosses: true,
    beforeRun: 'by the driver',
    beforeNode: ifInService(
      ifItHasVm(async (step, { view }) => {
        await refuseLostDevices(step, await view.nodes());
        await refuseLostSettings(step, view);
      }),
    ),
  },
  // Before the run, the comparison of 'lost settings' finds it.
  'renamed NIC': { concerns: replacesVm, beforeNode: inDirectUpdate(refuseRenamedNics) },
  'outdated state': {
    concerns: 'every run',
    commands: WHOLE_STACK,
    beforeRun: 'by the driver',
    beforeNode: { never: "The rule 'lost settings' refuses to undo a release that the state does not know." },
  },
  'failing configuration': {
    concerns: 'every run',
    commands: WHOLE_STACK,
    beforeRun: 'by the driver',
    beforeNode: inDirectUpdate(refuseFailingConfiguration),
  },
  'kubelet restarts': {
    concerns: 'every run',
    commands: WHOLE_STACK,
    beforeRun: 'by the driver',
    beforeNode: ONLY_WARNS,
  },
  'unknown release': {
    concerns: 'every run',
    commands: [...WHOLE_STACK, 'rollback'],
    passedBy: ['rollback'],
    beforeRun: 'by the driver',
    beforeNode: { never: 'The download of its image fails before a VM is deleted.' },
  },
  'release that has failed before': {
    concerns: followsStackFile,
    commands: ['roll'],
    beforeRun: 'by the driver',
    beforeNode: ONLY_WARNS,
  },
  'restart of the only API server': { concerns: followsStackFile, beforeRun: 'by the driver', beforeNode: ONLY_WARNS },
  'settings that Talos only stores': { concerns: followsStackFile, beforeRun: 'by the driver', beforeNode: ONLY_WARNS },
  'removed volume in use': {
    concerns: followsStackFile,
    beforeRun: 'by the driver',
    beforeNode: inDirectUpdate(refuseRemovedVolumes),
  },
  'release for a rollback': { concerns: followsStackFile, beforeRun: 'by the driver', beforeNode: ONLY_WARNS },
  'NFS client': {
    concerns: isDrained,
    passedBy: ['rollback', 'unfinished node'],
    beforeRun: 'by the driver',
    beforeNode: { never: 'The node joins and keeps its data. Only pods wait, and a patch loads the module.' },
  },
  'altered white space': {
    concerns: isDrained,
    commands: ['roll'],
    passedBy: ['unfinished node'],
    beforeRun: 'by the driver',
    beforeNode: { never: 'It prevents a needless restart for a setting, which a direct update refuses anyway.' },
  },
  'endpoint of the Kubernetes API': {
    concerns: waitsForCluster,
    beforeRun: 'by the driver',
    beforeNode: inDirectUpdate(refuseLostEndpoint),
  },
  'configuration that Talos refuses': {
    concerns: (change) => replacesVm(change) && !change.metal,
    passedBy: ['rollback'],
    beforeRun: 'by the driver',
    beforeNode: inDirectUpdate(refuseUnacceptedConfiguration),
  },
  'old entry in KubeSpan': { concerns: replacesVm, beforeRun: 'by the driver', beforeNode: ONLY_WARNS },
  'address in use': {
    concerns: 'every run',
    commands: [...WHOLE_STACK, 'rollback'],
    beforeRun: 'by the driver',
    beforeNode: inDirectUpdate(refuseUsedAddress),
  },
} satisfies Rules;
