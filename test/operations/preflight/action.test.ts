import assert from 'node:assert/strict';
import type { NodeAction } from '../../../operations/src/runtime/contract/nodeChange';
import { nextBatch } from '../../../operations/src/preflight/batches/batches';
import { findProblems } from '../../../operations/src/guards/findProblems';
import { DEFAULT_SETTINGS } from '../../../operations/src/runtime/contract/settings';
import { change, cluster, codes, CONTROL_PLANES, snapshotOf } from '../support/preflight';

describe('the action of a node in the preflight', () => {
  const rest = { prepare: [], settings: DEFAULT_SETTINGS };
  const DEVICE = 'mapped-device-unusable';
  const DRAIN = 'pod-not-evictable';
  const NEW_VM = 'cpu-type-unsupported';
  const CASES: [actions: NodeAction[], blockers: string[]][] = [
    [
      ['replace', 'roll back'],
      [DEVICE, NEW_VM, DRAIN],
    ],
    [['restart'], [DEVICE, DRAIN]],
    [['upgrade', 'reboot', 'drain'], [DRAIN]],
    [['kubernetes', 'apply'], []],
  ];

  for (const [actions, blockers] of CASES)
    it(`decides which rules apply (${actions.join(', ')})`, async () => {
      const world = cluster();
      world.pod('bare', 'w1', { metadata: { ownerReferences: [] } });
      world.proxmox.datacenter.usbMappings = new Map([['zigbee', ['pve1']]]);
      world.proxmox.datacenter.hosts[0]!.brokenMappings = { 'usb/zigbee': 'not found' };
      const hardware = { usb: ['zigbee'], cpuType: 'kvm64' };
      const snapshot = await snapshotOf(world);
      for (const action of actions) {
        const changes = [change(world, 'w1', { ...hardware, action })];
        const found = findProblems(snapshot, { ...rest, changes }, CONTROL_PLANES);
        assert.deepEqual(codes(found.findings, 'blocker'), blockers);
      }
    });

  it('keeps a change in place out of a batch', async () => {
    const world = cluster();
    const snapshot = await snapshotOf(world);
    const nodes = ['w1', 'w2'].map((name) => change(world, name));
    const upgrades = ['w1', 'w2'].map((name) => change(world, name, { action: 'upgrade' }));
    assert.deepEqual(nextBatch(snapshot, { ...rest, changes: upgrades }, 2).indexes, [0]);
    assert.deepEqual(nextBatch(snapshot, { ...rest, changes: nodes }, 2).indexes, [0, 1]);
  });
});
