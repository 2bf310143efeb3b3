import { Problem } from '../problem';
import { type Mapping, mapping } from '../reading/values';

/** Takes the keys of earlier releases out of the configuration. @returns a warning for each, because the file still has it. */
export function dropRemovedKeys(raw: Mapping): Problem[] {
  const rollout = mapping(raw.rollout);
  if (!('deleteEmptyDirData' in rollout)) return [];
  delete rollout.deleteEmptyDirData;
  const text =
    'This key has no effect. Remove it. A drain is blocked by every emptyDir that holds data, until ' +
    'rollout.expendableVolumes names it, and deletes all others. Give a PersistentVolumeClaim to a Deployment whose files you need.';
  return [new Problem(['rollout', 'deleteEmptyDirData'], 'no such key', 'a key of an earlier release', text)];
}
