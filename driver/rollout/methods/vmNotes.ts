import { looksLikeOurs } from '@prox-ops/operations/deletion/identity';
import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import { ownersNotes, writeNotes } from '@prox-ops/operations/vm/notes';
import { OWN_DESCRIPTION } from '@prox-ops/operations/vmOptions/vmOptions';
import { bootConfiguration } from '../../../config/nodes/bootConfiguration';
import { hasSecureBoot } from '../../../config/nodes/images';
import { describeMachine, type NodePlan } from '../../../config/plan';
import { inputsOf } from '../../engine/vms/appliedVm';
import { recordMachine } from '../../engine/repairs/changedMachine';
import { nestedSecrets, withPlaintexts } from '../../engine/access/stackSecrets';
import { VM_TYPE } from '../../engine/state/state';
import { CommandError } from '../../run/exit';
import type { Session } from '../common/run';
import { proxmoxOf } from '../../engine/access/clients';
import type { StackView } from '../../engine/view';

/* The notes of a VM have one line of prox-ops, its description. The rest is the owner's, and never reaches the state. */

/** As the program describes the node's VM. Undefined if the state has that already, or if there is no VM. */
export async function newDescription(
  view: StackView,
  { name, variant }: NodePlan,
  release: ReleaseTarget,
): Promise<string | undefined> {
  const config = withPlaintexts(await view.config(), await nestedSecrets(view.stack));
  const [node, vm] = [config.nodes[name], inputsOf(await view.state(), name, VM_TYPE)];
  if (!node || !vm) return undefined;
  const boot = bootConfiguration(config, node);
  const description = describeMachine(release, release.schematic, boot, hasSecureBoot(config, variant));
  return description === vm['description'] ? undefined : description;
}

interface Notes {
  hasOthers: boolean;
  /** Replaces our line. No update sends it later, if the state has it then. */
  describe: (description: string) => Promise<void>;
}

/** @returns undefined if the node's VM is not there. */
async function notesOf({ stack }: Session, { vmId, uuid }: NodePlan): Promise<Notes | undefined> {
  const proxmox = await proxmoxOf(stack);
  const vm = await proxmox.vm(vmId);
  if (!vm?.config || !looksLikeOurs({ kind: 'node', vmId: vm.vmid, uuid }, vm.config)) return undefined;
  const { description: notes = '' } = vm.config as { description?: string };
  const describe = async (line: string): Promise<void> => {
    const next = OWN_DESCRIPTION.test(notes) ? notes.replace(OWN_DESCRIPTION, () => line) : `${line}\n\n${notes}`;
    await writeNotes(proxmox.writer, { host: vm.host, vmId }, next);
  };
  return { hasOthers: ownersNotes(notes) !== '', describe };
}

/** @throws CommandError if the VM is another one. */
export async function describeVm(session: Session, planned: NodePlan, description: string): Promise<void> {
  const notes = await notesOf(session, planned);
  if (!notes) throw new CommandError(`VM ${planned.vmId} is not the VM of this node.`);
  await notes.describe(description);
}

/** Call it before an update that records a change in place. The provider would replace all notes by the new description. */
export async function keepNotes(
  session: Session,
  view: StackView,
  planned: NodePlan,
  release: ReleaseTarget,
): Promise<void> {
  const description = await newDescription(view, planned, release);
  const notes = description === undefined ? undefined : await notesOf(session, planned);
  if (description === undefined || !notes?.hasOthers) return;
  const report = (message: string): void => session.log.progress(message, planned.name);
  await recordMachine(
    session.stack,
    planned.name,
    { description },
    { report, first: () => notes.describe(description) },
  );
}
