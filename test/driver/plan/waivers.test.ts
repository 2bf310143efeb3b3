import assert from 'node:assert/strict';
import type { Diagnosed } from '@prox-ops/operations/diagnosis/cause';
import { unanswered } from '../../../driver/plan/unanswered';
import { production } from '../../support/stack-files';

const config = production();

describe('a check that got no answer', () => {
  /** For w1, which changes, and w2, which does not. */
  const severities = (...causes: Partial<Diagnosed['cause']>[]) =>
    ['w1', 'w2'].map((node) => {
      const [finding] = unanswered(
        { config, causes: causes.map((cause) => ({ cause, node: cause.node })) as Diagnosed[] },
        node,
        'what',
        'no route',
        node === 'w1',
      );
      assert.equal(finding?.code ?? 'check-unanswered', 'check-unanswered');
      return finding?.severity;
    });

  it('offers no waiver if the host of its node is offline, or a whole API refuses', () => {
    assert.deepEqual(severities({ kind: 'host offline', node: 'w1' }), [undefined, 'warning']);
    assert.deepEqual(severities({ kind: 'token refused' }), ['blocker', undefined]);
  });

  it('still blocks if its cause does not', () => {
    assert.deepEqual(severities({ kind: 'pressure', node: 'w1' }), ['blocker', 'warning']);
  });
});
