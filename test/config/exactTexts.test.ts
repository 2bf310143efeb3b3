import assert from 'node:assert/strict';
import { withoutBootChanges } from '@prox-ops/operations/methods/settings/differences';
import { asWritten, rewritten } from '@prox-ops/operations/talosForm/documents';
import * as fc from 'fast-check';
import { parse, stringify } from 'yaml';
import { patchText } from '../../config/reading/patchText';
import { valueAt } from '../../config/reading/values';
import { yamlValue } from '../../config/reading/yaml';
import { stackDocument } from '../../driver/features/adopt/stackDocument';
import { withKeptSettings } from '../../driver/features/adopt/write';
import { oneLine, yamlText } from '../../driver/plan/machines/shown';
import { withValue } from '../../driver/stack/yamlEdit';
import { awkwardText, FROM_HELM } from '../support/awkwardTexts';

const RUNS = { seed: 149, numRuns: 250, examples: [[FROM_HELM]] as [string][] };

/** The text in each place that YAML has for one. */
const everywhere = (text: string) => ({ list: [text, { field: text }], keys: { [text]: 'a' }, last: text });
/** What a file holds. */
const saved = (text: string): string => Buffer.from(text).toString();

const WRITERS: Record<string, (value: object) => unknown> = {
  'a patch': (value) => asWritten(saved(patchText(value)))[0],
  'a file of adopt': (value) => yamlValue(saved(yamlText(value))),
  'a line of advice': (value) => yamlValue(saved(oneLine(value))),
  'the stack file of adopt': (value) =>
    valueAt(yamlValue(saved(stackDocument({ a: { b: value } }))), ['config', 'prox-ops:a', 'b']),
  'the settings that adopt keeps': (value) => {
    const { text } = withKeptSettings('config:\n  a: 1\n', { config: { b: value } }, true);
    return valueAt(yamlValue(saved(text)), ['config', 'b']);
  },
  'an edit of the stack file': (value) => valueAt(yamlValue(saved(withValue('a: 1\n', ['b'], value))), ['b']),
  'a configuration for an older Talos': (value) =>
    asWritten(saved(rewritten(patchText(value), (documents) => documents.map((one) => ({ ...one })))))[0],
  'a configuration without what waits for a boot': (value) => {
    const [before, after] = [{}, { env: { A: 'b' } }].map((machine) => patchText({ machine, cluster: value }));
    return asWritten(saved(withoutBootChanges(before!, after!)))[0]?.['cluster'];
  },
};

describe('a text that prox-ops writes as YAML', () => {
  for (const [place, readBack] of Object.entries(WRITERS))
    it(`reads back unchanged from ${place}`, () =>
      fc.assert(
        fc.property(awkwardText, (text) => assert.deepEqual(readBack(everywhere(text)), everywhere(text))),
        RUNS,
      ));

  it('keeps the bytes of earlier releases if those were right, and so their digests', () =>
    fc.assert(
      fc.property(awkwardText, (content) => {
        const patch = { machine: { files: [{ content }] } };
        const earlier = saved(stringify(patch));
        // Go's reader refuses these, or reads another text.
        fc.pre(!/[\x7f\x85\u2028]/.test(content) && !/: [|>][-+]?\n\s*\t/.test(earlier));
        fc.pre(valueAt(parse(earlier), ['machine', 'files', 0, 'content']) === content);
        assert.equal(patchText(patch), earlier);
      }),
      RUNS,
    ));

  it('stays a readable block where it can', () => {
    assert.match(patchText({ contents: FROM_HELM }), /^contents: \|\n {2}# A long comment/);
  });
});
