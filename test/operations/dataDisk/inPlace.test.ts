import assert from 'node:assert/strict';
import { OWNED_BY_VM, provideVolume } from './provideVolume';
import { dataDiskProvider } from '../../../operations/src/lifecycle/dataDiskProviders';
import { runEnvironment, type RunContext } from '../../../operations/src/runtime/contract/runContext';
import { Lab } from '../../lab/proxmox/harness';
import { labApi } from '../support/labApi';

const ORDER = { cluster: 'home', node: 'w1', vmId: 8004, host: 'odin', storage: 'local-lvm', size: 20 };
const [OLD, NEW] = ['Talos v1.13.7, schematic abc', 'Talos v1.13.8, schematic abc'];

describe('a data disk that its VM owns, while the VM stays', () => {
  let lab: Lab;
  before(async () => (lab = await Lab.start()));
  after(() => lab.close());

  it('is not moved because of the notes of the VM', async () => {
    const options = { scsi0: 'vms-ceph:8', scsi1: 'local-lvm:20' };
    lab.cluster.byHand.create({ name: 'w1', vmid: 8004, host: 'odin', options, running: true });
    const api = labApi(() => lab);
    for (const description of [`${OLD}\n\nHas the photos.`, 'Managed by Terraform']) {
      lab.cluster.byHand.edit(8004, { description });
      assert.equal(await provideVolume(api, { ...ORDER, description: OLD }), OWNED_BY_VM);
    }
  });

  it('gives the plan of a new release no reason for a new VM, but is moved by an update that replaces the VM', async () => {
    const inputs = (description: string) => ({ order: { ...ORDER, description }, proxmox: {} as never, volume: '' });
    const changesIn = async (run: RunContext) => {
      const provider = dataDiskProvider(runEnvironment(run), { endWithEngine: () => undefined });
      return (await provider.diff('w1', inputs(OLD), inputs(NEW))).changes;
    };
    assert.deepEqual([await changesIn({ preview: { planOnly: true } }), await changesIn({})], [false, true]);
  });
});
