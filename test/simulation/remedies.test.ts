import assert from 'node:assert/strict';
import { Scenario } from './scenario';

describe('the advice after a failed drain', () => {
  for (const [where, command, next] of [
    ['the engine', (site: Scenario) => site.roll(), 'npx prox-ops roll --nodes w2'],
    ['the driver', (site: Scenario) => site.reboot('laptop', 'w2'), 'the same command again'],
  ] as const)
    it(`does not name abort once the node is restored, if ${where} has run the step`, async () => {
      const fault = { kind: 'refused request' } as const;
      const site = await Scenario.start({ nodes: ['w2'] }, { step: 'drain w2', request: 1, fault });
      await site.expect(3, command(site));
      const finished = site.events.find((event) => event.type === 'node.finished');
      assert.match(
        finished?.message ?? '',
        new RegExp(`^w2 could not be drained\\..*\nNext: fix the problem, then run ${next}$`),
      );
      assert.doesNotMatch(site.story, /prox-ops-error|prox-ops abort/);
    });
});
