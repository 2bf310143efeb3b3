import assert from 'node:assert/strict';
import { VM_TYPE } from '../../../../driver/engine/state';
import { machinesOf } from '../../../../driver/features/destroy/machines';
import { planText } from '../../../../driver/features/destroy/view';

const UUID = '0f1e2d3c-0000-4000-8000-000000000001';
const entry = {
  urn: 'urn:w1-vm',
  type: VM_TYPE,
  custom: true,
  inputs: { vmId: 8004, name: 'w1', nodeName: 'thor', smbios: { uuid: UUID } },
};
const guest = { vmid: 8004, name: 'w1', host: 'thor', template: false, running: false, memory: 0 };
const site = { guests: [guest], hosts: [{ name: 'thor', online: true }] };

async function found(more: object, vm: { name?: string; uuid?: string }): Promise<string | undefined> {
  const actual = { vmid: 8004, name: 'w1', host: 'thor', uuid: UUID, ...vm };
  const proxmox = { vm: () => Promise.resolve(actual), isIdFree: () => Promise.resolve(false) };
  const [machine] = await machinesOf([{ ...entry, ...more }], proxmox, site);
  return machine?.found;
}

describe('driver/features/destroy/machines', () => {
  it('names the data disks that are deleted, because they still belong to the VMs of their nodes', async () => {
    const text = async (disk: object): Promise<string> => {
      const inputs = { ...entry.inputs, disks: [{ interface: 'scsi0' }, { interface: 'scsi1', ...disk }] };
      const proxmox = { vm: () => Promise.resolve({ ...guest, uuid: UUID }), isIdFree: () => Promise.resolve(false) };
      const machines = await machinesOf([{ ...entry, inputs }], proxmox, site);
      return planText({ cluster: 'home', machines, deleted: 1, kept: [], sources: [], deletesSecrets: false });
    };
    const deleted = /ALSO DELETED: .*disks of w1/;
    assert.match(await text({}), deleted);
    assert.match(await text({ pathInDatastore: 'vm-8004-disk-1' }), deleted);
    assert.doesNotMatch(await text({ pathInDatastore: 'vm-1008004-disk-0' }), deleted);
  });

  it('recognises a VM by its name and SMBIOS UUID', async () => {
    assert.equal(await found({}, {}), 'ours');
    assert.equal(await found({}, { name: 'nas' }), 'foreign');
    assert.equal(await found({}, { uuid: 'another' }), 'foreign');
  });

  it('takes a VM that is not listed for deleted only if its id is free', async () => {
    for (const [isIdFree, expected] of [
      [async () => true, 'gone'],
      [async () => false, 'foreign'],
      [() => Promise.reject(new Error('timeout')), 'unknown'],
    ] as const) {
      const [machine] = await machinesOf([entry], { vm: () => assert.fail(), isIdFree }, { ...site, guests: [] });
      assert.equal(machine?.found, expected);
    }
  });

  it('recognises a clone that was never configured, which has another UUID', async () => {
    const failed = { initErrors: ['timeout while configuring the clone'] };
    assert.equal(await found(failed, { uuid: 'another' }), 'ours');
    assert.equal(await found(failed, { name: 'nas', uuid: 'another' }), 'foreign');
  });
});
