import assert from 'node:assert/strict';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/client';
import {
  danglingSettings,
  refuseUndeletable,
  removeMemberships,
} from '../../../../driver/features/destroy/proxmoxSettings';
import { Access } from '../../../../lab/proxmox/access/access';
import { Faults } from '../../../../lab/world/faults';
import { FakeMemberships } from '../../../operations/support/proxmox';
import { VirtualClock } from '../../../operations/support/virtualClock';

const waitOn = (clock: VirtualClock) => ({ clock, signal: new AbortController().signal, report: () => undefined });

describe('driver/destroy/memberships', () => {
  it('removes the VMs from HA and replication, and waits for the HA manager', async () => {
    const [memberships, clock] = [new FakeMemberships(), new VirtualClock()];
    memberships.of.set(8001, { ha: { sid: 'vm:8001' }, replication: [{ id: '8001-0' }], pool: 'cluster' });
    memberships.managed.add(8001);
    clock.after(9_000, () => void memberships.managed.delete(8001));
    const began = clock.now();
    await clock.run(removeMemberships(memberships, [8001, 8002], waitOn(clock)));
    assert.deepEqual(await memberships.read(8001), { pool: 'cluster' });
    assert.ok(clock.now() - began >= 9_000);
  });

  it('asks for the privileges first, with the command that grants them', () => {
    const id = 'prox-ops@pve!ci';
    const granted = new Access(new Faults()).all(id);
    const check = (found: object) => () =>
      refuseUndeletable({ id, granted, memberships: new Map([[8001, found]]) }, [8001]);
    check({ pool: 'cluster' })();
    assert.throws(check({ ha: { sid: 'vm:8001' } }), /may not delete the VMs[^]*pveum role modify .*"Sys\.Console"/);
  });

  it('names the backup jobs and HA rules that still have a deleted VM', async () => {
    const answers: Record<string, object[]> = {
      '/cluster/backup': [{ id: 'nightly', vmid: '100,8001' }, { id: 'other', vmid: '100' }, { id: 'all' }],
      '/cluster/ha/rules': [{ rule: 'apart', resources: 'vm:8001,vm:8002' }],
    };
    const lines = await danglingSettings(
      { get: <T>(path: string) => Promise.resolve(answers[path] as T) },
      [8001, 8002],
    );
    assert.match(lines.join('\n'), /^.*backup job nightly .*VM 8001\..*\n.*HA rule apart .*VM 8001, 8002\..*$/);
  });

  it('stops before any VM is deleted if Proxmox refuses', async () => {
    const memberships = new FakeMemberships();
    memberships.end = () => Promise.reject(new ProxmoxError('403 Permission check failed (/, Sys.Console)', 403));
    const removing = removeMemberships(memberships, [8001], waitOn(new VirtualClock()));
    await assert.rejects(removing, { exitCode: 2, message: /403 .*Sys\.Console/ });
  });
});
