import { isRecordedAsSafe, readMove, recordedCustody } from '../dataDisk/custody.js';
import { changeOfHost, diskFate, isKeptFate } from '../dataDisk/fate.js';
import type { DiskUser } from '../dataDisk/holder.js';
import type { DiskChange, DiskFate } from '../runtime/contract/diskTerms.js';
import { type Step, successorOf } from '../step/step.js';

/** What the change that this step belongs to does to the node's data disk. */
export function stepFate(step: Step): DiskFate {
  const change = diskChangeIn(step);
  const recorded = recordedCustody(step.node);
  // The stored inputs of a node do not show a disk that its VM owns. Each leave step asks Proxmox, and sets `step.custody`.
  const assumed = recorded === 'none' && change === 'replace' ? 'ownedByVm' : recorded;
  return diskFate(step.custody ?? assumed, change);
}

/** Whether the node returns with the data on its data disk. If not, that data must be moved away. */
export function stepKeepsDisk(step: Step): boolean {
  return isKeptFate(stepFate(step));
}

function diskChangeIn(step: Step): DiskChange {
  const {
    node,
    ctx: { host, change },
  } = step;
  if (host !== undefined) return 'drain host';
  if (change.action === 'remove') return 'drop';
  if (change.action !== 'replace') return 'keep VM';
  const next = successorOf(step);
  const getsDisk = change.plannedFate === undefined ? isRecordedAsSafe(next) : change.plannedFate === 'follows';
  if (getsDisk) return changeOfHost(node, next.host);
  return next.host === node.host ? 'drop' : 'move';
}

/** `stepFate` does not know which storages the hosts share. For a node that moves, this asks Proxmox. */
export async function readStepFate(step: Step): Promise<DiskFate> {
  const [host, fate] = [successorOf(step).host, stepFate(step)];
  if (host === step.node.host || isKeptFate(fate)) return fate;
  return (await readMove(step.session.proxmox.writer, { ...userOf(step), host })) === 'move' ? fate : 'reattached';
}

/** With the disks that the node's next VM gets, unless others are given. */
export function userOf(step: Step, { dataSlots: slots } = successorOf(step)): DiskUser {
  const { node, inputs } = step;
  const { clusterName: cluster, owner } = inputs.access;
  return { cluster, owner, node: node.name, vmId: node.vmId, host: node.host, slots };
}
