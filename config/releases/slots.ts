import { isOwnInstaller } from '@prox-ops/operations/node/ownInstaller';
import { hasImageOf } from '../nodes/images';
import type { Release, Slot, StackConfig } from '../schema';

/** A release as a node runs it. `schematic` may be an own installer. */
export type RunningRelease = Release & { schematic?: string | undefined };

/** The slot on which a node can be kept, with the release that must be written there first, if any. */
export interface SlotChoice {
  slot: Slot;
  write?: Release;
}

export function oppositeOf(slot: Slot): Slot {
  return slot === 'a' ? 'b' : 'a';
}

/** The slot that the stack file gives the node. */
export function slotOf({ nodes, releases }: StackConfig, node: string): Slot {
  return nodes[node]?.release ?? releases.active;
}

export function isSameRelease(left: Release | undefined, right: Release | undefined): boolean {
  return left !== undefined && left.talos === right?.talos && left.kubernetes === right.kubernetes;
}

/** The slot that has this release for the node. If both have it, the node's own. */
export function slotWith(config: StackConfig, node: string, release: RunningRelease): Slot | undefined {
  const own = slotOf(config, node);
  return [own, oppositeOf(own)].find(
    (slot) => isSameRelease(release, config.releases[slot]) && hasImageOf(config, slot, node, release.schematic),
  );
}

/**
 * The slot that gives the node this release. The inactive slot is rewritten if necessary: only a new VM needs its template,
 * so nodes that still run its release lose nothing.
 * @returns why there is none, as the end of a sentence.
 */
export function slotFor(config: StackConfig, node: string, release: RunningRelease): SlotChoice | string {
  const found = slotWith(config, node, release);
  if (found) return { slot: found };
  const slot = oppositeOf(config.releases.active);
  if (isOwnInstaller(release.schematic) || config.releases[slot]?.images)
    return `no release slot has the images of Talos ${release.talos}`;
  const [other] = Object.keys(config.nodes).filter((name) => name !== node && config.nodes[name]?.release === slot);
  if (other !== undefined)
    return `no release slot has Talos ${release.talos} with Kubernetes ${release.kubernetes}, and ${other} is kept on slot ${slot}`;
  return { slot, write: { talos: release.talos, kubernetes: release.kubernetes } };
}
