import assert from 'node:assert/strict';
import { join } from 'node:path';
import { savedYaml } from '../../driver/stack/savedFile';
import { readStackFile } from '../../driver/stack/stackFile';
import { BRIEF, briefPatched, folders, problemsIn } from '../support/typed-stacks';

const keys = (length: number): string => Array.from({ length }, (_, index) => `key-${index}: 1\n`).join('');
const DOCUMENT = '---\nmachine: {}\n';

describe('the size of a YAML file', () => {
  const folder = folders();
  const problemsOfPatch = (text: string) => problemsIn(briefPatched('[a.yaml]'), folder({ 'a.yaml': text }));

  for (const [limit, text] of Object.entries({
    '200,000 keys': keys(200_001),
    '200,000 list entries': `machine:\n  certSANs:\n${'    - a\n'.repeat(200_001)}`,
    '2,000 documents': DOCUMENT.repeat(2001),
    '2,000,000 words, spaces and lines': '#\n'.repeat(1_000_001),
    '8,000,000 characters in double quotes': `- "${'a'.repeat(4_000_000)}"\n`.repeat(2),
  }))
    it(`is limited to ${limit} in a patch`, () =>
      assert.match(problemsOfPatch(text), new RegExp(`^1 problem:\n.*a patch file with at most ${limit}.*a.yaml`)));

  it('counts the entries of a list in brackets', () =>
    assert.match(problemsOfPatch(`a: [${'1,'.repeat(200_001)}]`), /at most 200,000 list entries/));

  it('does not count what a text value contains', () => {
    const contents = DOCUMENT.repeat(2001).replaceAll(/^/gm, ' '.repeat(8));
    const patch = `cluster:\n  inlineManifests:\n    - name: a\n      contents: |\n${contents}`;
    assert.equal(problemsOfPatch(patch), '0 problems:');
  });

  it('is limited to 20,000 keys in a stack file', () =>
    assert.rejects(
      readStackFile(join(folder({ stack: BRIEF + keys(20_000) }), 'stack')),
      /stack: expected a stack file with at most 20,000 keys, found more/,
    ));

  it('is limited in credentials', () => {
    const file = join(folder({ config: keys(200_001) }), 'config');
    assert.throws(() => savedYaml(file, 'a kubeconfig'), /a kubeconfig with at most 200,000 keys/);
  });
});
