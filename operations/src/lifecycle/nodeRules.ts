import type { HealthReport } from '../checks/runner.js';
import { holds } from '../clients/kubernetesObjects.js';
import type { Proxmox } from '../clients/proxmox/client.js';
import { refuseUnbootable } from '../drain/bootServices.js';
import type { HeldLease } from '../lease/rolloutLease.js';
import { refuseFailingBoot } from '../node/bootGuard.js';
import { refuseOtherMachineAtAddress } from '../node/ownMachine.js';
import { effectsOf, deletesVm } from '../runtime/contract/nodeChange.js';
import { haManagerFindings } from '../preflight/rules/proxmox/haManager.js';
import { cephBeforeHostDrain, refuseWeakCeph } from '../preflight/rules/storage/hostCeph.js';
import { refuseLostDevices } from '../preflight/rules/proxmox/lostSettings.js';
import { refuseLostContents } from '../preflight/rules/proxmox/vmContents.js';
import type { PreflightRequest } from '../preflight/request.js';
import type { PreflightRule } from '../preflight/rule.js';
import type { Finding } from '../runtime/findings/finding.js';
import { refuseBlockers } from '../runtime/findings/refusal.js';
import type { Step } from '../step/step.js';
import { checkDataDisk } from '../storageSteps/dataDisks.js';
import { stepKeepsDisk } from '../storageSteps/stepFate.js';
import { refuseOtherMachine, refuseProtectedVm } from '../vm/plannedVm.js';
import { checkCluster, refuseCopiesOnOneHost } from './checkCluster.js';
import { checkDirectReplacement } from './directUpdate.js';
import { refuseImpossibleVm, refuseUnstartableVm } from './possibleVm.js';
import type { ClusterView } from '../cluster/view.js';

/** What is known about a node that is about to be drained. */
export interface LeavingNode {
  ctx: Step['ctx'];
  lease: HeldLease;
  /** False for a physical machine, and for a VM that is gone. */
  hasVm: boolean;
  view: ClusterView;
  /** The checks run once, when the first rule needs them. */
  health: () => Promise<HealthReport>;
}

/** A rule that the first step of a node asks. A direct `pulumi up` runs that step, too, but has no preflight. */
interface NodeRule {
  /** The nodes before whose drain it is asked. */
  beforeNode: (node: LeavingNode) => boolean;
  /** @throws Refusal. */
  refuse: (step: Step, node: LeavingNode) => void | Promise<void>;
  /**
   * With this, the preflight asks it before the run, too, if Proxmox answers. What the preflight predicts from its snapshot or
   * from the state has a row in its tables instead, because a step has neither.
   */
  beforeRun?: PreflightRule<(request: PreflightRequest, proxmox: Proxmox) => Promise<Finding[]>>;
}

const losesVm = ({ hasVm, ctx }: LeavingNode): boolean => hasVm && deletesVm(ctx.change);
const restartsVm = ({ hasVm, ctx }: LeavingNode): boolean => hasVm && effectsOf(ctx.change).boot === 'power cycle';

/**
 * The first rule that refuses ends the step. Those about the VM come first: after the drain, its deletion could fail, or hit
 * another machine.
 */
export const NODE_RULES: NodeRule[] = [
  { beforeNode: ({ hasVm }) => hasVm, refuse: refuseOtherMachineAtAddress },
  { beforeNode: losesVm, refuse: refuseProtectedVm },
  { beforeNode: losesVm, refuse: checkDataDisk },
  { beforeNode: losesVm, refuse: refuseLostContents },
  {
    beforeNode: losesVm,
    refuse: async (step) => {
      await refuseImpossibleVm(step);
    },
  },
  {
    beforeNode: ({ hasVm }) => hasVm,
    refuse: refuseWeakCeph,
    beforeRun: {
      concerns: 'every run',
      commands: ['host drain'],
      passedBy: [],
      find: ({ host = '', settings }, proxmox) => cephBeforeHostDrain(proxmox, host, settings),
    },
  },
  { beforeNode: restartsVm, refuse: refuseUnstartableVm },
  // The HA manager may die hours into a rollout, and the drained node would then wait for it.
  {
    beforeNode: (node) => losesVm(node) || restartsVm(node),
    refuse: async ({ session, node }) => refuseBlockers(await haManagerFindings(session.proxmox, [node])),
    beforeRun: {
      concerns: (change) => !change.metal && (deletesVm(change) || effectsOf(change).boot === 'power cycle'),
      passedBy: ['unfinished node'],
      find: ({ changes }, proxmox) => haManagerFindings(proxmox, changes),
    },
  },
  // The last check before the deletion would refuse it only after the node has left etcd.
  {
    beforeNode: ({ ctx, lease }) => deletesVm(ctx.change) && lease.wasInService,
    refuse: async (step, { view, hasVm }) => refuseOtherMachine(step, await view.node(step.node.name), hasVm),
  },
  {
    beforeNode: ({ hasVm, lease }) => hasVm && lease.wasInService,
    refuse: async (step, { view }) => refuseLostDevices(step, await view.nodes()),
  },
  { beforeNode: (node) => losesVm(node) && node.lease.wasInService, refuse: checkDirectReplacement },
  {
    beforeNode: () => true,
    refuse: (step, { lease, view, health }) => checkCluster(step, lease, view, health),
  },
  { beforeNode: ({ ctx, lease }) => deletesVm(ctx.change) && lease.wasInService, refuse: refuseCopiesOnOneHost },
  // It finds nothing in a direct `pulumi up`, because only the driver passes on what a boot needs.
  { beforeNode: ({ lease }) => lease.wasInService, refuse: refuseUnbootable },
  { beforeNode: ({ lease }) => lease.wasInService, refuse: checkNextBoot },
];

/** A node that is not Ready may not answer, and must not keep its host from being drained. */
async function checkNextBoot(step: Step, { view }: LeavingNode): Promise<void> {
  const { node } = step;
  const { change } = step.ctx;
  const { vm, boot } = effectsOf(change);
  if (boot === 'none') return;
  const own = await view.node(node.name);
  if (!own || !holds(own, 'Ready')) return;
  const configuration = change.action === 'reboot' ? change.newSettings?.configuration : undefined;
  if (vm === 'kept') await refuseFailingBoot(step, 'all disks', configuration);
  else if (stepKeepsDisk(step)) await refuseFailingBoot(step, 'data disks');
}
