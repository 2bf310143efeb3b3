import { omit } from 'es-toolkit/object/omit';
import { readConfig } from '../clients/proxmox/reads.js';
import { TalosError } from '../clients/talos.js';
import type { TalosVolume } from '../clients/talosOutput.js';
import { holds, type Node } from '../clients/kubernetesObjects.js';
import {
  checkHandOver,
  handOver,
  protectDisk,
  refuseDetachedDisks,
  refuseUsedDisk,
  reattachAndStart,
  usesDataDisk,
} from '../dataDisk/handOver.js';
import { attachedVolume, type DataDiskOrder } from '../dataDisk/holder.js';
import { checkSaving, readDataDisks, refuseOwnedDisk, saveDataDisks } from '../dataDisk/ownedDisk.js';
import { onError } from '../runtime/errors.js';
import { refusalsAbout, refuseBlockers, Refusal } from '../runtime/findings/refusal.js';
import { aboutVm, aboutNode } from '../runtime/findings/subject.js';
import { notResponding, type PollResult, type WaitTimeout } from '../runtime/time/waiting.js';
import { waitFor, type Step, successorOf } from '../step/step.js';
import { unopenableVolumes } from '../dataDisk/keys.js';
import { describeMissing, missingVolumes, mountPointOf, type SeenDisk } from '../storage/dataDisk.js';
import { readNode } from '../node/cordon.js';
import { stepFate, stepKeepsDisk, userOf } from './stepFate.js';
import type { NodeInProgress } from '../lease/leaseRecord.js';
import { plannedVm, vmOfStep } from '../vm/plannedVm.js';
import { fenced, recordProgress, requireLease } from '../lease/rolloutLease.js';
import { eachDisk, keyOf } from '../clients/diskSlots.js';
import { named, ended } from '../runtime/words.js';
import { askedMachineOfStep, unlessDown } from '../node/unlessDown.js';
import { recordedCustody } from '../dataDisk/custody.js';
import { type DiskOwner, provideDataDisk } from '../dataDisk/provide.js';
import { nextVmOf } from '../runtime/contract/nodeChange.js';

const refusal = refusalsAbout('storage');

/** Seconds for Talos to find a disk after it has booted, and to mount the volumes on it. */
const FOUND_WITHIN = 120;
/** The same once the node is Ready. */
const MOUNTED_WITHIN = 20;

/**
 * Asks Proxmox whether the VM really uses the disk that its next VM gets. The stack file may have added that disk only now:
 * then the node's data is on other disks, and nothing is kept. @throws Refusal if another VM uses the disk.
 */
export async function readStepCustody(step: Step): Promise<Pick<Step, 'custody'>> {
  const { node, session } = step;
  if (node.metal || stepFate(step) !== 'follows' || !(await vmOfStep(step))) return {};
  if (await usesDataDisk(session.proxmox.writer, userOf(step))) return {};
  for (const disk of eachDisk(userOf(step))) await refuseUsedDisk(session.proxmox.writer, disk);
  return { custody: 'none' };
}

/**
 * Changes nothing. @throws Refusal if the disk would not outlive the VM, or a detached disk would be deleted with
 * it. Nothing was drained for it then.
 */
export async function checkDataDisk(step: Step): Promise<void> {
  const { writer } = step.session.proxmox;
  await checkKeys(step);
  if (stepKeepsDisk(step)) for (const disk of eachDisk(userOf(step))) await checkHandOver(writer, disk);
  // The driver drains the members of a batch before the engine has decided about their disks.
  else if (step.ctx.change.action === 'replace' && !step.ctx.change.next)
    await refuseDetachedDisks(writer, userOf(step));
  else await refuseLostDisks(step);
}

/**
 * A dead machine cannot be asked, and must remain replaceable. For it, only the rules of the stack file apply.
 * @throws Refusal if the next machine could not open a volume on the data disk.
 */
export async function checkKeys(step: Step): Promise<void> {
  const { node } = step;
  if (!stepKeepsDisk(step)) return;
  const read = (): Promise<TalosVolume[]> => step.session.talos.volumes(node.address);
  const volumes = (await unlessDown(askedMachineOfStep(step), 'how its data disk is encrypted', read)) ?? [];
  const hasNewUuid = successorOf(step).uuid !== node.uuid;
  refuseBlockers(unopenableVolumes(node.name, volumes, hasNewUuid), { next: 'resume' });
}

/** None if the machine does not answer. */
function volumesOf({ session, node }: Step): Promise<TalosVolume[]> {
  return session.talos.volumes(node.address).catch(onError([TalosError], () => []));
}

/**
 * Creates the VMs that get the disks of a VM that is about to be replaced. Safe to repeat.
 * @param recorded the volumes of the state, by slot. It has none for a disk that the VM owns.
 */
