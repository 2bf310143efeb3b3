import type { Deployment, StateEntry } from '../state/deployment';
import { VM_TYPE } from '../state/state';
import { pendingIn } from '../state/usersEntries';
import { isNeeded } from '../vms/interruptedCreations';

/**
 * A write of the state drops its pending operations, which alone show that a killed run has begun a template. So each such template
 * that this run leaves alone gets the entry of a VM that awaits its replacement, for which a later run looks, too.
 */
export function noteBegunTemplates(state: Deployment, neededTemplates: number[] | undefined): void {
  const { resources = [] } = state.deployment;
  for (const operation of pendingIn(state).filter(({ type }) => type === 'creating')) {
    const begun = operation.resource as StateEntry;
    const { urn, type, inputs = {} } = begun;
    const vmId = Number(inputs['vmId']);
    if (type !== VM_TYPE || inputs['template'] !== true || isNeeded({ kind: 'template', vmId }, neededTemplates))
      continue;
    const deleted = resources.find((entry) => entry.urn === urn);
    if (deleted && deleted['pendingReplacement'] !== true) continue;
    const noted = { id: String(vmId), inputs, outputs: { ...inputs }, pendingReplacement: true };
    if (deleted) Object.assign(deleted, noted);
    else resources.push({ ...begun, ...noted });
  }
}
