import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { parse } from 'yaml';
import { setRelease } from '../../../driver/stack/stackFile';
import { withValue, withValues } from '../../../driver/stack/yamlEdit';
import { briefPatched, folders } from '../../support/typed-stacks';

/** Texts before and after `a.k` is set to `v`. */
const SET: [before: string, after: string][] = [
  ['a:\n  k:   "x"  # why\n', 'a:\n  k:   "v"  # why\n'],
  ['a:\n  K: x\n', 'a:\n  K: v\n'],
  ['a:\n  k:\nb: 1\n', 'a:\n  k: v\nb: 1\n'],
  ['a:\n    x: 020 # why\n\n# next\nb: 1\n', 'a:\n    x: 020 # why\n    k: v\n\n# next\nb: 1\n'],
  ['a:\n  x:\n  - |\n    text\nb: 1\n', 'a:\n  x:\n  - |\n    text\n  k: v\nb: 1\n'],
  ['a:\n  x: 1', 'a:\n  x: 1\n  k: v'],
  ['a: {x: [1,2],}\n', 'a: {x: [1,2], k: v,}\n'],
  ['a: {}\n', 'a: { k: v }\n'],
  ['b: &b {k: x}\na: *b\n', 'b: &b {k: x}\na: { k: v }\n'],
  ['a: &a {x: 1}\nb: {<<: *a}\n', 'a: { <<: &a {x: 1}, k: v }\nb: {<<: *a}\n'],
  ['a: &a\n  x: 1\nb: {<<: *a}\n', 'a:\n  <<: &a\n    x: 1\n  k: v\nb: {<<: *a}\n'],
  ['a: {k: &k x}\nb: *k\n', 'a: {k: &k v}\nb: x\n'],
];

const REMOVE: typeof SET = [
  ['a:\n  k:\n    y: 1\n  # of x\n  x: 1\n', 'a:\n  # of x\n  x: 1\n'],
  ['a:\n  k: v\nb: 1\n', 'a: {}\nb: 1\n'],
  ['a: {k: v, x: 1}\n', 'a: {x: 1}\n'],
  ['a: { x: 1, k: v } # why\n', 'a: { x: 1 } # why\n'],
  ['b: &b {k: v}\na: {<<: *b, x: 1}\n', 'b: &b {k: v}\na: { x: 1 }\n'],
  ['a: &a {k: v, x: 1}\nb: *a\n', 'a: &a {x: 1}\nb: { k: v, x: 1 }\n'],
  ['b: 1\n', 'b: 1\n'],
];

const APPEND: typeof SET = [
  ['a:\n  k:\n    # why\n    - x: 1 # one\nb: 1\n', 'a:\n  k:\n    # why\n    - x: 1 # one\n    - v\nb: 1\n'],
  ['a:\n  k:\n  - x:   1', 'a:\n  k:\n  - x:   1\n  - v'],
  ['a:\n  k: [\n    {x: 1}, # one\n  ]\n', 'a:\n  k: [\n    {x: 1}, v, # one\n  ]\n'],
  ['a:\n  k: &k [{x: 1}]\nb: *k\n', 'a:\n  k: &k [{ x: 1 }, v]\nb: [{ x: 1 }]\n'],
];

/** The list becomes `[{ x: 1 }, 'v']`. */
const IN_LIST: typeof SET = [
  ['a:\n  k:\n    # one\n    - x: 2 # why\n    - v # two\n', 'a:\n  k:\n    # one\n    - x: 1 # why\n    - v # two\n'],
  ['a:\n  k:\n    - x: 1 # one\n    - gone\n    # two\n    - v\n', 'a:\n  k:\n    - x: 1 # one\n    # two\n    - v\n'],
  ['a:\n  k:\n    - v # two\n', 'a:\n  k:\n    - { x: 1 }\n    - v # two\n'],
  ['a:\n  k:\n    - x: 1 # one\n      y: 2\n    - w # two\n    - z\n', 'a:\n  k:\n    - x: 1 # one\n    - v # two\n'],
  ['a:\n  k: [{x: 2}, w] # why\n', 'a:\n  k: [{x: 1}, v] # why\n'],
];

describe('driver/stack/yamlEdit', () => {
  const folder = folders();
  const crlf = (text: string): string => text.replaceAll('\n', '\r\n');

  for (const [verb, cases, value] of [
    ['sets', SET, 'v'],
    ['removes', REMOVE, undefined],
    ['extends', APPEND, [{ x: 1 }, 'v']],
    ['edits the entries of', IN_LIST, [{ x: 1 }, 'v']],
  ] as const)
    for (const [before, after] of cases)
      it(`${verb} only a.k in ${JSON.stringify(before)}`, () => {
        assert.equal(withValue(before, ['a', 'k'], value), after);
        assert.equal(withValue(crlf(before), ['a', 'k'], value), crlf(after));
      });

  it('writes several values at once as it would one by one', () => {
    const text = 'a: &x # shared\n  b: 1 # one\nc: *x\nd:\n  e: { f: 1, g: 2, h: 3 }\n  i:\n    j: 1 # last\n';
    const all: [string, unknown][] = [
      ['d.i.k', 2],
      ['d.l', 3],
      ['d.i.m', 4],
      ['d.i.j', 5],
      ['d.e.f', undefined],
      ['d.e.g', undefined],
      ['a.b', 6],
    ];
    for (let count = 1; count <= all.length; count++) {
      const edits = all.slice(0, count).map(([path, value]): [string[], unknown] => [path.split('.'), value]);
      assert.equal(
        withValues(text, edits),
        edits.reduce((edited, edit) => withValue(edited, ...edit), text),
      );
    }
  });

  it('keeps the comment of every entry that stays in a list', async () => {
    const entry = fc.oneof(fc.nat(5), fc.record({ x: fc.nat(2), y: fc.array(fc.nat(2)) }, { noNullPrototype: true }));
    const lists = fc.uniqueArray(entry, { minLength: 1, selector: (one) => JSON.stringify(one) });
    const edits = lists.chain((list) => fc.tuple(fc.constant(list), fc.subarray(list, { minLength: 1 }), fc.nat()));
    await fc.assert(
      fc.property(edits, ([list, kept, place]) => {
        const lines = (entries: unknown[]) => entries.map((one) => `  - ${JSON.stringify(one)} # stays`);
        const wanted = (kept as unknown[]).toSpliced(place % (kept.length + 1), 0, 'new');
        const text = withValue(['k:', ...lines(list), ''].join('\n'), ['k'], wanted);
        assert.deepEqual(parse(text), { k: wanted });
        for (const line of lines(kept)) assert.ok(text.includes(line), text);
      }),
    );
  });

  it('keeps a file mode, the line ends and the byte order mark when the release changes', async () => {
    const before = `\ufeff${crlf(briefPatched('[{machine: {files: [{permissions: 0644}]}}]'))}`;
    const file = join(folder({ stack: before }), 'stack');
    await setRelease(file, { talos: 'v1.12.6' });
    const after = before
      .replace('active: a', 'active: b')
      .replace('v1.34.1}', '$&, b: { talos: v1.12.6, kubernetes: v1.34.1 }')
      .replace('gpu: []}', '$&\r\n    contract: v1.12');
    assert.equal(readFileSync(file, 'utf8'), after);
  });
});
