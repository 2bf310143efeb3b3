import assert from 'node:assert/strict';
import { ANSWERS } from '../../simulation/answers';
import { Scenario } from '../../simulation/scenario';
import { WAITS } from '../../simulation/waits';
import { MINUTE, Work, type Wait } from '../../simulation/work';

function pass({ world: { clock } }: Scenario, minutes: number): Promise<void> {
  return clock.run(clock.delay(minutes * MINUTE), Infinity);
}

async function begin({ request, arrange, takes }: Wait, isStuck: boolean): Promise<[Scenario, Work]> {
  const site = await Scenario.start({ ...request, manual: true });
  const work = new Work(site.world.clock, isStuck, takes);
  arrange(site.world, work, site);
  await pass(site, 1);
  return [site, work];
}

/** A run that gets Ctrl-C five minutes after the slow work has begun. */
async function interrupted(wait: Wait, exitCode: number): Promise<[Scenario, Work]> {
  const [site, work] = await begin(wait, false);
  const { clock, processes } = site.world;
  const run = site.change();
  const driver = [...processes.values()].find((one) => one === run.process)!;
  work.onBegin = () => clock.after(5 * MINUTE, () => driver.interrupt.abort());
  await site.expect(exitCode, run);
  return [site, work];
}

function withoutWaiting({ story }: Scenario): string {
  return story.replace(/^.*: waiting.*$/gm, '');
}

describe('simulated waits', () => {
  for (const [what, wait] of Object.entries({ ...WAITS, ...ANSWERS }))
    describe(`for ${what}`, () => {
      const slow = wait.takes === undefined ? 'as long as it makes progress' : 'until a late answer';
      it(`last ${slow}, and disturb nothing`, async () => {
        const [site, work] = await begin(wait, false);
        await site.expect(0, site.change());
        assert.ok(work.minutes >= work.takes, site.story);
        assert.doesNotMatch(site.story, /is stuck|timed out/);
        if (wait.exitCode === 0) assert.doesNotMatch(withoutWaiting(site), wait.cause);
        site.assertHealthy();
      });

      it('end at their limit with the cause, if it makes no progress', async () => {
        const [site, work] = await begin(wait, true);
        await site.expect(wait.exitCode ?? 4, site.change());
        const [least, most] = wait.minutes;
        assert.ok(work.minutes >= least && work.minutes <= most, `${work.minutes} minutes\n${site.story}`);
        assert.match(withoutWaiting(site), wait.cause);
      });

      if (wait.isPull)
        it('end at once after Ctrl-C', async () => {
          const [site, work] = await interrupted(wait, 130);
          assert.ok(work.minutes < 5.1, `${work.minutes} minutes`);
          site.assertHealthy();
        });

      if (wait.isStorage)
        it('end soon after Ctrl-C, and the next run finishes the node', async () => {
          const [site, work] = await interrupted(wait, 4);
          assert.match(site.story, /Ctrl-C: the storage gets 120 s more/);
          assert.ok(work.minutes < 15, `${work.minutes} minutes`);
          assert.equal(site.world.api.at('/api/v1/nodes/w1').spec.unschedulable, undefined);
          await pass(site, work.takes);
          await site.expect(0, site.change());
        });
    });
});
