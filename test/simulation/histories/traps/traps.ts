import { nodeId, templateId } from './freedIds';
import { lateControlPlane, lateWorker } from './lateNodes';
import { oldState } from './oldState';
import { restoredVm } from './restoredVm';
import type { Setting, Trap } from './trap';

/** Ways to make a deletion look harmless to a program that trusts its state, a name or one answer (I17). */
export const TRAPS = {
  'id of a template': templateId,
  'id of a node': nodeId,
  'late worker': lateWorker,
  'late control plane': lateControlPlane,
  'old state': oldState,
  'restored VM': restoredVm,
  'moved data disk': movedDataDisk,
  replacement,
} satisfies Record<string, Trap>;

export type TrapName = keyof typeof TRAPS;

/** The holder keeps the earlier copy of the disk. It looks empty if its storage does not show that copy. */
async function movedDataDisk({ site, random, scene, spring }: Setting): Promise<void> {
  const vm = scene().nodeVm('worker');
  const holders = scene()
    .holdersOf(vm)
    .map(({ vmid }) => vmid);
  await site.inProxmox(() => scene().qm(vm, `disk move ID scsi1 ${scene().otherStorage(vm, 'scsi1')}`));
  await spring([vm.vmid, ...holders], random.chance(0.5) ? ['--replace', scene().nodeIn(vm)] : []);
}

/** An ordinary one, for bad reads and a second cluster. */
async function replacement({ scene, spring }: Setting): Promise<void> {
  const vm = scene().nodeVm();
  await spring([vm.vmid], ['--replace', scene().nodeIn(vm)]);
}
