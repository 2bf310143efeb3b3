import assert from 'node:assert/strict';
import { ownershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { VM_TYPE } from '../../../../driver/engine/state/state';
import { confirmedDeletionsInTeardown } from '../../../../driver/features/destroy/consent';
import { checkVmsOfState } from '../../../../driver/features/destroy/machines';
import {
  FakeGuests,
  type MachineIs,
  machineThatIs,
  OTHER_OWNER,
  OWNER,
  UUID,
  W1_CONFIG,
} from '../../../support/guests';

const NODE = 'urn:pulumi:lab::p::prox-ops:cluster:Cluster$prox-ops:node:TalosNode';
const entry = {
  urn: `${NODE}$${VM_TYPE}::w1-vm`,
  parent: `${NODE}::w1`,
  type: VM_TYPE,
  custom: true,
  inputs: { vmId: 101, name: 'w1', nodeName: 'thor', smbios: { uuid: UUID }, disks: [{ interface: 'scsi0' }] },
};
const guest = { vmid: 101, name: 'w1', host: 'thor', template: false, running: false, memory: 0 };
const site = { guests: [guest], hosts: [{ name: 'thor', online: true }] };

function machinesWith(config: object, more: object = {}, is: MachineIs = 'silent') {
  const api = new FakeGuests({ 101: { runs: true, config: { ...W1_CONFIG, ...config } } });
  return checkVmsOfState([{ ...entry, ...more }], { api, owner: OWNER, talos: machineThatIs(is) }, site);
}

async function found(config: object, more: object = {}): Promise<string | undefined> {
  return (await machinesWith(config, more))[0]?.found;
}

describe('driver/features/destroy/machines', () => {
  it('finds the VMs that still own a data disk', async () => {
    const owns = async (scsi1: string) => (await machinesWith({ scsi1 }))[0]?.ownsDisks;
    assert.deepEqual([await owns('lvm:vm-101-disk-1'), await owns('lvm:vm-1000101-disk-0')], [true, false]);
  });

  it('recognises a VM by its name, SMBIOS UUID and mark', async () => {
    assert.equal(await found({}), 'ours');
    assert.equal(await found({ name: 'nas' }), 'foreign');
    assert.equal(await found({ smbios1: 'uuid=another' }), 'foreign');
    assert.equal(await found({ tags: ownershipTag(OTHER_OWNER, 101) }), 'foreign');
  });

  it('takes a VM that is not listed for deleted only if its id is free', async () => {
    for (const [api, expected] of [
      [new FakeGuests({}), 'gone'],
      [new FakeGuests({ 101: { config: {}, isHidden: true }, 102: { config: {} } }), 'foreign'],
      [Object.assign(new FakeGuests({}), { fails: /nextid/ }), 'unknown'],
    ] as const) {
      const [machine] = await checkVmsOfState([entry], { api, owner: OWNER }, { ...site, guests: [] });
      assert.equal(machine?.found, expected);
    }
  });

  it('recognises a clone that was never configured, which has another UUID', async () => {
    const failed = { initErrors: ['timeout while configuring the clone'] };
    const bare = { smbios1: 'uuid=another', tags: `template;${ownershipTag(OWNER, 9000)}` };
    assert.equal(await found(bare, failed), 'ours');
    assert.equal(await found({ ...bare, name: 'nas' }, failed), 'foreign');
  });
});

describe('what the confirmation of a teardown gives up', () => {
  it('is each VM of its table, also one that it shows without a mark', async () => {
    assert.deepEqual(confirmedDeletionsInTeardown(await machinesWith({})), { 101: { holds: 'data' } });
    assert.deepEqual(confirmedDeletionsInTeardown(await machinesWith({ tags: '' })), {
      101: { holds: 'data', unmarked: true },
    });
  });

  it('is a VM with other authorities only if the user names it', async () => {
    const machines = await machinesWith({}, {}, 'of other CA');
    assert.throws(() => confirmedDeletionsInTeardown(machines), { exitCode: 2, message: /destroy --lose-vm w1$/ });
    assert.throws(() => confirmedDeletionsInTeardown(machines, ['w2']), /--lose-vm: expected .* found 'w2'/);
    for (const word of ['w1', '101'])
      assert.equal(confirmedDeletionsInTeardown(machines, [word])[101]?.otherAuthorities, true);
  });
});
