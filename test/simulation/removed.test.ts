import assert from 'node:assert/strict';
import { Scenario } from './scenario';

describe('a drained node that the stack file no longer has', () => {
  /** The simulated engine removes no node, so another command drains it. */
  async function drainedAndRemoved(command: (site: Scenario) => ReturnType<Scenario['roll']>, step: string) {
    const site = await Scenario.start({ nodes: ['w2'] }, { step, request: 1, fault: { kind: 'kill', who: 'both' } });
    await site.expect('killed', command(site));
    site.file.edit(/^ +w2:.*\n/m, '');
    const isCordoned = () => site.world.api.at('/api/v1/nodes/w2').spec.unschedulable === true;
    assert.ok(isCordoned(), site.story);
    return { site, isCordoned };
  }

  it('returns to service', async () => {
    const { site, isCordoned } = await drainedAndRemoved((one) => one.reboot('laptop', 'w2'), 'evacuate w2');
    await site.expect(0, site.abort());
    assert.equal(isCordoned(), false, site.story);
    site.assertHealthy();
  });

  it('stays drained if it is a control plane whose removal has taken it out of etcd', async () => {
    const fault = { kind: 'kill', who: 'both' } as const;
    const site = await Scenario.start({ nodes: ['c2'] }, { step: 'evacuate c2', request: 1, fault });
    await site.expect('killed', site.reboot('laptop', 'c2'));
    site.file.edit(/^( +)c2:/m, '$1c4:');
    const isMember = ({ urn, type }: Record<'urn' | 'type', string>) =>
      urn.includes('::c2-') && type.endsWith(':EtcdMembership');
    site.backend.entries = site.backend.entries.filter((entry) => !isMember(entry));
    await site.expect(/c2 cannot return to service/, site.abort());
    assert.equal(site.world.api.at('/api/v1/nodes/c2').spec.unschedulable, true, site.story);
  });

  it('stays drained if the state no longer has the last check before its VM is deleted', async () => {
    const { site, isCordoned } = await drainedAndRemoved((one) => one.roll(), 'delete VM w2');
    await site.expect(/w2 cannot return to service/, site.abort());
    assert.ok(isCordoned(), site.story);
  });
});
