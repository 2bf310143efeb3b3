import assert from 'node:assert/strict';
import { readConfig, readGuestStatus, readPending } from '../../../operations/src/clients/proxmox/reads';
import type { Api } from '../../../operations/src/dataDisk/holder';
import { AWAITS_DISK } from '../../../operations/src/deletion/check';
import { writeOptions } from '../../../operations/src/vmOptions/writeOptions';
import { Lab } from '../../lab/proxmox/harness';
import { labApi } from '../support/labApi';

const VM = { name: 'work-1', vmId: 8004, host: 'odin', uuid: '11111111-2222-4333-8444-555555555555' };
const OPTIONS = { rng0: 'source=/dev/urandom', shares: 500 };

describe('the further options of a new VM', () => {
  let lab: Lab;
  before(async () => (lab = await Lab.start()));
  after(() => lab.close());
  afterEach(() => lab.cluster.byHand.remove(VM.vmId));

  const api = labApi(() => lab);
  const create = (running: boolean, more = {}): void => {
    const options = { scsi0: 'vms-ceph:8', smbios1: `uuid=${VM.uuid}`, ...more };
    lab.cluster.byHand.create({ name: VM.name, vmid: VM.vmId, host: VM.host, options, running });
  };
  const write = (through: Api = api, isUnconfigured = true) =>
    writeOptions(through, VM, OPTIONS, () => Promise.resolve(isUnconfigured));
  const found = async () => [
    (await readConfig(api, VM))['rng0'],
    await readPending(api, VM),
    await readGuestStatus(api, VM),
  ];

  for (const request of ['nothing', 'config?', 'status/stop', 'status/start'])
    it(`are in effect after a second attempt, if ${request} has failed in the first`, async () => {
      create(true);
      const unless = <T>(path: string, send: () => Promise<T>): Promise<T> =>
        path.includes(request) ? Promise.reject(new Error('killed')) : send();
      await write({
        call: (method, path) => unless(path, () => api.call(method, path)),
        task: (host, method, path) => unless(path, () => api.task(host, method, path)),
        untilUnlocked: (path) => api.untilUnlocked(path),
      }).catch(() => undefined);
      await write();
      assert.deepEqual(await found(), [OPTIONS.rng0, [], 'running']);
    });

  it('do not start a VM that awaits its system disk', async () => {
    create(false, { tags: AWAITS_DISK });
    await write();
    assert.deepEqual(await found(), [OPTIONS.rng0, [], 'stopped']);
  });

  it('do not reach a machine that has its configuration', async () => {
    create(true);
    await write(api, false);
    assert.deepEqual(await found(), [undefined, [], 'running']);
  });

  it('do not reach another VM with the same id', async () => {
    create(false, { smbios1: 'uuid=99999999-2222-4333-8444-555555555555' });
    await assert.rejects(write(), /does not have its UUID/);
    assert.deepEqual(await found(), [undefined, [], 'stopped']);
  });
});
