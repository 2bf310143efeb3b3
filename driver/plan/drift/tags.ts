import { withOwnershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import type { WayOut } from '@prox-ops/operations/runtime/findings/finding';
import { onHost } from '@prox-ops/operations/runtime/findings/ways';
import type { OptionDifference } from '@prox-ops/operations/vmOptions/vmDifferences';
import type { ObservedNode } from './sides';

/* Tags change while a VM runs, so their way back is `qm set`, never a new VM. That command replaces all tags of the VM. */

const PREFIX = 'tags.';

export function isAboutTag({ setting }: { setting: string }): boolean {
  return setting.startsWith(PREFIX);
}

/** The sentence and the way back for a tag that was added or removed in Proxmox. @param all differences of the VM. */
export function tagChange(
  node: string,
  { row, config }: ObservedNode,
  difference: OptionDifference,
  all: OptionDifference[],
): { message: string; undo: WayOut } | undefined {
  if (!row || !isAboutTag(difference)) return undefined;
  const tagOf = ({ setting }: OptionDifference): string => setting.slice(PREFIX.length);
  const [tag, present] = [tagOf(difference), tagsIn(config?.tags)];
  const set = (purpose: string, tags: string[]): WayOut => settingTags(purpose, row.node, row.vmid, tags);
  const vm = `VM ${row.vmid} of ${node}`;
  if (difference.live !== undefined) {
    const others = present.filter((one) => one.toLowerCase() !== tag);
    return { message: `${vm} has the tag ${tag}, which is not in the stack file.`, undo: set('remove it', others) };
  }
  const missing = all.filter((one) => isAboutTag(one) && one.live === undefined).map(tagOf);
  return { message: `${vm} has lost its tag ${tag}.`, undo: set('give it back', [...present, ...missing]) };
}

/** Gives a VM the ownership tag for its id, and keeps its other tags. */
export function settingOwnershipTag(
  purpose: string,
  host: string,
  vmId: number,
  tags: string | undefined,
  owner: string,
): WayOut {
  return settingTags(purpose, host, vmId, withOwnershipTag(tagsIn(tags), owner, vmId));
}

function settingTags(purpose: string, host: string, vmId: number, tags: string[]): WayOut {
  const change = tags.length > 0 ? ['--tags', tags.toSorted().join(';')] : ['--delete', 'tags'];
  return onHost(purpose, host, ['qm', 'set', vmId, ...change]);
}
