import { RECORD_SUFFIX } from '@prox-ops/operations/addOns/installation';
import { typeToken } from '@prox-ops/operations/runtime/contract/table';
import type { Stack } from '@pulumi/pulumi/automation';
import { messageOf } from '../../run/exit';
import { splitUrn } from '../../run/urn';
import { type StateEntry, withKnownDependencies } from '../state/deployment';
import { RELEASE_TYPE } from '../state/state';
import { changeEntries } from './repairs';
import type { StackView } from '../view';

const GITOPS_TYPE = 'prox-ops:addons:GitOps';

/**
 * Call it after a successful update of the whole stack. An add-on that this update has installed still has its resources in the
 * state. The next update would forget them, and until then each preview would show that as a change.
 */
export async function recordInstalledAddOns(view: StackView<Stack>, report: (what: string) => void): Promise<void> {
  try {
    const resources = (await view.state()).resources() as StateEntry[];
    if (resources.some((entry) => installedBy(entry, resources).length > 0))
      await changeEntries(view.stack, { report }, withInstalledAddOns);
  } catch (error) {
    report(`the next update records that the add-ons are installed: ${messageOf(error)}`);
  }
}

/** Gives each add-on that is complete the status `installed`, in place of its resources. */
export function withInstalledAddOns(resources: StateEntry[]): StateEntry[] {
  const gone = new Set(resources.flatMap((entry) => installedBy(entry, resources)));
  const recorded = (entry: StateEntry): StateEntry =>
    installedBy(entry, resources).length > 0 ? asInstalled(entry) : entry;
  return withKnownDependencies(resources.filter((entry) => !gone.has(entry)).map(recorded));
}

/** The resources of an add-on whose record is due, if all of them were created. Empty for any other entry. */
function installedBy(record: StateEntry, resources: StateEntry[]): StateEntry[] {
  const subject = record.outputs?.['status'] === 'due' ? subjectOf(record, resources) : undefined;
  if (!subject) return [];
  const parts = subject.type === GITOPS_TYPE ? childrenOf(subject, resources) : [subject];
  const isComplete = subject.type !== GITOPS_TYPE || hasSource(parts);
  return isComplete && parts.every((part) => part['initErrors'] === undefined) ? parts : [];
}

/** The Helm release or the component of the add-on that a record is about. */
function subjectOf(record: StateEntry, resources: StateEntry[]): StateEntry | undefined {
  const name = addOnOf(record);
  if (name === undefined) return undefined;
  return resources.find(
    ({ urn, type, parent }) =>
      parent === record.parent && [RELEASE_TYPE, GITOPS_TYPE].includes(type) && splitUrn(urn).name === name,
  );
}

/** Undefined if the entry is no record. */
function addOnOf({ urn, type }: StateEntry): string | undefined {
  return type === typeToken('Mark') && urn.endsWith(RECORD_SUFFIX)
    ? splitUrn(urn).name.slice(0, -RECORD_SUFFIX.length)
    : undefined;
}

function childrenOf({ urn }: StateEntry, resources: StateEntry[]): StateEntry[] {
  return resources.filter(({ parent }) => parent === urn);
}

/** The object that names the repository is created last. */
function hasSource(parts: StateEntry[]): boolean {
  return parts.some(({ urn }) => urn.endsWith('-source'));
}

function asInstalled(record: StateEntry): StateEntry {
  const status = 'installed';
  return { ...record, inputs: { ...record.inputs, status }, outputs: { ...record.outputs, status } };
}
