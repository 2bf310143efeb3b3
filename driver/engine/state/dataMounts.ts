import type { Settings } from '@prox-ops/operations/runtime/contract/contract';
import { configuredMounts } from '@prox-ops/operations/storage/configuredMounts';
import { plain } from './deployment';
import { CONFIGURATION_TYPE, type StackState } from './state';

/** Read from the state, because the stack file may have a volume that the node has never had. */
export function dataMountsIn(state: StackState): Pick<Settings, 'dataMounts'> {
  const mounts = state.joinedNodes().flatMap(({ name }): [string, string[]][] => {
    const applied = state.ofNode(name).find(({ type }) => type === CONFIGURATION_TYPE);
    const text = plain(applied?.inputs['machineConfigurationInput']);
    const paths = typeof text === 'string' ? configuredMounts(text) : [];
    return paths.length > 0 ? [[name, paths]] : [];
  });
  return mounts.length > 0 ? { dataMounts: Object.fromEntries(mounts) } : {};
}
