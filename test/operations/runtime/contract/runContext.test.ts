import assert from 'node:assert/strict';
import {
  runContext,
  runEnvironment,
  type RunContext,
  mergedContext,
} from '../../../../operations/src/runtime/contract/runContext';

describe('the context of a run', () => {
  it('reaches the engine unchanged', () => {
    const context: RunContext = {
      runId: 'a1',
      scope: { onlyNodes: [] },
      nodes: { w1: { slot: 'b' } },
      instead: { overrides: { rollout: { parallel: 2 } } },
    };
    assert.deepEqual(runContext(runEnvironment(context)), context);
  });

  it('keeps the fields of a part that a later context does not have', () => {
    const merged = mergedContext(
      { update: { isHeldToPlan: true, watch: 1 }, nodes: { w1: { found: { hadDrive: true } } } },
      { runId: 'a1' },
      { update: { watch: 2 }, nodes: { w1: { found: { ownedDisks: ['scsi1'] } } } },
      { nodes: { w1: { slot: 'b' } } },
    );
    assert.deepEqual(merged, {
      runId: 'a1',
      update: { isHeldToPlan: true, watch: 2 },
      nodes: { w1: { slot: 'b', found: { hadDrive: true, ownedDisks: ['scsi1'] } } },
    });
  });

  for (const [text, message] of Object.entries({
    '{': /PROX_OPS_RUN: expected the JSON that prox-ops sets/,
    null: /expected the JSON/,
    '{"preview":{"planOnly":"false"}}':
      /PROX_OPS_RUN\.preview\.planOnly: expected true or false, found "false"\. Next: unset/,
    '{"update":{"batch":"w10"}}': /batch: expected a list of names/,
    '{"nodes":{"w1":{"slot":"c"}}}': /nodes\.w1\.slot: expected a or b/,
    '{"nodes":{"w1":{"isKept":true}}}': /nodes\.w1: expected only keys of this release, found isKept/,
    '{"nodes":{"w1":{"restored":{}}}}': /restored: expected a node/,
    '{"nodes":{"w1":{"change":{"action":"keep"}}}}': /change\.action: expected a method/,
    '{"update":{"steps":{}}}': /steps: expected the settings/,
    '{"constructor":1}': /expected only keys of this release, found constructor/,
  }))
    it(`is refused as ${text}`, () => assert.throws(() => runContext({ PROX_OPS_RUN: text }), message));
});
