import { createHash } from 'node:crypto';
import { withFormerRelease } from '@prox-ops/operations/lifecycle/diff';
import type { ReleaseTarget } from '@prox-ops/operations/runtime/contract/contract';
import { configurationDigest } from '@prox-ops/operations/talosForm/digest';
import type { Stack } from '@pulumi/pulumi/automation';
import { mapping } from '../../../config/reading/values';
import { nodeOfResource } from '../../run/urn';
import { editedOutputs, secret, type StateEntry } from '../state/deployment';
import { withoutFoundConfiguration } from '../state/foundConfiguration';
import { CONFIGURATION_TYPE, HEALTH_GATE_TYPE, IDENTITY_TYPE, VM_TYPE } from '../state/state';
import { type StateEditOptions, setInState } from '../state/stateChange';

/** What a node has since Talos has changed it. Undefined: as before. */
export interface ChangedMachine {
  /** A secret. */
  configuration?: string | undefined;
  release?: ReleaseTarget | undefined;
  /** The release that it has left. */
  ranBefore?: ReleaseTarget | undefined;
  /** Of its VM. With the old description or template, the next update would replace the VM. */
  description?: string | undefined;
  templateVmId?: number | undefined;
}

/** @param first runs under the stack's lock, and throws to prevent the write. */
export function recordMachine(
  stack: Stack,
  node: string,
  machine: ChangedMachine,
  { first, ...options }: StateEditOptions & { first: () => Promise<void> },
): Promise<void> {
  return setInState(stack, options, async (entries) => {
    await first();
    return entries.map((entry) =>
      nodeOfResource(entry.urn, entry.parent) === node ? withMachine(entry, machine) : entry,
    );
  });
}

/** With the hash of an earlier configuration, the provider would send the current one again. */
export function hashOf(configuration: string): string {
  return createHash('sha256').update(configuration).digest('hex');
}

function withMachine(entry: StateEntry, machine: ChangedMachine): StateEntry {
  const { configuration, release, ranBefore, description, templateVmId: vmId } = machine;
  const { type, inputs = {}, outputs = {} } = entry;
  const edited = (both: object, more = {}): StateEntry => ({
    ...entry,
    inputs: { ...inputs, ...both },
    outputs: editedOutputs({ ...outputs, ...both, ...more }),
  });
  if (type === CONFIGURATION_TYPE && configuration !== undefined) {
    const text = secret(configuration);
    const machineConfigurationHash = hashOf(configuration);
    const computed = { machineConfiguration: text, machineConfigurationHash };
    return withoutFoundConfiguration(edited({ machineConfigurationInput: text }, computed));
  }
  if (type === IDENTITY_TYPE && ranBefore)
    return edited({}, { formerReleases: withFormerRelease(outputs['formerReleases'] as ReleaseTarget[], ranBefore) });
  if (type === VM_TYPE && (description ?? vmId) !== undefined) {
    const cloneIn = (side: typeof inputs): object =>
      vmId !== undefined && side['clone'] ? { clone: { ...mapping(side['clone']), vmId } } : {};
    return edited({ ...(description !== undefined && { description }), ...cloneIn(inputs) }, cloneIn(outputs));
  }
  const recorded = release && inputs['release'] !== undefined ? edited({ release }) : entry;
  if (type !== HEALTH_GATE_TYPE || configuration === undefined) return recorded;
  return { ...recorded, inputs: { ...recorded.inputs, configurationDigest: configurationDigest(configuration) } };
}
