import assert from 'node:assert/strict';
import { tagsIn } from '@prox-ops/operations/clients/proxmox/options';
import { ownershipTagsIn } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import type { EngineLab } from './engine-lab';

/** Of each VM, template and holder. */
export function ownershipTags({ lab }: EngineLab) {
  const vms = lab.parts.proxmox.site.vms.all();
  return vms.map(({ vmid, config }) => ({ vmid, tags: ownershipTagsIn(tagsIn(config['tags'])) }));
}

/** Asserts that each has one ownership tag, with its own id. @returns the owner that they have in common. */
export function assertAllTagged(engine: EngineLab): string {
  const found = ownershipTags(engine);
  const owner = found[0]?.tags[0]?.owner ?? assert.fail('no ownership tag');
  assert.deepEqual(
    found,
    found.map(({ vmid }) => ({ vmid, tags: [{ owner, vmId: vmid }] })),
  );
  return owner;
}