export async function provideHolders(
  step: Step,
  disks: Pick<DataDiskOrder, 'slot' | 'size' | 'storage'>[],
  recorded: Record<number, string>,
): Promise<void> {
  for (const { slot = 1, size, storage } of disks) {
    const volume = recorded[slot];
    const owner: DiskOwner = volume ? { is: 'holder', volume } : { is: 'vm' };
    await provideDataDisk(
      step.session.proxmox.writer,
      { ...userOf(step), slot, size, storage },
      { is: 'replaced' },
      owner,
    );
  }
}

async function refuseLostDisks(step: Step): Promise<void> {
  const { writer } = step.session.proxmox;
  await refuseDetachedDisks(writer, userOf(step));
  await checkSaving(writer, userOf(step, step.node));
  if (nextVmOf(step.ctx.change)?.wantsDataDisk)
    for (const disk of eachDisk(userOf(step))) await refuseOwnedDisk(writer, disk);
}

/** Call while the VM is off for a restart. A disk that cannot go to its holder stays as it is: the node must return. */
export async function protectDataDisks(step: Step): Promise<void> {
  // This is only for data disks that had a holder when the node joined.
  if (recordedCustody(step.node) !== 'held') return;
  for (const disk of eachDisk(userOf(step, step.node)))
    await protectDisk(step.session.proxmox.writer, disk, step.report).catch(
      onError([Refusal], ({ message }) => step.report(`its data disk is not protected: ${message}`)),
    );
}

/** Call before `releaseDataDisk`. From then on, only Proxmox knows whether the machine runs with its disk. */
export async function noteShutdown(step: Step): Promise<void> {
  const { dataDisk } = (await requireLease(step)).progress;
  if (dataDisk) await recordProgress(step, { dataDisk: omit(dataDisk, ['boot']) });
}

/**
 * The last action before the VM is deleted. @returns whether it has shut the VM down.
 * @throws Refusal if a disk that should stay would be lost.
 */
export async function releaseDataDisk(step: Step): Promise<boolean> {
  const { writer } = step.session.proxmox;
  if (!stepKeepsDisk(step)) {
    await refuseLostDisks(step);
    if ((await readDataDisks(writer, userOf(step, step.node))).length === 0) return false;
    await recordProgress(step, { leavesDisk: await generationOf(step) });
    await fenced(step, () => saveDataDisk(step));
    return true;
  }
  const volume = await fenced(step, () => handOver(writer, userOf(step), step.report));
  step.report(`the VM is off; its data disk ${volume} is kept for the next VM`);
  return true;
}

/** Call before a VM is deleted whose data disks are not kept for a next VM. */
export function saveDataDisk(step: Step): Promise<void> {
  return saveDataDisks(step.session.proxmox.writer, userOf(step, step.node), step.report);
}

/**
 * Call when a node returns to service: a run may have been killed between `releaseDataDisk` and the deletion of the VM.
 * @returns whether the VM was off. It boots now.
 */
export async function restoreDataDisk(step: Step, { dataDisk, leavesDisk }: NodeInProgress): Promise<boolean> {
  // In an update, only the lease shows that a VM which owns its data disk was about to hand it over.
  const wasHandingOver = dataDisk !== undefined && dataDisk.contents.length + dataDisk.paths.length > 0;
  const hasDisk = recordedCustody(step.node) !== 'none' || wasHandingOver;
  const wasLeavingDisk = !hasDisk && leavesDisk !== undefined && leavesDisk === (await generationOf(step));
  if (!(hasDisk || wasLeavingDisk) || step.node.metal || (await wasNeverOff(step, dataDisk))) return false;
  // Another machine may have the id of a deleted VM: it must not get the disk.
  if (!(await plannedVm(step))) {
    const { name, vmId } = step.node;
    const stranger = await step.session.proxmox.vm(vmId);
    const taken = stranger ? ` VM ${vmId} is now ${stranger.name}, another machine.` : '';
    throw refusal('vm-missing-in-place', {
      ...aboutVm(vmId),
      message: `${name} cannot get its data disk back, because its VM ${vmId} no longer exists.${taken}`,
    });
  }
  return fenced(step, () => reattachAndStart(step.session.proxmox.writer, userOf(step, step.node)));
}

async function generationOf(step: Step): Promise<string> {
  return String((await readConfig(step.session.proxmox.writer, step.node))['vmgenid']);
}

/** Then its machine has its disk, and Proxmox need not answer. */
async function wasNeverOff(step: Step, dataDisk: NodeInProgress['dataDisk']): Promise<boolean> {
  const node = await readNode(step);
  // Kubernetes shows the last boot of a machine that is off, too.
  return node !== undefined && holds(node, 'Ready') && isBoot(node, dataDisk);
}

