import { SCRATCH } from '../../../clients/diskSlots.js';
import { ownDisks } from '../../../clients/proxmox/drives.js';
import { readConfig, type Reader, readSnapshots } from '../../../clients/proxmox/reads.js';
import type { NodeTarget } from '../../../runtime/contract/contract.js';
import { type Finding, findingsAbout } from '../../../runtime/findings/finding.js';
import { refuseLosses } from '../../../runtime/findings/loss.js';
import { boundName } from '../../../runtime/findings/lossNames.js';
import { onHost, person } from '../../../runtime/findings/ways.js';
import { named } from '../../../runtime/words.js';
import type { Step } from '../../../step/step.js';
import { liveOptions } from '../../../vmOptions/vmOptions.js';

/* What Proxmox deletes with a VM, and nothing in the cluster shows. Further disks are not lost: the deletion guard saves them. */

const { blocker } = findingsAbout('proxmox');

type NodeVm = Pick<NodeTarget, 'name' | 'vmId' | 'host'>;

/** @throws ProxmoxError. */
export async function snapshotFindings(api: Reader, vm: NodeVm): Promise<Finding[]> {
  const { name: node, vmId, host } = vm;
  const snapshots = await readSnapshots(api, { host, vmId });
  const names = snapshots.map(({ name }) => name);
  if (names.length === 0) return [];
  const object = `Proxmox ${names.length === 1 ? 'snapshot' : 'snapshots'} ${named(names)}`;
  const removals = names.map((name) => ['qm', 'delsnapshot', vmId, name]);
  const message = `The ${object} would be deleted with the VM of ${node}.`;
  const next = person(onHost('remove what you no longer need to go back to', host, ...removals).text);
  const disks = await disksToSave(api, vm);
  // No name accepts these snapshots: the deletion guard would fail after the node has left.
  const details =
    disks.length > 0
      ? { message: `${message} Proxmox cannot give ${named(disks)} to another VM while a snapshot exists.` }
      : { message, lost: snapshots.map(({ name, snaptime }) => boundName(`vmSnapshot:${node}/${name}`, snaptime)) };
  return [blocker('vm-snapshot-lost', { node, object, next, ...details })];
}

/** The keys of the disks that the VM owns, besides its system disk and its scratch disks. */
async function disksToSave(api: Reader, vm: NodeVm): Promise<string[]> {
  const config = await readConfig(api, vm);
  // These have the system disk under another name, and no unused disk.
  const options = liveOptions(config, vm.vmId);
  const keys = ownDisks(config, vm.vmId).map(({ key }) => key);
  return keys.filter((key) => key in options && !options[key]?.['serial']?.startsWith(SCRATCH));
}

/** Call for a VM that will be deleted. @throws Refusal. @throws ProxmoxError if Proxmox cannot show it. */
export async function refuseLostContents({ session, node, settings }: Step): Promise<void> {
  // Its snapshots were lost with its system disk.
  if (settings.goneNodes?.includes(node.name)) return;
  refuseLosses(await snapshotFindings(session.proxmox.writer, node), settings);
}
