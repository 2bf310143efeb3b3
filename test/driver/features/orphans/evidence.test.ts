import assert from 'node:assert/strict';
import { ProxmoxError, type ProxmoxClient } from '@prox-ops/operations/clients/proxmox/client';
import { gatherProxmox } from '../../../../driver/features/orphans/gather';

const ONE_HOST: Record<string, unknown> = {
  '/access/permissions?path=/vms': { '/vms': { 'VM.Audit': 1 } },
  '/cluster/resources': [
    { type: 'node', node: 'thor', status: 'online' },
    { type: 'qemu', vmid: 105, node: 'thor' },
  ],
  '/cluster/replication': [{ guest: 7 }],
  '/cluster/backup': [{ vmid: '8,9' }, { all: 1 }],
  '/nodes/thor/qemu': [{ vmid: 105, name: 'a', template: 1 }],
  '/nodes/thor/qemu/105/config': {
    name: 'a',
    cores: 2,
    protection: 1,
    description: 'Talos v1.11.3, schematic abc',
    tags: 'prox-ops;template',
    meta: 'creation-qemu=10.1.2,ctime=1700000000',
    smbios1: 'base64=1,uuid=ABCDEF00-0000-4000-8000-000000000000',
    hostpci1: '0000:02:00.0',
    scsi0: 'ceph:vm-105-disk-0,size=10G',
    unused0: 'ceph:vm-8001-disk-0',
    cicustom: 'user=local:snippets/user.yaml,network=local:snippets/network.yaml',
    hookscript: 'local:snippets/hook.pl',
  },
  '/nodes/thor/qemu/105/snapshot': [{ name: 'before' }, { name: 'current' }],
  '/nodes/thor/qemu/105/snapshot/before/config': { cicustom: 'user=local:snippets/old.yaml' },
  '/nodes/thor/lxc': [],
  '/nodes/thor/storage': [
    { storage: 'ceph', shared: 1, enabled: 1, content: 'images,rootdir' },
    { storage: 'local', shared: 0, enabled: 1, content: 'import,snippets,backup' },
    { storage: 'off', shared: 0, enabled: 0, content: 'images' },
  ],
  '/nodes/thor/storage/ceph/content?content=images': [
    { volid: 'ceph:vm-8001-disk-0', size: 5, ctime: '1' },
    { volid: 'ceph:base-9000-disk-0/vm-105-disk-0', size: 5, parent: 'base-9000-disk-0' },
  ],
  '/nodes/thor/storage/local/content?content=import': [{ volid: 'local:import/x.raw', size: 6 }],
  '/nodes/thor/storage/local/content?content=snippets': [{ volid: 'local:snippets/user.yaml', size: 7 }],
};

/** Like Proxmox, returns an error for unknown paths. */
function proxmox(answers: Record<string, unknown>): ProxmoxClient {
  const get = (path: string): Promise<unknown> =>
    path in answers
      ? Promise.resolve(answers[path])
      : Promise.reject(new ProxmoxError(`Proxmox GET ${path}: 595`, 595));
  return { get } as unknown as ProxmoxClient;
}

describe('orphans: the evidence from Proxmox', () => {
  it('asks only once for a shared storage that does not answer', async () => {
    const storages = [{ storage: 'nfs', shared: 1, content: 'images,iso' }];
    const { unknown } = await gatherProxmox(
      proxmox({
        '/cluster/resources': ['thor', 'odin'].map((node) => ({ type: 'node', node, status: 'online' })),
        '/nodes/thor/storage': storages,
        '/nodes/odin/storage': storages,
      }),
    );
    assert.equal(unknown.filter((line) => line.includes('/nfs/content')).length, 1);
  });

  it('includes guests, the volumes in their configurations and snapshots, storages and jobs', async () => {
    const found = await gatherProxmox(proxmox(ONE_HOST));
    assert.deepEqual(found.unknown, []);
    const [guest] = found.machines;
    assert.deepEqual(guest, {
      vmId: 105,
      host: 'thor',
      name: 'a',
      template: true,
      uuid: 'abcdef00-0000-4000-8000-000000000000',
      description: 'Talos v1.11.3, schematic abc',
      tags: ['prox-ops', 'template'],
      protected: true,
      created: 1_700_000_000,
    });
    const snippets = ['user.yaml', 'network.yaml', 'hook.pl', 'old.yaml'].map((name) => `local:snippets/${name}`);
    for (const volid of [...snippets, 'ceph:vm-8001-disk-0']) assert.ok(found.attached.has(volid), volid);
    assert.deepEqual([...found.guests], [105]);
    assert.deepEqual(
      found.images.map(({ vmId, shared, created }) => [vmId, shared, created]),
      [
        [8001, true, 1],
        [105, true, undefined],
      ],
    );
    assert.deepEqual([...found.bases], ['ceph:base-9000-disk-0']);
    assert.deepEqual(
      found.files.map(({ volid, content }) => [volid, content]),
      [
        ['local:snippets/user.yaml', 'snippets'],
        ['local:import/x.raw', 'import'],
      ],
    );
    assert.deepEqual([...found.jobs], [7, 8, 9]);
  });

  it('lists every source that does not answer', async () => {
    for (const path of Object.keys(ONE_HOST)) {
      const { [path]: gone, ...rest } = ONE_HOST;
      assert.ok(gone);
      const { unknown } = await gatherProxmox(proxmox(rest));
      assert.equal(unknown.length, 1, path);
      assert.match(unknown[0] ?? '', /595/);
    }
  });

  it('is incomplete if the token may not see all guests', async () => {
    for (const privileges of [{}, { 'VM.Audit': 0 }]) {
      const { unknown } = await gatherProxmox(
        proxmox({ ...ONE_HOST, '/access/permissions?path=/vms': { '/vms': privileges } }),
      );
      assert.match(unknown.join(), /^the token: .*VM\.Audit on \/vms/);
    }
  });

  it('lists an offline host as unknown', async () => {
    const offline = { ...ONE_HOST, '/cluster/resources': [{ type: 'node', node: 'thor', status: 'offline' }] };
    assert.deepEqual((await gatherProxmox(proxmox(offline))).unknown, ['the host thor is offline']);
  });
});
