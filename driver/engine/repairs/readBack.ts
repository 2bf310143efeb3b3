import { isDeepStrictEqual } from 'node:util';
import type { EngineEvent, Stack } from '@pulumi/pulumi/automation';
import { isFromGuest, topProperty } from '../../../config/planner/vmProperties';
import { messageOf } from '../../run/exit';
import { nodeOfResource } from '../../run/urn';
import { ChangeSet } from '../pulumi/changes';
import { editedOutputs, hasUnknown, type StateEntry } from '../state/deployment';
import { type StackState, VM_TYPE } from '../state/state';
import { changeEntries } from './repairs';
import { STACK_TYPE } from './unfinishedBuild';
import type { StackView } from '../view';
import { hasAppliedInputs, withApplied } from '../vms/appliedVm';

type Listener = (event: EngineEvent) => void;

/**
 * Runs an update. After the provider has changed one property of a VM, it reads all of them into the state, also those that
 * were changed manually. Its next diff would undo them, or replace the VM. So the state gets its previous values back.
 * So does an output of the stack that the update did not know, because it has skipped a new node.
 * Inputs that the update has given to a VM, but not to the copy in NodeReady, are recorded as applied.
 * @param before the state right before the update.
 */
export async function withoutReadBack(
  view: StackView<Stack>,
  { report, onEvent }: { report: (what: string) => void; onEvent: Listener | undefined },
  update: (onEvent: Listener) => Promise<void>,
): Promise<void> {
  const before = await view.state();
  const changes = new ChangeSet();
  try {
    await update((event) => {
      changes.add(event);
      onEvent?.(event);
    });
  } finally {
    // The permission of the run still protects the VM, and the update may have left a node to finish.
    await restoreOutputs(view, before, changes, report).catch((error: unknown) =>
      report(`the state may keep manual changes that were made in Proxmox: ${messageOf(error)}`),
    );
  }
}

async function restoreOutputs(
  view: StackView<Stack>,
  before: StackState,
  changes: ChangeSet,
  report: (what: string) => void,
): Promise<void> {
  const updated = changes.all().filter(({ type, node, ops }) => type === VM_TYPE && node && ops.includes('update'));
  const now = await view.state();
  // A write would drop the operations of a killed engine, which the next run needs.
  if (now.pendingOperations().length > 0) return;
  const previous = before.resources() as StateEntry[];
  const restored = (entry: StateEntry): StateEntry => {
    if (entry.type === STACK_TYPE)
      return withKnownOutputs(
        previous.find(({ urn }) => urn === entry.urn),
        entry,
      );
    const paths = updated.find(({ urn }) => urn === entry.urn)?.paths;
    const old = paths && previous.find(({ urn }) => urn === entry.urn);
    const read = old ? withPreviousOutputs(old, entry, paths.map(topProperty)) : entry;
    const node = entry.type === VM_TYPE ? nodeOfResource(entry.urn, entry.parent) : undefined;
    const isAhead = node !== undefined && hasAppliedInputs(before, node) && !hasAppliedInputs(now, node);
    return isAhead ? withApplied(read, read.inputs ?? {}) : read;
  };
  if ((now.resources() as StateEntry[]).some((entry) => restored(entry) !== entry))
    await changeEntries(view.stack, { report }, (resources) => resources.map(restored));
}

/** @returns the same entry if the update knew all outputs of the stack. */
function withKnownOutputs(old: StateEntry | undefined, entry: StateEntry): StateEntry {
  if (!hasUnknown(entry.outputs)) return entry;
  const outputs = Object.entries(entry.outputs ?? {})
    .map(([key, value]) => [key, hasUnknown(value) ? old?.outputs?.[key] : value] as const)
    .filter(([, value]) => value !== undefined);
  return { ...entry, outputs: Object.fromEntries(outputs) };
}

/** No stack file sets these, or the steps of a run change them without the provider. */
const FOLLOWS_THE_VM = /^(__.*|macAddresses|started)$/;

/** @param changed the properties that the update has set. @returns the same entry if the provider has read nothing else. */
function withPreviousOutputs(old: StateEntry, entry: StateEntry, changed: string[]): StateEntry {
  // After an interrupted creation, the outputs of a VM were never right.
  if (old['initErrors'] !== undefined) return entry;
  const differs = (side: 'inputs' | 'outputs', key: string): boolean =>
    !isDeepStrictEqual(old[side]?.[key], entry[side]?.[key]);
  const read = Object.keys({ ...old.outputs, ...entry.outputs })
    .filter((key) => !FOLLOWS_THE_VM.test(key) && !isFromGuest(key) && !changed.includes(key))
    .filter((key) => differs('outputs', key) && !differs('inputs', key));
  if (read.length === 0) return entry;
  const previous = Object.fromEntries(read.map((key) => [key, old.outputs?.[key]]));
  return { ...entry, outputs: editedOutputs({ ...entry.outputs, ...previous }) };
}
