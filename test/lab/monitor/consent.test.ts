import assert from 'node:assert/strict';
import { Consent } from '../../../lab/monitor/consent.js';

describe('safety monitor: the losses that the operator has named', () => {
  let entries: string[];
  let consent: Consent;

  beforeEach(() => {
    entries = ['data/db@5d41402a', 'data/old', 'ci/*', 'data/cache@*'];
    consent = new Consent(() => [JSON.stringify({ expendableVolumes: entries })]);
  });

  const accepted = (node = 'w1') =>
    ['data/db', 'data/old', 'ci/runner', 'data/cache'].filter((name) => consent.accepts(name, node));
  const PATTERNS = ['ci/runner', 'data/cache'];

  it('accepts nothing by a name without an id', () => {
    assert.deepEqual(accepted(), ['data/db', ...PATTERNS]);
  });

  it('accepts the next volume of a claim only by a pattern, or by a newer entry', () => {
    for (const uid of ['first', 'second']) for (const claim of accepted()) consent.onVolume(claim, uid);
    assert.deepEqual(accepted(), PATTERNS);
    entries.push('data/db@7d793037');
    assert.deepEqual(accepted(), ['data/db', ...PATTERNS]);
  });

  it('ends an entry for a node once its next VM is in service', () => {
    consent.onNewVm('w1');
    consent.onLease(['w1']);
    assert.deepEqual(accepted(), ['data/db', ...PATTERNS]);
    consent.onLease([]);
    assert.deepEqual([accepted(), accepted('w2')], [PATTERNS, ['data/db', ...PATTERNS]]);
  });
});
