import assert from 'node:assert/strict';
import { provideVolume } from './provideVolume';
import type { Api } from '../../../operations/src/dataDisk/holder';
import { giveDiskBack, type RestoredDisk } from '../../../operations/src/dataDisk/restoredDisk';
import { diskBackupsCheck } from '../../../operations/src/verify/diskBackups';
import { plannedDrive } from '../../../operations/src/vmOptions/vmOptions';
import { Lab } from '../../lab/proxmox/harness';
import { resultText } from '../checks/context';
import { labApi } from '../support/labApi';

const HOLDER = 1_008_004;
const VOLUME = `local-lvm:vm-${HOLDER}-disk-0`;
const DISK: RestoredDisk = {
  ...{ cluster: 'home', node: 'w1', vmId: 8004, host: 'odin', storage: 'local-lvm', size: 20, description: '' },
  ...{ from: 900, vmName: 'w1', recorded: VOLUME, drive: (volume) => `${volume},backup=1,serial=data` },
};

describe("a data disk in Proxmox's backups", () => {
  let lab: Lab;
  const api = labApi(() => lab);
  before(async () => (lab = await Lab.start()));
  after(() => lab.close());
  const config = (vmid: number) => lab.cluster.site.vms.find(vmid)!.config;
  const volume = (drive = '') => lab.cluster.site.volumes.get(drive.split(',')[0]!, 'odin');
  const data = (drive?: string) => volume(drive).content.state['data'];

  /** What qmrestore leaves. */
  function restoreAs(vmid: number, storage = 'local-lvm'): void {
    const options = { scsi1: `${storage}:10`, onboot: '1', tags: 'prox-ops;home' };
    lab.cluster.byHand.create({ name: 'w1', vmid, host: 'odin', options });
    volume(config(vmid).scsi1).content.state['data'] = 'restored';
  }

  async function reset(): Promise<void> {
    for (const { vmid } of lab.cluster.site.vms.all()) lab.cluster.byHand.remove(vmid);
    lab.cluster.byHand.create({
      name: 'w1',
      vmid: 8004,
      host: 'odin',
      options: { scsi1: await provideVolume(api, DISK) },
    });
    volume(VOLUME).content.state['data'] = 'earlier';
    restoreAs(900);
  }
  beforeEach(reset);

  const LOSSES: Record<string, { lose: () => void; from?: number; earlier?: string }> = {
    'a damaged disk': { lose: () => undefined, earlier: 'earlier' },
    'a deleted disk': { lose: () => lab.cluster.site.volumes.free(volume(VOLUME)) },
    'a deleted holder': { lose: () => lab.cluster.byHand.remove(HOLDER) },
    "a restore over the node's VM": {
      lose: () => {
        lab.cluster.byHand.remove(8004);
        restoreAs(8004);
      },
      from: 8004,
      earlier: 'earlier',
    },
  };

  it('is attached with the options that its VM had', async () => {
    LOSSES["a restore over the node's VM"]!.lose();
    const own = { interface: 'scsi1', aio: 'native', iothread: false, discard: 'on', serial: 'data', backup: true };
    const drive = (volume: string) => plannedDrive({ disks: [{ interface: 'scsi0' }, own] }, 'scsi1', volume);
    await giveDiskBack(api, { ...DISK, from: 8004, drive });
    assert.match(config(8004).scsi1 ?? '', /aio=native.*serial=data/);
    assert.doesNotMatch(config(8004).scsi1 ?? '', /(iothread|ssd)=1/);
  });

  for (const [name, { lose, from = 900, earlier }] of Object.entries(LOSSES))
    it(`returns to its node after ${name}, wherever the first run is killed`, async () => {
      for (let writes = 1, left = -1; left < 0; writes++) {
        await reset();
        lose();
        left = writes;
        const killed = () => Promise.reject(new Error('killed'));
        const dying: Api = {
          ...api,
          call: (method, path) => (method !== 'GET' && left-- <= 0 ? killed() : api.call(method, path)),
          task: (...request) => (left-- <= 0 ? killed() : api.task(...request)),
        };
        await giveDiskBack(dying, { ...DISK, from }).catch(({ message }: Error) => assert.equal(message, 'killed'));

        assert.equal(await giveDiskBack(api, { ...DISK, from }), VOLUME);

        const { unused0, protection } = config(HOLDER);
        assert.deepEqual([unused0, protection, volume(VOLUME).bytes], [VOLUME, '1', 20 * 2 ** 30]);
        assert.equal(data(config(8004).scsi1), 'restored');
        assert.equal(config(from).unused0 && data(config(from).unused0), earlier);
        assert.equal(config(from).onboot, from === 900 ? '0' : '1');
      }
    });

  it('returns after a deleted disk on Ceph, where Proxmox cannot remove the entry of a missing image', async () => {
    for (const { vmid } of lab.cluster.site.vms.all()) lab.cluster.byHand.remove(vmid);
    const disk = { ...DISK, storage: 'vms-ceph', recorded: `vms-ceph:vm-${HOLDER}-disk-0` };
    lab.cluster.site.volumes.free(volume(await provideVolume(api, disk)));
    restoreAs(900, 'vms-ceph');

    assert.equal(await giveDiskBack(api, disk), disk.recorded);
    assert.deepEqual([data(config(HOLDER).unused0), config(HOLDER).protection], ['restored', '1']);
  });

  it('stays with its protected holder if Proxmox refuses to move it', async () => {
    const refusing: Api = {
      ...api,
      task: (host, method, path) =>
        path.includes('move_disk') ? Promise.reject(new Error('refused')) : api.task(host, method, path),
    };
    await assert.rejects(giveDiskBack(refusing, DISK), /refused/);
    assert.deepEqual([data(config(HOLDER).unused0), config(HOLDER).protection], ['earlier', '1']);
  });

  const REFUSALS: [string, () => void, RegExp][] = [
    ['the node runs', () => lab.cluster.byHand.start(8004), /VM 8004 must be off/],
    ['the backup is of another node', () => lab.cluster.byHand.edit(900, { name: 'w2' }), /is not w1 of home, but w2/],
    ['it is of another cluster', () => lab.cluster.byHand.edit(900, { tags: 'prox-ops;test' }), /w1 of home/],
    ['it lacks the disk', () => lab.cluster.byHand.edit(900, { scsi1: undefined }), /no restored disk as scsi1/],
    ['it is protected', () => lab.cluster.byHand.edit(900, { protection: '1' }), /VM 900 is protected/],
    ['it is on another host', () => lab.cluster.byHand.move(900, 'thor'), /is on thor, not on odin/],
    ['it is on another storage', () => (lab.cluster.byHand.remove(900), restoreAs(900, 'vms-ceph')), /cannot become/],
  ];
  for (const [name, arrange, message] of REFUSALS)
    it(`is refused if ${name}`, async () => {
      arrange();
      await assert.rejects(giveDiskBack(api, DISK), message);
      assert.equal(data(VOLUME), 'earlier');
    });

  it('is named by verify, which does not fail, unless an enabled job covers it', async () => {
    const look = async (job: object, backupDataDisks = true) => {
      lab.cluster.site.memberships.backup = [job as never];
      const nodes = [{ name: 'w1', vmId: 8004, dataDisks: [{ slot: 1 }] }] as never;
      const context = { session: { proxmox: { writer: api } } } as never;
      return resultText(await diskBackupsCheck({ nodes, backupDataDisks }).run(context));
    };
    for (const job of [{ all: 1 }, { vmid: '100,8004', node: 'odin' }]) assert.match(await look(job), /^pass/);
    for (const gap of [{ enabled: 0 }, { exclude: '8004' }, { node: 'thor' }, { pool: 'other' }, { vmid: `${HOLDER}` }])
      assert.match(await look({ all: 1, ...gap }), /^skipped.*w1 \(no job for VM 8004\)/);
    lab.cluster.byHand.edit(8004, { scsi1: `${VOLUME},backup=0` });
    assert.match(await look({ all: 1 }), /^skipped.*w1 \(scsi1 has backup=0\)/);
    assert.match(await look({ all: 1 }, false), /^skipped.*backupDataDisks is false/);
  });
});
