import assert from 'node:assert/strict';
import { Scenario } from './scenario';
import { MINUTE, WAITS, Work, type Wait } from './waits';

function pass({ world: { clock } }: Scenario, minutes: number): Promise<void> {
  return clock.run(clock.delay(minutes * MINUTE), Infinity);
}

async function begin({ request, arrange }: Wait, isStuck: boolean): Promise<[Scenario, Work]> {
  const site = await Scenario.start({ ...request, manual: true });
  const work = new Work(site.world.clock, isStuck);
  arrange(site.world, work);
  await pass(site, 1);
  return [site, work];
}

describe('simulated waits', () => {
  for (const [what, wait] of Object.entries(WAITS))
    describe(`for ${what}`, () => {
      it('last as long as it makes progress, and disturb nothing', async () => {
        const [site, work] = await begin(wait, false);
        await site.expect(0, site.change());
        assert.ok(work.minutes >= Work.MINUTES, site.story);
        assert.doesNotMatch(site.story, /stalled|timed out/);
      });

      it('end at their limit with the cause, if it only changes without progress', async () => {
        const [site, work] = await begin(wait, true);
        await site.expect(wait.exitCode ?? 4, site.change());
        assert.ok(work.minutes >= wait.minutes[0] && work.minutes <= wait.minutes[1], `${work.minutes} minutes`);
        assert.match(site.story.replace(/^.*: waiting.*$/gm, ''), wait.cause);
      });

      if (wait.isStorage)
        it('end soon after Ctrl-C, and the next run finishes the node', async () => {
          const [site, work] = await begin(wait, false);
          const { clock, processes } = site.world;
          const run = site.change();
          const driver = [...processes.values()].find((one) => one === run.process)!;
          work.onBegin = () => clock.after(5 * MINUTE, () => driver.interrupt.abort());
          await site.expect(4, run);
          assert.match(site.story, /Ctrl-C: the storage gets 120 s more/);
          assert.ok(work.minutes < 15, `${work.minutes} minutes`);
          assert.equal(site.world.api.at('/api/v1/nodes/w1').spec.unschedulable, undefined);
          await pass(site, Work.MINUTES);
          await site.expect(0, site.change());
        });
    });
});
