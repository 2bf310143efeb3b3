import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import { configuredMounts } from '../../../operations/src/storage/configuredMounts';

function mountsWith(match: string, volume: object = {}, kubelet: object = {}): string[] {
  const data = { kind: 'UserVolumeConfig', name: 'data', provisioning: { diskSelector: { match } }, ...volume };
  return configuredMounts(
    [{ version: 'v1alpha1', machine: { kubelet } }, data].map((one) => stringify(one)).join('---\n'),
  );
}

describe('the mounts of a machine configuration', () => {
  for (const match of [
    "disk.transport == 'virtio' && !system_disk",
    "disk.symlinks.exists(link, link.endsWith('_data2') || link.endsWith('-scsi2'))",
  ])
    it(`has a user volume with the selector ${match}`, () => assert.deepEqual(mountsWith(match), ['/var/mnt/data']));

  for (const match of [
    'system_disk',
    "disk.transport == 'virtio'",
    'disk.size > 10u * GiB || disk.rotational && !system_disk',
    '!(disk.rotational && !system_disk && disk.readonly)',
    "disk.symlinks.exists(link, link.endsWith('-scsi0'))",
  ])
    it(`leaves out one that may be on the system disk: ${match}`, () => assert.deepEqual(mountsWith(match), []));

  it('leaves out an encrypted one, whose key may be lost with the VM', () => {
    assert.deepEqual(mountsWith('!system_disk', { encryption: { keys: [{ tpm: {} }] } }), []);
  });

  it('leaves out one whose mount point the kubelet may write to', () => {
    const withMount = (destination: string) => mountsWith('!system_disk', {}, { extraMounts: [{ destination }] });
    for (const path of ['/var/mnt', '/var/mnt/data/', '/var/mnt/data/photos']) assert.deepEqual(withMount(path), []);
    assert.deepEqual(withMount('/var/mnt/database'), ['/var/mnt/data']);
  });
});
