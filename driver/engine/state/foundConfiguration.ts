import { nodeOfResource } from '../../run/urn';
import { secret, type StateEntry } from './deployment';
import { CONFIGURATION_TYPE } from './state';

/**
 * The output of an adopted node's configuration resource that has the text which the node runs. Its input is our rendering, or
 * the first update would send that. The provider drops this output when it sends a configuration, and in `pulumi refresh`.
 */
export const FOUND_CONFIGURATION = 'foundConfiguration';

/** @param configurations by node. They are secrets. */
export function withFoundConfiguration(entry: StateEntry, configurations: Map<string, string>): StateEntry {
  const found = configurations.get(nodeOfResource(entry.urn, entry.parent) ?? '');
  if (entry.type !== CONFIGURATION_TYPE || found === undefined) return entry;
  return { ...entry, outputs: { ...entry.outputs, [FOUND_CONFIGURATION]: secret(found) } };
}

export function withoutFoundConfiguration(entry: StateEntry): StateEntry {
  const outputs = Object.entries(entry.outputs ?? {}).filter(([key]) => key !== FOUND_CONFIGURATION);
  return { ...entry, outputs: Object.fromEntries(outputs) };
}
