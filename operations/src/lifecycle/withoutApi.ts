import { rename } from 'node:fs/promises';
import { isOnlyMember, memberOf, readEtcd } from '../cluster/etcdView.js';
import { refuseImpossibleVm } from '../guards/possibleVm.js';
import { checkDataDisk, saveDataDisk } from '../storageSteps/dataDisks.js';
import { isOnlyControlPlane, snapshotForNextVm } from '../etcd/onlyControlPlane.js';
import { takeEtcdSnapshot } from '../etcd/snapshot.js';
import type { Step } from '../step/step.js';
import { plannedVm } from '../vm/plannedVm.js';
import { waitForVmLock } from '../vm/vmLock.js';
import { counted } from '../runtime/words.js';
import { refusalsAbout } from '../runtime/findings/refusal.js';
import { aboutNode, aboutVm } from '../runtime/findings/subject.js';
import type { DoomedVm } from '../deletion/doomed.js';
import { deleteVm } from '../deletion/refusal.js';

const refusal = refusalsAbout('node');

/*
 * If the new API server of the only control plane never starts, no guard can run and the lease cannot be read. A rollback
 * needs neither: without an API, no other run can take the lease, and no pod or volume can reach the node.
 */

/** Whether the node is the only control plane, and its API server is down. @throws TalosError if its machine is, too. */
export async function isWithoutApi({ session, node, inputs }: Step): Promise<boolean> {
  if (!isOnlyControlPlane(inputs)) return false;
  await session.talos.version(node.address);
  return (await session.apiServers.notReady(node.address)) !== undefined;
}

/** Instead of `fenced`. @throws Refusal if the API server has started after all. */
export async function onlyWithoutApi<T>(step: Step, write: () => Promise<T>): Promise<T> {
  if (await isWithoutApi(step)) return write();
  throw refusal('not-planned', {
    ...aboutNode(step.node.name),
    message: 'Its API server has started after all.',
    remedy: { next: 'resume' },
  });
}

/**
 * Saves etcd for the next VM, and deletes this one. The caller must have created it, and its node must not have joined:
 * then its system disk has no data but that of etcd. @throws Refusal.
 */
export async function discardNewVm(step: Step): Promise<void> {
  const { session, node, inputs } = step;
  await waitForVmLock(step);
  const view = await readEtcd(session.talos, inputs.access.controlPlanes);
  if (!isOnlyMember(view, memberOf(view, node)))
    throw refusal('not-planned', {
      ...aboutNode(node.name),
      message: `${node.name} is not the only etcd member: etcd has ${counted(view.members.length, 'member')}.`,
    });
  const snapshot = await takeEtcdSnapshot(step, node.address);
  if (!(await plannedVm(step)))
    throw refusal('vm-missing-in-place', { ...aboutVm(node.vmId), message: `VM ${node.vmId} no longer exists.` });
  await checkDataDisk(step);
  if (await refuseImpossibleVm(step)) return discardNewVm(step);
  await onlyWithoutApi(step, () => rename(snapshot, snapshotForNextVm(inputs)));
  step.report(`etcd saved for the next VM, snapshot verified: ${snapshotForNextVm(inputs)}`);
  await saveDataDisk(step);
  const doomed: DoomedVm = { kind: 'node', vmId: node.vmId, name: node.vmName ?? node.name, uuid: node.uuid };
  // This run has made the VM, and has saved what it holds.
  await deleteVm(
    doomed,
    { api: session.proxmox.writer, owner: inputs.access.owner },
    { holds: 'data', unmarked: true },
  );
}
