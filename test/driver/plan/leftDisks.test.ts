import assert from 'node:assert/strict';
import type { ProxmoxSite } from '@prox-ops/operations/clients/proxmox/inventory';
import {
  DATA_DISK_TYPE,
  IDENTITY_TYPE,
  NODE_READY_TYPE,
  StackState,
  VM_TYPE,
} from '../../../driver/engine/state/state';
import { leftDiskFindings } from '../../../driver/plan/rules/leftDisks';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import { StackFile } from '../../simulation/stackFile';
import { changeOfHost } from '@prox-ops/operations/dataDisk/fate';

const NODE = 'urn:pulumi:s::p::prox-ops:node:TalosNode';
const DISK = {
  urn: `${NODE}$${DATA_DISK_TYPE}::w1-data`,
  parent: `${NODE}::w1`,
  type: DATA_DISK_TYPE,
  inputs: {},
  outputs: { volume: 'local:vm-1000111-disk-0' },
};

describe('the data disk of a node that leaves its host', () => {
  /** The stack file has w1 on odin, with its data disk on the storage `local`. */
  const { config } = new StackFile({ nodes: [] }).read();

  function messages(
    action: PlannedNode['action'],
    host: string,
    { shared = false, keepsDataDisk = true, name = 'local' } = {},
  ) {
    const resources = [
      {
        urn: `${NODE}$${IDENTITY_TYPE}::w1-identity`,
        type: IDENTITY_TYPE,
        inputs: { node: { name: 'w1', host, keepsDataDisk } },
      },
      {
        urn: `${NODE}$${NODE_READY_TYPE}::w1-ready`,
        parent: `${NODE}::w1`,
        type: NODE_READY_TYPE,
        inputs: { node: { name: 'w1', host, keepsDataDisk } },
      },
      {
        urn: `${NODE}$${VM_TYPE}::w1-vm`,
        parent: `${NODE}::w1`,
        type: VM_TYPE,
        inputs: { disks: [{ interface: 'scsi0' }, { interface: 'scsi1', datastoreId: 'local' }] },
      },
      keepsDataDisk ? DISK : { ...DISK, outputs: { volume: '' } },
    ];
    const state = new StackState({ version: 3, deployment: { resources } });
    const storages = [{ name, shared }] as ProxmoxSite['storages'];
    const change = action === 'remove' ? 'drop' : changeOfHost({ host }, 'odin');
    const dataDisk = { custody: state.custodyOf('w1'), change };
    return leftDiskFindings([{ name: 'w1', action, vm: {}, dataDisk }], { config, state }, storages).map(
      ({ message }) => message,
    );
  }

  it('stays when the node is removed', () => {
    assert.match(messages('remove', 'odin').join(), /w1 is not deleted .* stays on odin/);
  });

  it('stays behind on local storage when the node moves', () => {
    assert.match(messages('replace', 'thor').join(), /empty data disk on odin, .* storage local\. .* stays on thor/);
  });

  it('is not said to be on local storage if Proxmox does not list the storage', () => {
    assert.deepEqual(messages('replace', 'thor', { name: 'another' }), []);
  });

  it('is not mentioned if it follows the node', () => {
    assert.deepEqual(messages('replace', 'thor', { shared: true }), []);
    assert.deepEqual(messages('replace', 'odin'), []);
    assert.deepEqual(messages('replace', 'odin', { keepsDataDisk: false }), []);
  });

  it('stays, too, if the VM owns it', () => {
    const owned = { keepsDataDisk: false };
    assert.match(messages('remove', 'odin', owned).join(), /w1 is not deleted .* stays on odin/);
    assert.match(messages('replace', 'thor', owned).join(), /empty data disk on odin, .* stays on thor/);
  });
});
