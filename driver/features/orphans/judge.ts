import { isDeepStrictEqual } from 'node:util';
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
  const judges = [judgeDataDisks, judgeImages, judgeSnippets, judgeBootImages, judgeTemplates];
  return judges.flatMap((one) => one(found, own)).sort(byKind);
}

/**
 * Data disks that are neither in the stack file nor in the state, or whose node moved to another host. They may have
 * the only copy of someone's data, so `--delete` never removes them.
 */
function judgeDataDisks(found: Evidence, own: Own): Leftover[] {
  return found.machines.flatMap(({ vmId, host, name, tags }) => {
    const held = diskOfHolder(tags, own.cluster);
    if (!held) return [];
    const { node, slot } = held;
    const isKnown = own.nodes.has(node) || own.nodesInState.has(node);
    const isDropped = own.nodes.has(node) && !own.dataDisks.has(holderName(held));
    const moved = isDropped
      ? `has no data disk scsi${slot} any more`
      : isKnown
        ? otherDisk(held, host, found, own)
        : undefined;
    const again = isDropped ? `if its dataDisk lists the disk again, ${node}` : `if it moves back, ${node}`;
    if (isKnown && moved === undefined) return [];
    const [disk] = found.images.filter((image) => image.vmId === vmId);
    return [
      {
        kind: 'data disk' as const,
        name: disk?.volid ?? `${vmId} ${name}`,
        where: host,
        verdict: 'stale' as const,
        evidence: `${node} had it and ${moved ?? 'is no longer in the stack file'}; VM ${vmId} (${name}) owns it`,
        remedy:
          `${isKnown ? again : `a new node named ${node}`} gets it back. To delete its data for good, on ${host}: ` +
          `qm set ${vmId} --protection 0 && qm destroy ${vmId}`,
        ...(disk && { size: disk.size, ...(disk.created !== undefined && { created: disk.created }) }),
      },
    ];
  });
}

/** Where the node has its disk now, if that is on another host: a disk on local storage could not follow it. */
function otherDisk(
  disk: { node: string; slot: number },
  host: string,
  { machines }: Evidence,
  own: Own,
): string | undefined {
  const current = machines.find(({ name }) => name === disk.node)?.host;
  const hasOther = machines.some(
    (other) =>
      other.host === current && other.host !== host && isDeepStrictEqual(diskOfHolder(other.tags, own.cluster), disk),
  );
  return hasOther ? `has another one on ${current} now` : undefined;
}

/**
 * Templates of unused releases. Only templates of this stack are listed: those with an id in its range, its tags, and
 * the name that the stack gives to a template with this id and release.
 */
function judgeTemplates(found: Evidence, own: Own): Leftover[] {
  return found.machines.flatMap((guest) => {
    const release = releaseInDescription(guest.description);
    if (!guest.template || release === undefined || !isOurs(guest, release, own)) return [];
    return user(guest, release, found, own) === undefined ? [judged(guest, release, found)] : [];
  });
}

function isOurs({ vmId, name, tags }: Guest, release: string, own: Own): boolean {
  const nameOf = own.templates.get(vmId);
  return nameOf?.(release) === name && tags.includes('prox-ops') && tags.includes('template');
}

function user({ vmId }: Guest, release: string, found: Evidence, own: Own): string | undefined {
  if (own.releases.has(release)) return `release ${release} of the stack file`;
  if (own.inState.has(vmId)) return 'the state';
  const linked = [...found.bases].find((base) => new RegExp(`[:/]base-${vmId}-`).test(base));
  if (linked !== undefined) return 'a linked clone';
  const running = found.machines.find(
    ({ template, description }) => !template && releaseInDescription(description) === release,
  );
  return running === undefined ? found.jobs.get(vmId) : `${running.name} runs ${release}`;
}

function judged(guest: Guest, release: string, found: Evidence): Leftover {
  const { vmId, host, name } = guest;
  const disks = found.images.filter((image) => image.vmId === vmId);
  const verdict: Verdict = found.unknown.length > 0 ? 'unknown' : guest.protected ? 'stale' : 'orphan';
  const proof = `Talos ${release} is not in the stack file and no guest runs it; id, name and tags are those of this stack's templates; no linked clone, no job, not in the state`;
  const created = guest.created ?? disks.find((disk) => disk.created !== undefined)?.created;
  return {
    kind: 'template',
    name: `${vmId} ${name}`,
    where: host,
    verdict,
    evidence: verdict === 'unknown' ? found.unknown.join('; ') : proof,
    size: disks
      .filter((disk, index) => disks.findIndex(({ volid }) => volid === disk.volid) === index)
      .reduce((sum, { size }) => sum + size, 0),
    ...(created !== undefined && { created }),
    ...(verdict === 'stale' && {
      remedy: `it is protected: qm set ${vmId} --protection 0, then run the same command again`,
    }),
    ...(verdict === 'orphan' && { target: { kind: 'vm' as const, host, vmId } }),
  };
}
