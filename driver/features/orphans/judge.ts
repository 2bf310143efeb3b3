import { isDeepStrictEqual } from 'node:util';
import { nodeOfSpareVm } from '@prox-ops/operations/dataDisk/earlierDisk';
import { diskOfHolder } from '@prox-ops/operations/dataDisk/holder';
import { holderName } from '@prox-ops/operations/clients/diskSlots';
import { releaseInDescription } from '../../../config/plan';
import type { Evidence, Guest } from './evidence';
import { judgeBootImages, judgeImages, judgeSnippets } from './judgeVolumes';
import { byKind, type Leftover, type Verdict } from './leftover';
import type { Own } from './own';

/**
 * Volumes and templates on Proxmox without an owner. If one source could not be read, nothing counts as an orphan.
 * Pure.
 */
export function judge(found: Evidence, own: Own): Leftover[] {
  const judges = [judgeDataDisks, judgeOldDisks, judgeImages, judgeSnippets, judgeBootImages, judgeTemplates];
  return judges.flatMap((one) => one(found, own)).sort(byKind);
}

/**
 * Data disks that are neither in the stack file nor in the state, or whose node moved to another host. They may have
 * the only copy of someone's data, so `--delete` never removes them.
 */
function judgeDataDisks(found: Evidence, own: Own): Leftover[] {
  return found.machines.flatMap(({ vmId, host, name, tags }): Leftover | [] => {
    const held = diskOfHolder(tags, own.cluster);
    const unused = held && whyUnused(held, host, found, own);
    if (!unused) return [];
    const disk = found.images.find((image) => image.vmId === vmId);
    return {
      kind: 'data disk',
      name: disk?.volid ?? `${vmId} ${name}`,
      where: host,
      verdict: 'stale',
      evidence: `${held.node} had it and ${unused.why}; VM ${vmId} (${name}) owns it`,
      remedy: `${unused.nextUser} gets it back. To delete its data for good, ${destroying(vmId, host)}`,
      size: disk?.size,
      created: disk?.created,
    };
  });
}

/** What a node had before its disk was moved or restored. Nothing uses it, but it may be newer than the restored copy. */
function judgeOldDisks({ machines, images }: Evidence, own: Own): Leftover[] {
  return machines.flatMap(({ vmId, host, name, tags }) => {
    const node = nodeOfSpareVm(tags);
    if (node === undefined || !(own.nodes.has(node) || own.nodesInState.has(node))) return [];
    const disks = images.filter((image) => image.vmId === vmId);
    return disks.map(({ volid, size, created }): Leftover => {
      const evidence = `${node} no longer uses it; VM ${vmId} (${name}) owns it`;
      const remedy = `to delete all disks of that VM for good, ${destroying(vmId, host)}`;
      return { kind: 'data disk', name: volid, where: host, verdict: 'stale', evidence, remedy, size, created };
    });
  });
}

function destroying(vmId: number, host: string): string {
  return `on ${host}: qm set ${vmId} --protection 0 && qm destroy ${vmId}`;
}

/** Undefined if its node still uses the disk. */
function whyUnused(
  disk: { node: string; slot: number },
  host: string,
  { machines }: Evidence,
  own: Own,
): { why: string; nextUser: string } | undefined {
  const { node, slot } = disk;
  if (!own.nodes.has(node) && !own.nodesInState.has(node))
    return { why: 'is no longer in the stack file', nextUser: `a new node named ${node}` };
  if (own.nodes.has(node) && !own.dataDisks.has(holderName(disk)))
    return { why: `has no data disk scsi${slot} any more`, nextUser: `if its dataDisk lists the disk again, ${node}` };
  // A disk on local storage cannot follow its node to another host.
  const current = machines.find(({ name }) => name === node)?.host;
  const hasOther = machines.some(
    (other) =>
      other.host === current && other.host !== host && isDeepStrictEqual(diskOfHolder(other.tags, own.cluster), disk),
  );
  return hasOther ? { why: `has another one on ${current} now`, nextUser: `if it moves back, ${node}` } : undefined;
}

/**
 * Templates of unused releases. Only templates of this stack are listed: those with an id in its range, its tags, and
 * the name that the stack gives to a template with this id and release.
 */
function judgeTemplates(found: Evidence, own: Own): Leftover[] {
  return found.machines.flatMap((guest) => {
    const release = releaseInDescription(guest.description);
    if (!guest.template || release === undefined || !isOurs(guest, release, own)) return [];
    return isUsed(guest, release, found, own) ? [] : [judged(guest, release, found)];
  });
}

function isOurs({ vmId, name, tags }: Guest, release: string, own: Own): boolean {
  const nameOf = own.templates.get(vmId);
  return nameOf?.(release) === name && tags.includes('prox-ops') && tags.includes('template');
}

function isUsed({ vmId }: Guest, release: string, { bases, machines, jobs }: Evidence, own: Own): boolean {
  const hasLinkedClone = [...bases].some((base) => new RegExp(`[:/]base-${vmId}-`).test(base));
  const runs = machines.some(({ template, description }) => !template && releaseInDescription(description) === release);
  return own.releases.has(release) || own.inState.has(vmId) || hasLinkedClone || runs || jobs.has(vmId);
}

function judged(guest: Guest, release: string, found: Evidence): Leftover {
  const { vmId, host, name } = guest;
  const disks = found.images.filter((image) => image.vmId === vmId);
  const verdict: Verdict = found.unknown.length > 0 ? 'unknown' : guest.protected ? 'stale' : 'orphan';
  const proof = `Talos ${release} is not in the stack file and no guest runs it; id, name and tags are those of this stack's templates; no linked clone, no job, not in the state`;
  return {
    kind: 'template',
    name: `${vmId} ${name}`,
    where: host,
    verdict,
    evidence: verdict === 'unknown' ? found.unknown.join('; ') : proof,
    size: disks
      .filter((disk, index) => disks.findIndex(({ volid }) => volid === disk.volid) === index)
      .reduce((sum, { size }) => sum + size, 0),
    created: guest.created ?? disks.find((disk) => disk.created !== undefined)?.created,
    ...(verdict === 'stale' && {
      remedy: `it is protected: qm set ${vmId} --protection 0, then run the same command again`,
    }),
    ...(verdict === 'orphan' && { target: { kind: 'vm' as const, host, vmId } }),
  };
}
