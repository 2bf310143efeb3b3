import { createHash } from 'node:crypto';

/*
 * A VM says whose it is with the tag `owner-HASH-VMID`. A clone and a restored backup inherit the tag, so the id in it exposes
 * a copy. The tags of existing VMs have this form, so neither it nor the label of the hash may change.
 */

const MARK = /^owner-([0-9a-f]{16})-(\d+)$/;

/**
 * What the marks of a cluster have in common. Talos' cluster id outlasts a rebuild and a rotation of the authorities. It must
 * stay secret, because the discovery service asks for nothing else, and KubeSpan's addresses show its plain hash.
 */
export function ownerHash(clusterId: string): string {
  return createHash('sha256').update(`prox-ops owner\n${clusterId}`).digest('hex').slice(0, 16);
}

export function markOf(owner: string, vmId: number): string {
  return `owner-${owner}-${vmId}`;
}

export function isMark(tag: unknown): boolean {
  return typeof tag === 'string' && MARK.test(tag);
}

export function marksIn(tags: readonly string[]): { owner: string; vmId: number }[] {
  return tags.flatMap((tag) => {
    const [, owner, vmId] = MARK.exec(tag) ?? [];
    return owner === undefined ? [] : [{ owner, vmId: Number(vmId) }];
  });
}

/** @param owner undefined: it is not known, so the tags stay as they are. */
export function withMark(tags: readonly string[], owner: string | undefined, vmId: number): string[] {
  return owner === undefined ? [...tags] : [...tags.filter((tag) => !isMark(tag)), markOf(owner, vmId)];
}

export type OwnerByTag = 'ours' | 'copy' | 'other cluster' | 'none';

/** What the tags of a VM say about it. @param owner undefined: it is not known, so no mark says anything. */
export function markedAs(tags: readonly string[], owner: string | undefined, vmId: number): OwnerByTag {
  const marks = marksIn(tags);
  if (owner === undefined || marks.length === 0) return 'none';
  if (marks.some((mark) => mark.owner !== owner)) return 'other cluster';
  return marks.some((mark) => mark.vmId === vmId) ? 'ours' : 'copy';
}
