import { type NodeChange, followsStackFile, wantedVmOf } from '../../preflight/request.js';
import { creatableFindings } from '../../preflight/rules/proxmox/creatable.js';
import { haManagerFindings } from '../../preflight/rules/proxmox/haManager.js';
import {
  memoryFindings,
  takenIdFindings,
  templateFindings,
  vmFindings,
} from '../../preflight/rules/proxmox/proxmox.js';
import { withoutInterruptedVms, withWayToStay } from '../../preflight/rules/proxmox/knownVms.js';
import { refuseLostContents } from '../../preflight/rules/proxmox/vmContents.js';
import { cephBeforeHostDrain, refuseWeakCeph } from '../../preflight/rules/storage/hostCeph.js';
import {
  deletesVm,
  effectsOf,
  getsNewVm,
  isDrained,
  leavesService,
  replacesVm,
  bootsAgain,
} from '../../runtime/contract/nodeChange.js';
import { refuseBlockers } from '../../runtime/findings/refusal.js';
import { checkDataDisk } from '../../storageSteps/dataDisks.js';
import { refuseProtectedVm } from '../../vm/plannedVm.js';
import {
  refuseLostFirewall,
  refuseMissingPrivileges,
  refuseStuckMemberships,
  refuseTooMuchMemory,
} from '../nextMachine.js';
import { refuseImpossibleVm, refuseUnstartableVm } from '../possibleVm.js';
import { askingProxmox, ifItHasVm, inDirectUpdate, ONLY_WARNS, type Rules, WHOLE_STACK, withSite } from '../rule.js';

const losesVm = (change: NodeChange): boolean => !change.metal && deletesVm(change);
const getsVm = (change: NodeChange): boolean => !change.metal && getsNewVm(change);
const stopsAndStartsVm = (change: NodeChange): boolean => !change.metal && effectsOf(change).boot === 'power cycle';

const checkNextVm = ifItHasVm((step) => deletesVm(step.ctx.change) && refuseImpossibleVm(step));

/** Whether Proxmox can delete the present VM without a loss, and can create and start the next one. */
export const PROXMOX_RULES = {
  'unchecked hosts': { concerns: 'every run', beforeRun: 'by the driver', beforeNode: ONLY_WARNS },
  'privileges of the token': {
    concerns: 'every run',
    commands: [...WHOLE_STACK, 'rollback'],
    passedBy: ['rollback'],
    beforeRun: 'by the driver',
    beforeNode: inDirectUpdate(refuseMissingPrivileges),
  },
  'HA, replication and access of the VM': {
    concerns: (change) => losesVm(change) || change.action === 'finish',
    passedBy: ['unfinished node'],
    beforeRun: 'by the driver',
    beforeNode: inDirectUpdate(ifItHasVm(refuseStuckMemberships)),
  },
  // Before the run, the comparison with the machines finds it.
  'protected VM': { concerns: losesVm, beforeNode: ifItHasVm(refuseProtectedVm) },
  'backup jobs': { concerns: losesVm, beforeRun: 'by the driver', beforeNode: ONLY_WARNS },
  'data disk': {
    concerns: losesVm,
    findsLosses: true,
    beforeRun: 'by the driver',
    beforeNode: ifItHasVm(checkDataDisk),
  },
  'snapshots of the VM': {
    concerns: losesVm,
    passedBy: ['unfinished node'],
    findsLosses: true,
    beforeRun: 'by the driver',
    beforeNode: ifItHasVm(refuseLostContents),
  },
  'data disk that no VM gets': {
    concerns: (change) => leavesService(change) && followsStackFile(change),
    beforeRun: 'by the driver',
    beforeNode: { never: 'It blocks only if a VM is gone, and a direct update refuses to begin then.' },
  },
  'ISO before the system disk': {
    concerns: (change) => bootsAgain(change),
    beforeRun: 'by the driver',
    beforeNode: ONLY_WARNS,
  },
  'new templates': {
    concerns: 'every run',
    beforeRun: withSite(({ prepare }, site, facts) => withoutInterruptedVms(templateFindings(site, prepare), facts)),
    beforeNode: { never: 'Pulumi creates them before it deletes a VM, and a hook refuses an id that is taken.' },
  },
  'host, template, storage and devices': {
    concerns: (change) => isDrained(change) && !change.metal,
    passedBy: ['unfinished node'],
    beforeRun: withSite((request, site, facts) =>
      withoutInterruptedVms(vmFindings(site, request, facts.unfinished), facts),
    ),
    advise: withWayToStay,
    beforeNode: checkNextVm,
  },
  'memory of the host': {
    concerns: (change) => isDrained(change) && !change.metal && change.action !== 'remove',
    passedBy: ['unfinished node'],
    beforeRun: withSite(({ changes }, site) =>
      changes.flatMap((change) => memoryFindings(site, change, wantedVmOf(change)?.hardware.memory ?? 0)),
    ),
    beforeNode: inDirectUpdate(refuseTooMuchMemory),
  },
  'taken VM id': {
    concerns: getsVm,
    beforeRun: withSite(({ changes }, site, facts) => withoutInterruptedVms(takenIdFindings(site, changes), facts)),
    beforeNode: checkNextVm,
  },
  // A VM that is deleted despite these never returns.
  'id and CPU type of a replacement': {
    concerns: (change) => getsVm(change) && replacesVm(change),
    beforeRun: withSite(({ changes }, site) => creatableFindings(site, changes)),
    beforeNode: checkNextVm,
  },
  'id and CPU type of a new VM': {
    concerns: (change) => getsVm(change) && !replacesVm(change),
    passedBy: ['unfinished node'],
    beforeRun: withSite(({ changes }, site) => creatableFindings(site, changes)),
    beforeNode: { never: 'No VM is deleted for it.' },
  },
  'disk of the template': { concerns: getsNewVm, beforeRun: 'by the driver', beforeNode: checkNextVm },
  'storage of an updated VM': {
    concerns: 'every run',
    commands: WHOLE_STACK,
    beforeRun: 'by the driver',
    beforeNode: { never: 'The update of that VM fails, and the VM keeps running.' },
  },
  'Ceph before a deletion': { concerns: losesVm, beforeRun: 'by the driver', beforeNode: ifItHasVm(refuseWeakCeph) },
  'IP sets of SDN in the firewall': {
    concerns: losesVm,
    beforeRun: 'by the driver',
    beforeNode: inDirectUpdate(ifItHasVm(refuseLostFirewall)),
  },
  'Ceph without the host': {
    concerns: 'every run',
    commands: ['host drain'],
    beforeRun: askingProxmox(({ host = '', settings }, proxmox) => cephBeforeHostDrain(proxmox, host, settings)),
    beforeNode: 'again',
  },
  // Before the run, the diagnosis finds it.
  'volumes for the next start': { concerns: stopsAndStartsVm, beforeNode: ifItHasVm(refuseUnstartableVm) },
  // The HA manager may die hours into a rollout, and the drained node would then wait for it.
  'HA manager': {
    concerns: (change) => losesVm(change) || stopsAndStartsVm(change),
    passedBy: ['unfinished node'],
    beforeRun: askingProxmox(({ changes }, proxmox) => haManagerFindings(proxmox, changes)),
    beforeNode: ifItHasVm(async ({ session, node }) =>
      refuseBlockers(await haManagerFindings(session.proxmox, [node])),
    ),
  },
} satisfies Rules;
