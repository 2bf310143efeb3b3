import assert from 'node:assert/strict';
import { findingsAbout } from '@prox-ops/operations/runtime/finding';
import { withoutNeedlessWaivers } from '../../../driver/plan/causes';

const { blocker, warning } = findingsAbout('node');
const about = (node: string) => ({ node, object: 'machine', message: '' });

describe('a check that got no answer', () => {
  const [blocks, warns] = [blocker('check-unanswered', about('w1')), warning('check-unanswered', about('w2'))];

  it('offers no waiver if the host of its node is offline, or a whole API refuses', () => {
    const [offline, refused] = [blocker('host-unavailable', about('w1')), blocker('unreachable', about(''))];
    assert.deepEqual(withoutNeedlessWaivers([blocks, warns, offline]), [warns, offline]);
    assert.deepEqual(withoutNeedlessWaivers([blocks, warns, refused]), [blocks, refused]);
  });

  it('still blocks if that finding is only a warning', () => {
    const all = [blocks, warning('host-unavailable', about('w1'))];
    assert.deepEqual(withoutNeedlessWaivers(all), all);
  });
});
