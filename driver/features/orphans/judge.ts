import { isDeepStrictEqual } from 'node:util';
import { uniqBy } from 'es-toolkit/array/uniqBy';
import { sum } from 'es-toolkit/math/sum';
import { nodeOfSpareVm } from '@prox-ops/operations/dataDisk/earlierDisk';
import { diskOfHolder } from '@prox-ops/operations/dataDisk/holder';
import { diskHolderName, keyOf } from '@prox-ops/operations/clients/diskSlots';
import { releaseInDescription } from '../../../config/plan';
import type { Evidence, Guest } from './evidence';
import { judgeBootImages, judgeImages, judgeSnippets } from './judgeVolumes';
import { byKind, type Leftover, type LeftoverVerdict } from './leftover';
import type { OwnedByStack } from './own';
import { ownerByTag, withOwnershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';
import { capitalized } from '@prox-ops/operations/runtime/words';

/**
 * Volumes and templates on Proxmox without an owner. If one source could not be read, nothing counts as an orphan.
 * Pure.
 */
export function judgeLeftovers(found: Evidence, own: OwnedByStack): Leftover[] {
  const judges = [judgeDataDisks, judgeOldDisks, judgeImages, judgeSnippets, judgeBootImages, judgeTemplates];
  return judges.flatMap((one) => one(found, own)).sort(byKind);
}

/**
 * Data disks that are neither in the stack file nor in the state, or whose node moved to another host. They may have
 * the only copy of someone's data, so `--delete` never removes them.
 */
function judgeDataDisks(found: Evidence, own: OwnedByStack): Leftover[] {
  return found.machines.flatMap((guest): Leftover | [] => {
    const { vmId, host, name, tags } = guest;
    const held = diskOfHolder(tags, own.cluster);
    const unused = held && mayBeUnused(guest, found, own) && whyUnused(held, guest, found, own);
    if (!unused) return [];
    const disk = found.images.find((image) => image.vmId === vmId);
    return {
      kind: 'data disk',
      name: disk?.volid ?? `${vmId} ${name}`,
      where: host,
      verdict: 'stale',
      evidence: `${held.node} had it and ${unused.why}; VM ${vmId} (${name}) owns it`,
      remedy: `${unused.nextUser} gets it back. ${capitalized(destroying(guest, 'its data', found, own))}`,
      size: disk?.size,
      created: disk?.created,
    };
  });
}

/** What a node had before its disk was moved or restored. Nothing uses it, but it may be newer than the restored copy. */
function judgeOldDisks(found: Evidence, own: OwnedByStack): Leftover[] {
  const { machines, images } = found;
  return machines.flatMap((guest) => {
    const { vmId, host, name, tags } = guest;
    const node = mayBeUnused(guest, found, own) ? nodeOfSpareVm(tags) : undefined;
    const isTagged = ownerByTag(tags, own.owner, vmId) === 'ours';
    if (node === undefined || !(isTagged || own.nodes.has(node) || own.nodesInState.has(node))) return [];
    const disks = images.filter((image) => image.vmId === vmId);
    return disks.map(({ volid, size, created }): Leftover => {
      const evidence = `${node} no longer uses it; VM ${vmId} (${name}) owns it`;
      const remedy = destroying(guest, 'all disks of that VM', found, own);
      return { kind: 'data disk', name: volid, where: host, verdict: 'stale', evidence, remedy, size, created };
    });
  });
}

/** Not if it has the ownership tag of another cluster, or if another VM has one of its disks: the state may lack that node. */
function mayBeUnused(guest: Guest, { machines }: Evidence, own: OwnedByStack): boolean {
  return !isOthers(guest, own) && !machines.some(({ usesDisksOf = [] }) => usesDisksOf.includes(guest.vmId));
}

function isOthers({ vmId, tags }: Pick<Guest, 'vmId' | 'tags'>, { owner }: OwnedByStack): boolean {
  return ['other cluster', 'copy'].includes(ownerByTag(tags, owner, vmId));
}

/** The advice for a VM that nothing proves to be ours. Undefined for one that has our ownership tag. */
function untaggedVmAdvice({ vmId, host, tags }: Guest, { owner }: OwnedByStack): string | undefined {
  if (ownerByTag(tags, owner, vmId) === 'ours') return undefined;
  const doubt = `VM ${vmId} has no ownership tag of this cluster, so it may belong to another one`;
  if (owner === undefined) return doubt;
  return `${doubt}. If you know that it does not, run on ${host}: qm set ${vmId} --tags ${shellWord(withOwnershipTag(tags, owner, vmId).join(';'))}`;
}

function destroying(guest: Guest, what: string, { unknown }: Evidence, own: OwnedByStack): string {
  const { vmId, host } = guest;
  if (unknown.length > 0) return 'a guest that cannot be read may still use it';
  return (
    untaggedVmAdvice(guest, own) ??
    `to delete ${what} for good, on ${host}: qm set ${vmId} --protection 0 && qm destroy ${vmId}`
  );
}

/** Undefined if its node still uses the disk. */
function whyUnused(
  disk: { node: string; slot: number },
  { vmId: holderId, host }: Guest,
  { machines, images }: Evidence,
  own: OwnedByStack,
): { why: string; nextUser: string } | undefined {
  const { node, slot } = disk;
  if (!own.nodes.has(node) && !own.nodesInState.has(node))
    return { why: 'is no longer in the stack file', nextUser: `a new node named ${node}` };
  if (own.nodes.has(node) && !own.dataDisks.has(diskHolderName(disk)))
    return {
      why: `has no data disk ${keyOf({ slot })} any more`,
      nextUser: `if its dataDisk lists the disk again, ${node}`,
    };
  // A disk on local storage cannot follow its node to another host.
  const current = machines.find(({ vmId }) => vmId === own.nodes.get(node))?.host ?? host;
  const isLocal = images.some((image) => image.vmId === holderId && !image.shared);
  const hasOther = machines.some(
    (other) => other.host === current && isDeepStrictEqual(diskOfHolder(other.tags, own.cluster), disk),
  );
  if (current === host || !(isLocal || hasOther)) return undefined;
  return { why: `has another one on ${current} now`, nextUser: `if it moves back, ${node}` };
}

/**
 * Templates of unused releases. Only templates of this stack are listed: those with an id in its range, its tags, and
 * the name that the stack gives to a template with this id and release.
 */
function judgeTemplates(found: Evidence, own: OwnedByStack): Leftover[] {
  return found.machines.flatMap((guest) => {
    const release = releaseInDescription(guest.description);
    if (!guest.template || release === undefined || !isOurs(guest, release, own)) return [];
    return isUsed(guest, release, found, own) ? [] : [judged(guest, release, found, own)];
  });
}

function isOurs({ vmId, name, tags }: Guest, release: string, own: OwnedByStack): boolean {
  const nameOf = own.templates.get(vmId);
  return (
    nameOf?.(release) === name &&
    tags.includes('prox-ops') &&
    tags.includes('template') &&
    !isOthers({ vmId, tags }, own)
  );
}

function isUsed({ vmId }: Guest, release: string, { bases, machines, jobs }: Evidence, own: OwnedByStack): boolean {
  const hasLinkedClone = [...bases].some((base) => new RegExp(`[:/]base-${vmId}-`).test(base));
  const runs = machines.some(({ template, description }) => !template && releaseInDescription(description) === release);
  return own.releases.has(release) || own.inState.has(vmId) || hasLinkedClone || runs || jobs.has(vmId);
}

function judged(guest: Guest, release: string, found: Evidence, own: OwnedByStack): Leftover {
  const { vmId, host, name } = guest;
  const disks = found.images.filter((image) => image.vmId === vmId);
  const doubt =
    untaggedVmAdvice(guest, own) ??
    (guest.protected ? `it is protected: qm set ${vmId} --protection 0, then run the same command again` : undefined);
  const verdict: LeftoverVerdict = found.unknown.length > 0 ? 'unknown' : doubt === undefined ? 'orphan' : 'stale';
  const proof = `Talos ${release} is not in the stack file and no guest runs it; id, name and tags are those of this stack's templates; no linked clone, no job, not in the state`;
  return {
    kind: 'template',
    name: `${vmId} ${name}`,
    where: host,
    verdict,
    evidence: verdict === 'unknown' ? found.unknown.join('; ') : proof,
    size: sum(uniqBy(disks, ({ volid }) => volid).map(({ size }) => size)),
    created: guest.created ?? disks.find((disk) => disk.created !== undefined)?.created,
    ...(verdict === 'stale' && doubt !== undefined && { remedy: doubt }),
    ...(verdict === 'orphan' && { target: { kind: 'vm' as const, host, vmId, name } }),
  };
}
