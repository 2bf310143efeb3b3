import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode } from '../runtime/findings/subject.js';
import type { Step } from '../step/step.js';
import type { Node } from '../clients/kubernetesObjects.js';
import { readNode } from '../node/cordon.js';
import { recordManualMetadata } from '../node/recreatedNode.js';
import { drainNode, readPodsOfNode } from '../drain/drain.js';
import { waitUntilDispensable } from '../storageSteps/keptStorage.js';
import { stepKeepsDisk } from '../storageSteps/stepFate.js';
import { checkKeys, noteShutdown, releaseDataDisk } from '../storageSteps/dataDisks.js';
import { STORAGE_STEPS } from '../systems/steps.js';
import { endMemberships } from '../vm/memberships.js';
import { announceNextId } from '../vm/otherId.js';
import { saveNotes } from '../vm/notes.js';
import { refuseLostContents } from '../preflight/rules/proxmox/vmContents.js';
import { memberOf } from '../cluster/etcdView.js';
import { leaveEtcd, tryReadEtcd } from '../etcd/etcd.js';
import { otherControlPlanes, saveForNextVm } from '../etcd/onlyControlPlane.js';
import { plannedVmOrFreeId, refuseOtherMachine } from '../vm/plannedVm.js';
import { waitForVmLock } from '../vm/vmLock.js';
import { refuseWeakCeph } from '../preflight/rules/storage/hostCeph.js';
import { refuseImpossibleVm } from '../guards/possibleVm.js';
import { sortPods } from '../workloads/podFilters.js';
import { trustedStorage } from '../storageSteps/stepStorage.js';
import { assertEvacuated, refuseLastCopies } from '../storageSteps/storageGuard.js';
import { requireLease } from '../lease/rolloutLease.js';

const refusal = refusalsAbout('node');

/**
 * The last check before the VM is deleted. Proxmox and Kubernetes must show the planned machine under this id, and it
 * must hold no replica and no last copy of a volume, except on a data disk that outlives the VM. The next VM must be able to
 * start. After a long wait for Proxmox, all checks are repeated.
 * @throws Refusal when one of these is false or cannot be checked.
 */
export async function checkBeforeDelete(step: Step): Promise<void> {
  await requireLease(step);
  await waitForVmLock(step);
  const vm = await plannedVmOrFreeId(step);
  const node = await readNode(step);
  refuseOtherMachine(step, node, vm);
  if (step.node.metal) return checkBeforeRemoval(step, node);
  await announceNextId(step, step.node.role === 'controlplane' && otherControlPlanes(step.inputs).length === 0);
  let isOnlyControlPlane = false;
  let isShutDown = false;
  if (vm && node) await assertDrained(step, node);
  if (!vm) for (const system of STORAGE_STEPS) await system.whenVmIsGone?.(step, node);
  if (!vm) await recordManualMetadata(step);
  if (vm) {
    // First, because it may take minutes, in which the node can get a volume.
    if (stepKeepsDisk(step)) await waitUntilDispensable(step, true);
    const storage = await trustedStorage(step);
    await Promise.all([assertEvacuated(step, storage), refuseLastCopies(step, storage), checkKeys(step)]);
    for (const system of STORAGE_STEPS) await system.beforeDelete?.(step, node);
    if (await refuseImpossibleVm(step)) return checkBeforeDelete(step);
    await refuseWeakCeph(step);
    if (await endMemberships(step)) return checkBeforeDelete(step);
    // Its kubelet may have registered a deleted node again, which then got pods.
    const registered = node ? undefined : await readNode(step);
    if (registered) await assertDrained(step, registered);
    await saveNotes(step);
    await recordManualMetadata(step);
    await noteShutdown(step);
    if (await hasRejoinedEtcd(step)) await leaveEtcd(step);
    isOnlyControlPlane = await saveForNextVm(step);
    if (await waitForVmLock(step)) return checkBeforeDelete(step);
    await refuseLostContents(step);
    // Checks the lease, then shuts the VM down if it has a data disk.
    isShutDown = await releaseDataDisk(step);
    // The shutdown takes a while. A VM that is off gets no new data, so the other checks still hold.
    if (isShutDown) {
      await waitForVmLock(step);
      await refuseImpossibleVm(step);
      await refuseLostContents(step);
    }
  }
  // The checks may have taken minutes, and the engine deletes the VM next: check the lease again. If the only control plane is
  // off, no API answers, and no other run can take the lease.
  if (!(isOnlyControlPlane && isShutDown)) await requireLease(step);
  step.report(
    vm ? 'the VM and the Kubernetes node are the planned ones, so the VM can be deleted' : 'its VM is already gone',
    vm ? 'routine' : undefined,
  );
}

/** A node without a VM comes here only to leave for good. Its disks stay as they are, but the cluster loses their data. */
async function checkBeforeRemoval(step: Step, node: Node | undefined): Promise<void> {
  if (node) await assertDrained(step, node);
  const storage = await trustedStorage(step);
  await Promise.all([assertEvacuated(step, storage), refuseLastCopies(step, storage)]);
  if (await hasRejoinedEtcd(step)) await leaveEtcd(step);
  await requireLease(step);
  step.report('the cluster does not need the machine any more');
}

/** A machine that reboots after it has left joins etcd again. That member would keep its next VM from joining. */
async function hasRejoinedEtcd(step: Step): Promise<boolean> {
  const others = otherControlPlanes(step.inputs);
  if (step.node.role !== 'controlplane' || others.length === 0) return false;
  const view = await tryReadEtcd(step, others);
  return !('waiting' in view) && memberOf(view, step.node) !== undefined;
}

/**
 * The node may have been uncordoned since the drain, for example while this machine was suspended. Pods that tolerate a
 * cordon may also have returned: they are evicted again.
 */
export async function assertDrained(step: Step, node: Node): Promise<void> {
  const { name } = step.node;
  if (node.spec?.unschedulable !== true) {
    const message = `${name} is not cordoned any more, so it may have pods again.`;
    throw refusal('changed-by-hand', {
      ...aboutNode(name),
      message,
      remedy: { next: 'restart', which: 'drains it first' },
    });
  }
  const { evict, refused } = sortPods(await readPodsOfNode(step), step.settings);
  if (evict.length + refused.length > 0) await drainNode(step);
}
