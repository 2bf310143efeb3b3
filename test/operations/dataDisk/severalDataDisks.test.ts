import assert from 'node:assert/strict';
import { parseDataDisk } from '../../../operations/src/clients/talosOutput';
import { handOver, handOverProblem, reattachAndStart } from '../../../operations/src/dataDisk/handOver';
import { provideVolume } from './provideVolume';
import { withDataDisk } from '../../../operations/src/dataDisk/custody';
import { diskOfHolder, type Api } from '../../../operations/src/dataDisk/holder';
import { refuseOwnedDisk } from '../../../operations/src/dataDisk/ownedDisk';
import { Lab } from '../../lab/proxmox/harness';
import { labApi } from '../support/labApi';

const NODE = { cluster: 'home', node: 'work-1', vmId: 8004, host: 'odin' };
const BOTH = { ...NODE, slots: [1, 2] };

describe('several data disks of a node', () => {
  let lab: Lab;
  beforeEach(async () => (lab = await Lab.start()));
  afterEach(() => lab.close());

  const api = labApi(() => lab);
  const provide = (slot: number) =>
    provideVolume(api, { ...NODE, slot, storage: 'local-lvm', size: 20, description: 'next' }, { is: 'replaced' });
  const create = (disks: Record<string, string>, vmid = 8004) =>
    lab.cluster.byHand.create({
      name: 'work-1',
      vmid,
      host: 'odin',
      options: { scsi0: 'vms-ceph:8', ...disks },
      running: true,
    });
  const dataDisks = () => lab.cluster.hardware(8004)!.disks.slice(1);

  it('move to their holders and return to their slots, also if the run stops between two disks', async () => {
    create({ scsi1: 'local-lvm:20', scsi2: 'vms-ceph:20' });
    for (const { slot, content } of dataDisks()) content.state['photos'] = slot;
    await assert.rejects(refuseOwnedDisk(api, { ...BOTH, slot: 2 }), /VM 8004 owns it/);
    const volumes = [await provide(1), await provide(2)];
    assert.deepEqual(volumes, ['local-lvm:vm-1008004-disk-0', 'vms-ceph:vm-2008004-disk-0']);
    const task: Api['task'] = (host, method, path) =>
      path.includes('disk=scsi2') ? Promise.reject(new Error('killed')) : api.task(host, method, path);
    await assert.rejects(handOver({ ...api, task }, BOTH), /killed/);
    assert.equal(await handOver(api, BOTH), volumes.join(', '));
    await reattachAndStart(api, BOTH);
    assert.deepEqual(
      dataDisks().map(({ volid, content }) => [volid, content.state['photos']]),
      [
        [volumes[0], 'scsi1'],
        [volumes[1], 'scsi2'],
      ],
    );
  });

  it('return to other buses with their serial numbers and options, if the VM stays', async () => {
    create({ virtio1: 'local-lvm:20,serial=photos,iothread=1', sata1: 'vms-ceph:20,cache=writeback' });
    const [user, config] = [{ ...NODE, slots: [101, 201] }, () => lab.cluster.site.vms.find(8004)!.config];
    const [virtio, sata] = (await handOver(api, user)).split(', ');
    await reattachAndStart(api, user);
    assert.equal(config().virtio1, `${virtio},iothread=1,serial=photos,size=20G`);
    assert.equal(config().sata1, `${sata},cache=writeback,size=20G`);
    const { name, tags = '' } = lab.cluster.site.vms.find(101_008_004)!.config;
    assert.deepEqual(
      [name, diskOfHolder(tags.split(';'), 'home')],
      ['work-1-data-virtio1', { node: 'work-1', slot: 101 }],
    );
  });

  it('are attached with options that their bus has, if nothing says which they had', async () => {
    create({});
    const volumes = [await provide(100), await provide(200)];
    await api.task('odin', 'POST', '/nodes/odin/qemu/8004/status/stop');
    await reattachAndStart(api, { ...NODE, slots: [100, 200] });
    const { virtio0, sata0 } = lab.cluster.site.vms.find(8004)!.config;
    assert.deepEqual([virtio0?.split(',')[0], sata0?.split(',')[0]], volumes);
  });

  it('are recognised on every bus and with any serial number, unlike the system disk', () => {
    const scsi = (serial: string, lun: number) => [
      `/by-id/scsi-0QEMU_QEMU_HARDDISK_${serial}`,
      `/by-path/pci-0000:01:02.0-scsi-0:0:0:${lun}`,
    ];
    const links = {
      vda: [],
      vdb: [],
      sda: scsi('photos', 1),
      sdb: scsi('pvc', 2),
      sdc: ['/by-id/ata-QEMU_HARDDISK_QM00007'],
    };
    const listed = (specs: [string, object][]) =>
      specs.map(([id, spec]) => JSON.stringify({ metadata: { id }, spec }, null, 4)).join('\n');
    const disks = listed(Object.entries(links).map(([id, symlinks]) => [id, { symlinks }]));
    const state: [string, object] = ['vda5', { parent: 'vda', partition_label: 'STATE', uuid: 'state' }];
    const volumes = listed([state, ...Object.keys(links).map((uuid): [string, object] => [uuid, { uuid }])]);
    assert.deepEqual(
      [101, 1, 201].map((slot) => parseDataDisk(disks, volumes, [slot])),
      [['vdb'], ['sda'], ['sdc']],
    );
  });

  it('are all checked before the VM is shut down', async () => {
    create({ scsi1: await provide(1), scsi2: await provide(2) });
    create({ scsi5: await provide(2) }, 500);
    await assert.rejects(handOver(api, BOTH), /also uses .*vm-2008004-disk-0/);
    assert.equal(lab.cluster.running(8004), true);
  });

  it('stop a replacement whose next VM would lack one of them', async () => {
    create({ scsi1: await provide(1), scsi2: await provide(2) });
    assert.equal(await handOverProblem(api, { ...NODE, slots: [1, 2, 3] }), undefined);
    assert.match((await handOverProblem(api, NODE))?.advice ?? '', /qm set 8004 --delete scsi2/);
    await assert.rejects(handOver(api, NODE), { advice: /qm set 8004 --delete scsi2/ });
  });

  it('must all exist for a rebuild, and be attached before the node returns to service', async () => {
    create({ scsi1: await provide(1) });
    assert.deepEqual(await withDataDisk(api, [BOTH]), []);
    await provide(2);
    assert.deepEqual(await withDataDisk(api, [BOTH]), ['work-1']);
    await assert.rejects(reattachAndStart(api, BOTH), /VM 8004 has no disk as scsi2/);
  });

  it('are recognised by their contents, unlike volumes of pods in other slots', () => {
    const ids = ['drive-scsi0', 'data', 'data2', 'drive-scsi3', 'drive-scsi4'];
    const listed = (spec: (id: string) => object): string =>
      ids.map((id) => JSON.stringify({ metadata: { id }, spec: spec(id) }, null, 4)).join('\n');
    const disks = listed((id) => ({ symlinks: [`/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_${id}`] }));
    assert.deepEqual(
      parseDataDisk(
        disks,
        listed((uuid) => ({ uuid })),
        [1, 2, 3],
      ),
      ['data', 'data2', 'drive-scsi3'],
    );
  });
});
