import assert from 'node:assert/strict';
import { SimulatedStack } from './engine/stack';
import { Scenario } from './scenario';
import { UNTIDY } from './untidy';

describe('a blocker that is known before the preview has ended', () => {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- it is called with its object, and restored
  const { preview } = SimulatedStack.prototype;
  let site: Scenario;
  let story: string[];

  const roll = (flags = {}) =>
    site.roll('laptop', { ...flags, onEarlyBlockers: (found) => story.push(...found.map(({ topic }) => topic)) });

  beforeEach(async () => {
    story = [];
    site = await Scenario.start({ nodes: ['w1', 'w2'], method: 'upgrade' });
    UNTIDY['a budget that spares no pod']!.arrange(site.world, 'w2');
    await site.world.clock.run(site.world.clock.delay(60_000), 120_000);
    SimulatedStack.prototype.preview = async function (options) {
      await site.world.clock.delay(20_000);
      await preview.call(this, options);
      story.push('previewed');
    };
  });

  afterEach(() => void (SimulatedStack.prototype.preview = preview));

  it('is shown at once, and the preflight still refuses the run', async () => {
    await site.expect(2, roll());
    assert.deepEqual(story, ['budget', 'previewed']);
  });

  it('is not shown for a node that the run leaves out', async () => {
    await site.expect(0, roll({ nodes: ['w1'] }));
    assert.deepEqual(story, ['previewed']);
  });
});
