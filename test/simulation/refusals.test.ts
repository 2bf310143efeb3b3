import assert from 'node:assert/strict';
import { product } from './product';
import { Scenario } from './scenario';

const { failureOf } = product('build/driver/api/failure');

describe('a step that refuses after the plan was confirmed', () => {
  for (const method of [undefined, 'upgrade'] as const)
    it(`has its findings in the event log and in the error of a script (${method ? 'in the driver' : 'in the engine'})`, async () => {
      const site = await Scenario.start({ nodes: ['w1'], keepsDisks: true, ...(method && { method }) });
      site.onEvent = (event) => {
        if (event.type !== 'node.started') return;
        site.world.api.put('/api/v1/namespaces/default/pods/debug', {
          metadata: { name: 'debug', namespace: 'default' },
          spec: { nodeName: 'w1', containers: [] },
          status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
        });
      };
      await site.expect(3, site.roll());

      const { findings = [], message = '' } = site.events.findLast((event) => event.type === 'node.finished')!;
      assert.deepEqual(
        findings.map(({ code, node, next }) => [code, node, next?.text]),
        [['pod-not-evictable', 'w1', 'fix these pods or change the setting']],
      );
      assert.doesNotMatch(message, /prox-ops-error/);
      const ended = { code: 3, signal: null, stdout: '', stderr: [], events: site.events };
      assert.deepEqual(failureOf('roll', ended).findings, findings);
    });
});
