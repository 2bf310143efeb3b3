import { uniqBy } from 'es-toolkit/array/uniqBy';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import type { Evidence, Image, StorageVolume } from './evidence';
import type { Kind, Leftover } from './leftover';
import type { OwnedByStack } from './own';

/**
 * Disk images without an owner. None is deleted: Proxmox records only a VM id for a volume, and another VM may have had one of
 * the stack's ids.
 */
export function judgeImages(found: Evidence, own: OwnedByStack): Leftover[] {
  return once(found.images)
    .filter((image) => !hasOwner(image, found, own))
    .map((image): Leftover => {
      const { vmId, storage, host } = image;
      const proof = `no guest ${vmId} in the cluster or on any host; not in a guest's configuration, a job or the state; not a base image`;
      const foreign = own.planned.has(vmId) ? undefined : `no guest ${vmId}; this stack does not use the id`;
      const { target, ...leftover } = judged('disk image', image, found, own, { proof, foreign });
      if (!target && leftover.verdict !== 'stale') return leftover;
      return {
        ...leftover,
        verdict: 'stale',
        evidence: `${proof}; but another VM${image.shared ? ' or Proxmox cluster' : ''} may have had the id ${vmId}`,
        remedy: `if you know whose it was, and no one needs its data, remove it in Proxmox (${host}, ${storage}, VM Disks)`,
      };
    });
}

function hasOwner({ volid, vmId }: Image, { guests, bases, attached, jobs }: Evidence, own: OwnedByStack): boolean {
  const isInState = own.inState.has(vmId) || own.volumesInState.has(volid);
  return guests.has(vmId) || isInState || bases.has(volid) || attached.has(volid) || jobs.has(vmId);
}

/**
 * Snippets that no guest uses. prox-ops creates none, but the tool that built an adopted cluster may have. These have
 * the id of one of the stack's VMs in their name (`vm-8001-user.yaml`), or the names of the cluster and a node.
 */
export function judgeSnippets(found: Evidence, own: OwnedByStack): Leftover[] {
  return once(found.files.filter(({ content }) => content === 'snippets'))
    .filter(({ volid }) => !found.attached.has(volid))
    .flatMap((snippet) => {
      const whose = snippetOwner(snippet.volid, own);
      if (whose?.vmId !== undefined && found.guests.has(whose.vmId)) return [];
      const foreign = whose === undefined ? 'no guest uses it; its name does not belong to this stack' : undefined;
      const proof = `${whose?.why ?? ''}; no guest or snapshot uses it`;
      return [judged('snippet', snippet, found, own, { proof, foreign })];
    });
}

function snippetOwner(volid: string, own: OwnedByStack): { why: string; vmId?: number } | undefined {
  const name = volid.slice(volid.lastIndexOf('/') + 1);
  const vmId = Number(/^vm-(\d+)-/.exec(name)?.[1]);
  if (own.planned.has(vmId)) return { why: `created for VM ${vmId} of this stack, which does not exist`, vmId };
  const names = (wanted: string) => new RegExp(`(^|[-_.])${RegExp.escape(wanted)}($|[-_.])`).test(name);
  const node = [...own.nodes.keys()].find(names);
  if (node === undefined || !names(own.cluster)) return undefined;
  return { why: `its name contains ${node} and cluster ${own.cluster}` };
}

/** File names of downloads in components/nodeTemplates.ts. */
const BOOT_IMAGE = /:(?:import|iso)\/talos-(v\d[\w.-]*)-([0-9a-f]{12})(?:\.[a-z\d-]+\.(?:raw|qcow2)|\.\w+)$/;

/**
 * Downloaded images of unused releases. The description of a guest or template has the release and schematic that it
 * was created from, so images that another stack uses are not listed.
 */
export function judgeBootImages(found: Evidence, own: OwnedByStack): Leftover[] {
  const files = found.files.filter(({ content, storage }) => content !== 'snippets' && own.imageStorages.has(storage));
  return once(files).flatMap((file) => {
    const [, release = '', schematic = ''] = BOOT_IMAGE.exec(file.volid) ?? [];
    if (release === '' || own.releases.has(release)) return [];
    if (own.filesInState.has(`${file.host} ${file.volid}`) || found.attached.has(file.volid)) return [];
    const origin = `Talos ${release}, schematic ${schematic}`;
    if (found.machines.some(({ description }) => description.startsWith(origin))) return [];
    const proof = `${origin}: not in the stack file; no guest was created from it or has it in its configuration; not in the state`;
    return [judged('boot image', file, found, own, { proof, foreign: undefined })];
  });
}

/** Removes duplicates: every host lists the files of a shared storage. Files of local storages are different ones. */
function once<T extends StorageVolume>(volumes: T[]): T[] {
  return uniqBy(volumes, ({ volid, host, shared }) => (shared ? volid : `${host} ${volid}`));
}

/** @param proof that it has no owner. @param foreign why it does not belong to this stack. */
function judged(
  kind: Kind,
  { volid, host, shared, storage, size, created }: StorageVolume,
  { unknown }: Evidence,
  { exclusive }: OwnedByStack,
  { proof, foreign }: { proof: string; foreign: string | undefined },
): Leftover {
  const common = { kind, name: volid, where: shared ? 'every host' : host, size, created };
  if (foreign !== undefined) return { ...common, verdict: 'foreign', evidence: foreign };
  if (unknown.length > 0) return { ...common, verdict: 'unknown', evidence: unknown.join('; ') };
  // VM ids are only unique within one Proxmox cluster.
  if (shared && !exclusive.has(storage))
    return {
      ...common,
      verdict: 'stale',
      evidence: `${proof}; but ${storage} is shared storage, and another Proxmox cluster may use it`,
      remedy: `make sure that no other Proxmox cluster uses ${storage}, then: ${proxOps(`orphans --delete --exclusive ${storage}`)}`,
    };
  return { ...common, verdict: 'orphan', evidence: proof, target: { kind: 'file', host, storage, volid } };
}
