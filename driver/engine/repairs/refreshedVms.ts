import { nodeOfResource } from '../../run/urn';
import { lostInRefresh, withApplied } from '../vms/appliedVm';
import { type Deployment, editedOutputs, type StateEntry } from '../state/deployment';
import { StackState, VM_TYPE } from '../state/state';

/**
 * Gives VMs the inputs back that `pulumi refresh` has overwritten. The next update would store them as if it had applied them.
 * @returns whether the state was changed.
 */
export function restoreRefreshedVms(exported: Deployment, report: (what: string) => void): boolean {
  const state = new StackState(exported);
  let hasChanged = false;
  for (const entry of (exported.deployment.resources ?? []).filter(({ type }) => type === VM_TYPE)) {
    if (forgetImage(entry)) {
      report(`pulumi refresh has found the template ${entry.id} without a disk: the next update creates it again`);
      hasChanged = true;
    }
    const node = nodeOfResource(entry.urn, entry.parent);
    const lost = node === undefined ? {} : lostInRefresh(state, node);
    if (Object.keys(lost).length === 0) continue;
    Object.assign(entry, withApplied(entry, { ...entry.inputs, ...lost }));
    // Notes in the description would replace the VM.
    if ('description' in lost) entry.outputs = editedOutputs({ ...entry.outputs, description: lost['description'] });
    if ('started' in lost) entry.outputs = editedOutputs({ ...entry.outputs, started: true });
    report(`pulumi refresh has read manual changes of the VM of ${node}: the state no longer counts them as applied`);
    hasChanged = true;
  }
  return hasChanged;
}

/** The description names a template's image, and another one replaces it. An update would only add a disk that is too small. */
function forgetImage(entry: StateEntry): boolean {
  const { template, disks, description } = entry.inputs ?? {};
  if (template !== true || [disks ?? []].flat().length > 0 || description === '') return false;
  entry.inputs = { ...entry.inputs, description: '' };
  entry.outputs = editedOutputs({ ...entry.outputs, description: '' });
  return true;
}
