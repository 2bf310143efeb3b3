import { templateName } from '../../config/plan';
import { noEvidence, type Evidence } from '../../driver/features/orphans/evidence';
import type { Guest } from '../../driver/features/orphans/evidence';
import type { OwnedByStack } from '../../driver/features/orphans/own';
import type { Image, StoredFile } from '../../driver/features/orphans/evidence';
import { OWNER } from './guests';

/** Cluster `lab` with workers w1 and w2 (VMs 8001 and 8002) on thor, Talos v1.11.3, templates 9000 and 9002. */
export const OWN: OwnedByStack = {
  cluster: 'lab',
  owner: OWNER,
  nodes: new Map([
    ['w1', 8001],
    ['w2', 8002],
  ]),
  planned: new Set([8001, 8002]),
  inState: new Set(),
  nodesInState: new Set(),
  volumesInState: new Set(),
  filesInState: new Set(),
  releases: new Set(['v1.11.3']),
  templates: new Map([
    [9000, (talos) => templateName(talos, 'standard', 'thor')],
    [9002, (talos) => templateName(talos, 'standard', 'odin')],
  ]),
  imageStorages: new Set(['local']),
  dataDisks: new Set(['w1-data', 'w2-data']),
  exclusive: new Set(['ceph']),
  uuidOf: (node) => `uuid-of-${node}`,
};

/** Evidence that is empty except for the given fields. */
export function evidence(more: Partial<Evidence> = {}): Evidence {
  return { ...noEvidence(), ...more };
}

export function image(vmId: number, more: Partial<Image> = {}): Image {
  return { volid: `ceph:vm-${vmId}-disk-0`, vmId, storage: 'ceph', host: 'thor', shared: true, size: 1, ...more };
}

export function file(volid: string, content: StoredFile['content']): StoredFile {
  return { volid, content, storage: 'local', host: 'thor', shared: false, size: 1 };
}

export function guest(vmId: number, more: Partial<Guest> = {}): Guest {
  const name = `vm-${vmId}`;
  return {
    vmId,
    host: 'thor',
    name,
    template: false,
    uuid: '',
    description: '',
    tags: [],
    protected: false,
    ...more,
  };
}
