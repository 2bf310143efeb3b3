import assert from 'node:assert/strict';
import { UNKNOWN } from '@prox-ops/operations/lifecycle/diff';
import { changedProperties } from '../../../../driver/engine/vms/appliedVm';
import { asDescribed, withHeldVolume } from '../../../../driver/engine/vms/describedVm';
import { DATA_DISK_TYPE, VM_TYPE } from '../../../../driver/engine/state/state';

describe('the state of an imported VM', () => {
  const disks = [
    { interface: 'scsi1', pathInDatastore: 'vm-102-disk-1' },
    { interface: 'virtio0', pathInDatastore: 'vm-102-disk-0' },
  ];
  const found = { disks, tags: ['k8s'], kvmArguments: '-cpu host', stopOnDestroy: false };
  const internal = { __meta: '{}', __pulumi_raw_state_delta: {} };
  const entry = { urn: 'w1-vm', type: VM_TYPE, custom: true, inputs: found, outputs: { ...found, ...internal } };
  const inputs = { disks: [{ interface: 'virtio0' }, { interface: 'scsi1' }], tags: ['prox-ops'], stopOnDestroy: true };
  const outputs = { ...inputs, disks: inputs.disks.map((disk) => ({ ...disk, pathInDatastore: UNKNOWN })) };

  it('is what the program describes, with the volumes and the tags that the VM has', () => {
    const described = asDescribed(entry, { inputs, outputs });
    assert.deepEqual(described.inputs, { ...inputs, tags: ['k8s'], __defaults: [] });
    assert.deepEqual(described.outputs, {
      __meta: '{}',
      disks: disks.toReversed(),
      tags: ['k8s'],
      stopOnDestroy: true,
    });
  });

  it('has the empty values that the provider would read, where a preview has null', () => {
    const blocks = { initialization: { dns: null, interface: null, type: UNKNOWN, upgrade: UNKNOWN }, poolId: null };
    const { outputs: read = {} } = asDescribed(entry, { inputs, outputs: blocks });
    assert.deepEqual(
      [read['initialization'], read['poolId']],
      [{ dns: null, interface: '', type: '', upgrade: false }, null],
    );
  });

  it('has the volume of a data disk only if its holder owns it', () => {
    const dataDisk = { ...entry, type: DATA_DISK_TYPE, outputs: { order: { vmId: 102 }, volume: '' } };
    const volumeOf = (pathInDatastore: string, serial: string) => {
      const disk = { interface: 'scsi1', datastoreId: 'zfs', pathInDatastore, serial };
      return withHeldVolume(dataDisk, [{ ...entry, outputs: { vmId: 102, disks: [disk] } }]).outputs?.['volume'];
    };
    assert.equal(volumeOf('vm-1000102-disk-0', 'data'), 'zfs:vm-1000102-disk-0');
    assert.deepEqual([volumeOf('vm-102-disk-1', 'data'), volumeOf('vm-500-disk-0', '')], ['', '']);
  });

  it('keeps the other properties as they are, so that an edit of them still arrives', () => {
    const described = asDescribed(entry, { inputs, outputs }, ['stopOnDestroy']);
    assert.deepEqual(described.inputs, { ...found, stopOnDestroy: true, __defaults: [] });
  });

  it('does not ask for a restart after the provider has read that the VM has no cloud-init and the default chipset', () => {
    const applied = { machine: 'pc', initialization: { ipConfigs: [{ ipv4: { address: 'dhcp' } }] } };
    assert.deepEqual(changedProperties({ machine: '' }, applied), ['initialization', 'machine']);
  });
});
