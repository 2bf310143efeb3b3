import assert from 'node:assert/strict';
import { runContext, runEnvironment, type RunContext } from '../../../operations/src/runtime/runContext';

describe('the context of a run', () => {
  it('reaches the engine unchanged', () => {
    const context: RunContext = {
      runId: 'a1',
      onlyNodes: [],
      slots: { w1: 'b' },
      overrides: { rollout: { parallel: 2 } },
    };
    assert.deepEqual(runContext(runEnvironment(context)), context);
  });

  for (const [text, message] of Object.entries({
    '{': /PROX_OPS_RUN: expected the JSON that prox-ops sets/,
    null: /expected the JSON/,
    '{"planOnly":"false"}': /PROX_OPS_RUN\.planOnly: expected true or false, found "false"\. Next: unset/,
    '{"batch":"w10"}': /batch: expected a list of names/,
    '{"slots":{"w1":"c"}}': /slots: expected a or b for each name/,
    '{"restored":{"w1":{}}}': /restored: expected a node/,
    '{"steps":{}}': /steps: expected the settings/,
    '{"constructor":1}': /expected only keys of this release, found constructor/,
  }))
    it(`is refused as ${text}`, () => assert.throws(() => runContext({ PROX_OPS_RUN: text }), message));
});