function isBoot({ status }: Node, dataDisk: NodeInProgress['dataDisk']): boolean {
  return dataDisk?.boot !== undefined && dataDisk.boot === status?.nodeInfo?.bootID;
}

/**
 * Call before the node gets pods again: without the data, they would start with empty directories on the system disk.
 * @param boots its VM was off, so Kubernetes still shows the boot before.
 * @throws Refusal if the disk is missing, or has other contents than before the node left.
 */
export async function waitForData(step: Step, boots: boolean): Promise<void> {
  const { dataDisk } = (await requireLease(step)).progress;
  if (!dataDisk || dataDisk.contents.length + dataDisk.paths.length === 0) return;
  // The machine still runs: then it has its disk, and its API need not answer.
  const node = boots ? undefined : await readNode(step);
  if (node && isBoot(node, dataDisk)) return;
  const { nodeReadyTimeout } = step.settings;
  const timeout = boots ? nodeReadyTimeout : Math.min(FOUND_WITHIN, nodeReadyTimeout);
  const onTimeout = (error: WaitTimeout) => failWithoutData(step, error);
  const noAnswer = onError([TalosError], (error) => notResponding('its Talos API', error));
  await waitFor(step, { timeout, look: () => lookForData(step, dataDisk).catch(noAnswer), onTimeout });
  step.report('its data disk has the same contents as before', step.name === 'uncordon' ? 'routine' : undefined);
}

async function lookForData(step: Step, before: SeenDisk): Promise<PollResult<void>> {
  const { talos } = step.session;
  const { address, dataSlots } = step.node;
  const [volumes, contents] = await Promise.all([talos.volumes(address), talos.dataDiskContents(address, dataSlots)]);
  const lost = before.contents.filter((id) => !contents.includes(id));
  // Earlier releases also recorded the UUIDs of swap, which never return.
  const swaps = before.deletedDevices ? 0 : volumes.filter(({ id, disk }) => id.startsWith('s-') && disk).length;
  if (lost.length > Math.min(swaps, before.contents.length - 1) && lost.length > 0)
    return {
      waiting: `its data disk lacks the UUIDs that it had (missing: ${named(lost)}; present: ${named(contents) || 'none'})`,
    };
  const missing = missingVolumes(volumes).filter((volume) => before.paths.includes(mountPointOf(volume)));
  if (missing.length === 0) return { done: undefined };
  const errors = missing.flatMap(({ error }) => (error === undefined ? [] : ` (${error})`)).join('');
  return { waiting: `Talos has not mounted ${named(missing.map(mountPointOf))}${errors}` };
}

/**
 * Names the user volumes that a new machine lacks. This stops nothing: a volume may never have worked, and
 * `waitForData` guards those that did.
 */
export async function reportMissingVolumes(step: Step): Promise<void> {
  let missing: TalosVolume[] = [];
  const look = async (): Promise<PollResult<void>> => {
    missing = missingVolumes(await volumesOf(step));
    const due = missing.filter(({ phase }) => phase !== 'failed').map(mountPointOf);
    return due.length === 0 ? { done: undefined } : { waiting: `Talos has not mounted ${named(due)}` };
  };
  const timeout = Math.min(MOUNTED_WITHIN, step.settings.nodeReadyTimeout);
  await waitFor(step, { timeout, look, onTimeout: () => undefined });
  for (const volume of missing)
    step.report(
      `${describeMissing(volume)}. Pods that use it fail, or write to the system disk. Check its UserVolumeConfig`,
    );
}

async function failWithoutData(step: Step, { waiting, seconds }: WaitTimeout): Promise<never> {
  const { name, vmId, address, metal } = step.node;
  const note = 'The node stays cordoned, and nothing was deleted';
  if (metal) {
    const fix = `check its disks: talosctl -n ${address} get discoveredvolumes`;
    const message = `The data of ${name} was not found within ${seconds} s: ${ended(waiting)}`;
    throw refusal('data-disk-missing', { ...aboutNode(name), message, remedy: { fix, note } });
  }
  const disks = eachDisk(userOf(step, step.node));
  const volumes = await Promise.all(
    disks.map(async (disk) => (await attachedVolume(step.session.proxmox.writer, disk, disk)) ?? 'no disk'),
  );
  const place = `${named(disks.map(keyOf))} of VM ${vmId} (${volumes.join(', ')})`;
  const message = `The data of ${name} was not found on ${place} within ${seconds} s: ${ended(waiting)}`;
  const fix = `check the disk in Proxmox, and in Talos: talosctl -n ${address} get discoveredvolumes`;
  throw refusal('data-disk-missing', { ...aboutNode(name), message, remedy: { fix, note } });
}
