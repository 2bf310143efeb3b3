import assert from 'node:assert/strict';
import type { ClusterSnapshot as Snapshot } from '@prox-ops/operations/preflight/snapshot';
import { validate } from '../../../config/validate';
import { copyableNodes, linkableNodes } from '../../../driver/rollout/methods/diskCopies';
import { twoHosts, type Edits } from '../../support/two-hosts';

describe('the nodes that get linked clones', () => {
  /** @param kinds of the storages, by HOST/NAME. */
  function linkable(kinds: Record<string, string>, edits: Edits = {}, nodes = linkableNodes): string[] {
    const storages = Object.entries(kinds).map(([place, kind]) => {
      const [host, name] = place.split('/');
      return { host, name, kind };
    });
    const config = validate(twoHosts({ 'proxmox.storage': 'ceph', ...edits }));
    return nodes(config, { proxmox: { value: { storages } } } as Snapshot);
  }

  it('are those on LVM-thin', () => {
    assert.deepEqual(linkable({ 'odin/ceph': 'rbd', 'thor/ceph': 'lvmthin' }), ['work-1']);
  });

  for (const kind of ['zfspool', 'rbd', 'dir', 'nfs', 'lvm'])
    it(`are not on ${kind}`, () => assert.deepEqual(linkable({ 'thor/ceph': kind, 'thor/zfs': 'lvmthin' }), []));

  it('are on the storage of their template', () => {
    const thin = { 'thor/ceph': 'lvmthin', 'thor/zfs': 'lvmthin' };
    assert.deepEqual(linkable(thin, { 'nodes.work-1.storage': 'zfs' }), []);
    assert.deepEqual(linkable(thin, { 'proxmox.hosts.1.storage': 'zfs' }), ['work-1']);
  });

  for (const kind of ['zfspool', 'rbd', 'lvmthin', 'dir', 'nfs', 'lvm'])
    it(`take a disk that was copied before the drain on ${kind} only if that is ZFS or Ceph`, () => {
      const expected = kind === 'zfspool' || kind === 'rbd' ? ['work-1'] : [];
      assert.deepEqual(linkable({ 'thor/ceph': kind }, {}, copyableNodes), expected);
    });

  it('are none if the storages are not known', () => {
    for (const snapshot of [{ unbuilt: 'no etcd' }, { proxmox: { trouble: 'no answer' } } as Snapshot])
      assert.deepEqual(linkableNodes(validate(twoHosts()), snapshot), []);
  });
});
