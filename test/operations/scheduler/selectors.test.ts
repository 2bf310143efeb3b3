import assert from 'node:assert/strict';
import type { V1LabelSelector } from '@kubernetes/client-node';
import * as fc from 'fast-check';
import { lookupBySelector, selectedAmong, selects } from '../../../operations/src/scheduler/selectors';

const name = fc.constantFrom('a', 'b', 'c');
const value = fc.constantFrom('', '1', '2', 'undefined');
const labels = fc.dictionary(name, value);
const operator = fc.constantFrom('In', 'NotIn', 'Exists', 'DoesNotExist');
const matchExpressions = fc.array(fc.record({ key: name, operator, values: fc.array(value) }), { maxLength: 2 });
const selector = fc.option(fc.record({ matchLabels: labels, matchExpressions }, { requiredKeys: [] }), {
  nil: undefined,
});

describe('the index of label selectors', () => {
  it('finds the same objects as a scan of all of them', () =>
    fc.assert(
      fc.property(fc.array(labels), selector, (all, one) => {
        const objects = all.map((own) => ({ metadata: { name: 'pod', labels: own } }));
        const scanned = objects.filter(({ metadata }) => selects(one, metadata.labels));
        assert.deepEqual(selectedAmong(objects, one), scanned);
      }),
    ));

  const lookup = lookupBySelector((one: V1LabelSelector | undefined) => [one]);

  it('finds each selector that matches some labels', () =>
    fc.assert(
      fc.property(fc.array(selector), labels, (all, own) => {
        const matches = (one: V1LabelSelector | undefined) => selects(one, own);
        assert.deepEqual(lookup(all, own).filter(matches), all.filter(matches));
      }),
    ));

  it('does not return the selectors of other applications that share their first label', () => {
    const all = ['shop', 'blog'].map((instance) => ({ matchLabels: { component: 'server', instance } }));
    assert.deepEqual(lookup(all, { component: 'server', instance: 'blog', hash: 'abc' }), [all[1]]);
  });
});
