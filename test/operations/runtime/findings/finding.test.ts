import assert from 'node:assert/strict';
import { findingsAbout } from '../../../../operations/src/runtime/findings/finding';
import { published } from '../../../../operations/src/runtime/findings/published';
import { aboutNode } from '../../../../operations/src/runtime/findings/subject';
import { command, person } from '../../../../operations/src/runtime/findings/ways';

const { blocker, warning } = findingsAbout('node');
const ABOUT = { ...aboutNode('w1'), message: 'w1 is off.' };

describe('a finding', () => {
  it('derives the fields of earlier releases from its sentence and its advice', () => {
    const text = 'To start it: npx prox-ops start';
    assert.deepEqual(published(blocker('vm-down', { ...ABOUT, next: command('start it', 'start') })), {
      ...{ code: 'vm-down', severity: 'blocker', topic: 'node', object: 'node w1', message: 'w1 is off.' },
      ...{ expected: 'no blocker', found: 'w1 is off.', remedy: text, advice: text },
      next: { text, command: ['prox-ops', 'start'] },
    });
  });

  it('has only codes of the table, and cannot block with that of a warning', () => {
    // @ts-expect-error: no finding has this code
    assert.equal(warning('vm-down', ABOUT).code === 'vm-dwon', false);
    // @ts-expect-error: this code is always a warning
    blocker('workload-down', { ...ABOUT, next: person('Add a node.') });
  });

  it('keeps the values that it is given', () => {
    const { expected, found } = blocker('vm-down', { ...ABOUT, expected: '4', found: '2', next: person('Add two.') });
    assert.deepEqual([expected, found], ['4', '2']);
  });

  it('has a remedy in JSON even if a person gets no advice', () => {
    const finding = published(warning('vm-down', ABOUT));
    assert.deepEqual([finding.remedy, finding.advice], ['nothing to do', '']);
  });
});
