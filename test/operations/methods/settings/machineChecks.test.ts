import assert from 'node:assert/strict';
import { TalosError } from '../../../../operations/src/clients/talos';
import { MachineChecks } from '../../../../operations/src/methods/settings/machineChecks';
import { VirtualClock } from '../../support/virtualClock';

describe('the time for which a machine must stay healthy', () => {
  /** @param troubles from when until when its kubelet is not healthy, or it cannot be reached, in seconds. */
  async function awaited(...troubles: [from: number, to: number, is: 'unhealthy' | 'locked out'][]) {
    const clock = new VirtualClock();
    const now = () => troubles.find(([from, to]) => clock.elapsed() >= from * 1000 && clock.elapsed() < to * 1000)?.[2];
    const reads = { status: 0, logs: 0 };
    const talos = {
      async machineStatus() {
        reads.status += 1;
        if (now() === 'locked out') throw new TalosError('unreachable', 'i/o timeout');
        return { stage: 'running', unmet: now() ? ['services: kubelet not healthy'] : [] };
      },
      watchStatus(_address: string, onChange: () => void, signal: AbortSignal) {
        // A firewall lets an open connection be, so that shows no change.
        for (const [from, to] of troubles.filter(([, , is]) => is === 'unhealthy'))
          for (const at of [from, to]) clock.after(at * 1000, onChange);
        return new Promise((resolve) => signal.addEventListener('abort', resolve));
      },
    };
    const step = { ctx: { clock }, session: { talos }, node: { address: '10.0.0.1' }, report: () => undefined };
    const failures = { assertNoneLasts: async () => void (reads.logs += 1) };
    await clock.run(MachineChecks.minimal().awaitWorking(step as never, 60, failures as never));
    return { seconds: clock.elapsed() / 1000, ...reads };
  }

  it('needs only a read at its start and one at its end', async () => {
    assert.deepEqual(await awaited(), { seconds: 10, status: 2, logs: 1 });
  });

  it('starts again after a trouble that has lasted for less than a second', async () => {
    assert.ok((await awaited([6, 6.5, 'unhealthy'])).seconds >= 16);
  });

  it('does not end while new connections fail, although the open one shows nothing', async () => {
    await assert.rejects(awaited([1, 1000, 'locked out']), /did not work within 60 s.*Talos API does not answer/);
  });
});
