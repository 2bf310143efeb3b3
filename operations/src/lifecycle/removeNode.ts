import type { Step } from '../step/step.js';
import { nodePath, readNode } from '../node/cordon.js';
import { waitUntilHealthyWithout, removeDeadMember } from '../etcd/etcd.js';
import { memberOf, readEtcd } from '../cluster/etcdView.js';
import { refuseOtherMachine, plannedVm } from '../vm/plannedVm.js';
import { STORAGE_STEPS } from '../systems/steps.js';
import { restoreSettings } from '../storageSteps/storageSettings.js';
import { leaveHaRules, reportBackupJobs } from '../vm/memberships.js';
import { fenced, acquireLease } from '../lease/rolloutLease.js';
import { releaseWithRecord } from '../node/servedRecords.js';
import { resetCommand } from '../node/metal.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutVm } from '../runtime/findings/subject.js';

const refusal = refusalsAbout('node');

/** Removes a node whose VM is gone from etcd, the storage systems and Kubernetes, then releases the lease. */
export async function forgetNode(step: Step): Promise<void> {
  await acquireLease(step);
  if (await plannedVm(step))
    throw refusal('machine-still-runs', {
      ...aboutVm(step.node.vmId),
      message: `VM ${step.node.vmId} still exists, and must be deleted before its node is removed.`,
    });
  if (step.node.role === 'controlplane') await forgetMember(step);
  await (step.node.metal ? forgetRunningMachine(step) : forgetVm(step));
  await restoreSettings(step);
  await releaseWithRecord(step, 'removed');
  step.report('the node was removed from the cluster, and the lease released');
}

async function forgetVm(step: Step): Promise<void> {
  for (const system of STORAGE_STEPS) await system.forgetNode?.(step);
  await forgetKubernetesNode(step);
  await leaveHaRules(step);
  await reportBackupJobs(step);
}

/** The satellite of a machine that still runs is a pod, which stops only when its Kubernetes node is deleted. */
async function forgetRunningMachine(step: Step): Promise<void> {
  for (const system of STORAGE_STEPS) await system.beforeForgettingMachine?.(step);
  await forgetKubernetesNode(step);
  step.report(
    `the machine and its disks are unchanged, so it would join the cluster again when it boots. ` +
      `Switch it off, or erase its system disk: ${resetCommand(step.node)}`,
    'left to do',
  );
  for (const system of STORAGE_STEPS) await system.forgetNode?.(step);
}

async function forgetMember(step: Step): Promise<void> {
  const view = await readEtcd(step.session.talos, step.inputs.access.controlPlanes);
  const member = memberOf(view, step.node);
  if (!member) return;
  await removeDeadMember(step, view, member);
  await waitUntilHealthyWithout(step, member);
}

export async function forgetKubernetesNode(step: Step): Promise<void> {
  const node = await readNode(step);
  if (!node) return;
  refuseOtherMachine(step, node, false);
  await fenced(step, () => step.session.kubernetes.delete(nodePath(step.node.name)));
  step.report('Kubernetes node removed');
}
