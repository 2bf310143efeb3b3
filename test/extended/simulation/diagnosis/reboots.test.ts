import assert from 'node:assert/strict';
import { BadDay } from '../../../simulation/histories/badDays/badDay';

describe('a Ready node that keeps rebooting', () => {
  it('is shown by status and health, without the reboots of a run', async () => {
    const day = await BadDay.start();
    const { api, clock, machines } = day.site.site.world;
    const reports = (boot: string, time = clock.now()) =>
      api.put(`/api/v1/namespaces/default/events/w1.${boot}.${time}`, {
        type: 'Warning',
        reason: 'Rebooted',
        message: `Node w1 has been rebooted, boot id: ${boot}`,
        involvedObject: { kind: 'Node', name: 'w1' },
        lastTimestamp: new Date(time).toISOString(),
      });
    const later = () => day.site.inProxmox(() => undefined);

    reports('earlier');
    assert.equal((await day.run('reboot w1')).exitCode, 0);
    reports(machines.of('w1')!.bootId, clock.now() - 1000);
    await later();
    reports('second');
    reports('second', clock.now() + 1000);
    assert.doesNotMatch(await day.status(), /has rebooted/);

    await later();
    reports('third');
    const sign = /about w1:\n {2}event, .*: The node has rebooted 2 times in the last 60 minutes/;
    assert.match(await day.status(), sign);
    assert.match(await day.health('w1'), sign);
    assert.doesNotMatch(await day.health('w2'), /has rebooted/);
  });
});
