import assert from 'node:assert/strict';
import { DEFAULT_SETTINGS } from '../../../../../operations/src/runtime/contract/settings';
import { healthBeforeDrain } from '../../../../../operations/src/checks/healthBeforeDrain';
import { healthFindings } from '../../../../../operations/src/checks/healthBeforeDrain';
import { World } from '../../../support/world';

describe('preflight: existing problems', () => {
  it('are warnings if a replacement ignores them, and blockers if not', async () => {
    const world = new World();
    world.pod('web', 'w1', {
      status: { containerStatuses: [{ name: 'x', state: { waiting: { reason: 'CrashLoopBackOff' } } }] },
    });
    world.kubernetes.put('/apis/ceph.rook.io/v1/namespaces/rook/cephclusters/rook', {
      metadata: { namespace: 'rook' },
      status: { ceph: { health: 'HEALTH_ERR' } },
    });
    const session = await world.run('plan').deps.connect!({} as never, world.clock);
    const { access } = world.inputs('w1');
    const health = await world.clock.run(
      healthBeforeDrain({ session, settings: DEFAULT_SETTINGS, access, clock: world.clock }),
    );
    assert.deepEqual(
      healthFindings(health).map(({ severity, code, object, found }) => [severity, code, object, found]),
      [
        ['warning', 'health-check-ignored', 'pods', 'default/web: CrashLoopBackOff'],
        ['blocker', 'health-check-fails', 'ceph', 'Ceph rook/rook: HEALTH_ERR'],
      ],
    );
    assert.deepEqual(world.kubernetes.writes, []);
  });
});
