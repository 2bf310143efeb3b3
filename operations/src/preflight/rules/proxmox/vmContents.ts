import { eachDisk, keyOf, type Slots } from '../../../clients/diskSlots.js';
import { ownDisks } from '../../../clients/proxmox/drives.js';
import { readConfig, type Reader, readSnapshotNames } from '../../../clients/proxmox/reads.js';
import type { NodeTarget, Settings } from '../../../runtime/contract/contract.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { refuseLosses } from '../../../runtime/findings/loss.js';
import { onHost, person } from '../../../runtime/findings/ways.js';
import { named } from '../../../runtime/words.js';
import type { Step } from '../../../step/step.js';
import { liveOptions } from '../../../vmOptions/vmOptions.js';
import { isAcceptedMissing, subjectOn } from '../../../workloads/accepted.js';
import { runnerOf } from '../../ownChange.js';

/* What Proxmox deletes with a VM, and nothing in the cluster shows. */

const { blocker } = findingsAbout('proxmox');

type NodeVm = Pick<NodeTarget, 'name' | 'vmId' | 'host'>;

/** @throws ProxmoxError. */
export async function snapshotFindings(api: Reader, { name: node, vmId, host }: NodeVm): Promise<Finding[]> {
  const names = await readSnapshotNames(api, { host, vmId });
  if (names.length === 0) return [];
  const object = `Proxmox ${names.length === 1 ? 'snapshot' : 'snapshots'} ${named(names)}`;
  const removals = names.map((name) => ['qm', 'delsnapshot', vmId, name]);
  return [
    blocker('vm-snapshot-lost', {
      node,
      object,
      lost: names.map((name) => `vmSnapshot:${node}/${name}`),
      message: `The ${object} would be deleted with the VM of ${node}.`,
      next: person(onHost('remove what you no longer need to go back to', host, ...removals).text),
    }),
  ];
}

/** Disks that a person has attached. @param vm with the slots of its data disks. @throws ProxmoxError. */
export async function foreignDiskFindings(api: Reader, vm: NodeVm & Slots, settings: Settings): Promise<Finding[]> {
  const { name: node, vmId } = vm;
  const config = await readConfig(api, vm);
  // These have the system disk under another name, and no unused disk.
  const options = liveOptions(config, vmId);
  return ownDisks(config, vmId)
    .filter(({ key }) => key in options && !options[key]?.['serial']?.startsWith('scratch'))
    .filter(({ key }) => !eachDisk(vm).map(keyOf).includes(key) && !isAcceptedMissing(subjectOn(node, key), settings))
    .map(({ key, volume }) =>
      blocker('vm-disk-lost', {
        node,
        object: `disk ${key}`,
        lost: [`disk:${node}/${key}`],
        message: `The disk ${key} (${volume}) would be deleted with the VM of ${node}, because it is no data disk of the stack file.`,
        next: person('To keep it, give it to another VM in Proxmox (Disk Action, Reassign Owner).'),
      }),
    );
}

/** Call for a VM that will be deleted. @throws PreconditionFailed. @throws ProxmoxError if Proxmox cannot show it. */
export async function refuseLostContents(step: Step): Promise<void> {
  const { session, node, settings, ctx } = step;
  const { writer } = session.proxmox;
  const slots = [node, ctx.successor ?? node].flatMap(({ dataSlots = [1] }) => dataSlots);
  // A plan has compared the disks with those of the next VM, and knows which of them the stack file has dropped.
  const isCompared = ctx.successor !== null && !runnerOf(step).isDirect;
  const disks = isCompared ? [] : await foreignDiskFindings(writer, { ...node, slots }, settings);
  refuseLosses([...(await snapshotFindings(writer, node)), ...disks], settings);
}
