import assert from 'node:assert/strict';
import { runContext, runEnvironment, type RunContext } from '../../../../operations/src/runtime/contract/runContext';

describe('the context of a run', () => {
  it('reaches the engine unchanged', () => {
    const context: RunContext = {
      runId: 'a1',
      onlyNodes: [],
      nodes: { w1: { slot: 'b' } },
      overrides: { rollout: { parallel: 2 } },
    };
    assert.deepEqual(runContext(runEnvironment(context)), context);
  });

  for (const [text, message] of Object.entries({
    '{': /PROX_OPS_RUN: expected the JSON that prox-ops sets/,
    null: /expected the JSON/,
    '{"planOnly":"false"}': /PROX_OPS_RUN\.planOnly: expected true or false, found "false"\. Next: unset/,
    '{"batch":"w10"}': /batch: expected a list of names/,
    '{"nodes":{"w1":{"slot":"c"}}}': /nodes\.w1\.slot: expected a or b/,
    '{"nodes":{"w1":{"isKept":true}}}': /nodes\.w1: expected only keys of this release, found isKept/,
    '{"nodes":{"w1":{"restored":{}}}}': /restored: expected a node/,
    '{"steps":{}}': /steps: expected the settings/,
    '{"constructor":1}': /expected only keys of this release, found constructor/,
  }))
    it(`is refused as ${text}`, () => assert.throws(() => runContext({ PROX_OPS_RUN: text }), message));
});
