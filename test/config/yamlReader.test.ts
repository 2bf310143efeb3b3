import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { documentsIn, kubernetesValues } from '../../config/reading/patchText';
import { yamlValue } from '../../config/reading/yaml';
import { firstValues } from '../../config/reading/yamlDocuments';
import { Unreadable } from '../../config/reading/textFile';
import { checkStackText } from '../../driver/stack/stackDocument';

const SECRET = 'Zq7pw91xKd3';

describe('the reader of YAML', () => {
  it('quotes no value in an error or a warning', async () => {
    const marks = fc.string({ unit: fc.constantFrom(...'>|!&*%@`"\'\\[]{},:#?- \t\n\u00a0<a1'), maxLength: 4 });
    const place = fc.constantFrom(
      'a:\n  password: V\nb: 1\n',
      'a: { password: V }\n',
      'a:\n  - V\n',
      '%V\n---\na: 1\n',
    );
    const warnings: unknown[] = [];
    const listen = (warning: unknown) => warnings.push(warning);
    process.on('warning', listen);
    let errors = 0;
    const messagesOf = (read: () => unknown) => {
      try {
        read();
        return [];
      } catch (error) {
        assert.ok(error instanceof Unreadable, String(error));
        errors++;
        return [error.message, error.found];
      }
    };
    const quotesNothing = fc.property(place, marks, marks, (template, before, after) => {
      const text = template.replace('V', () => `${before}${SECRET}${after}`);
      const { document, problems, warnings: advice } = checkStackText(text);
      const ofStack = document.errors.some(({ code }) => code !== 'DUPLICATE_KEY') ? [problems, advice] : advice;
      const said = [documentsIn, kubernetesValues, firstValues].flatMap((read) => messagesOf(() => read(text)));
      assert.doesNotMatch(JSON.stringify([said, ofStack]), /Zq7pw|91xKd3/);
    });
    await fc.assert(quotesNothing, { seed: 101, numRuns: 1500 });
    process.off('warning', listen);
    assert.ok(errors > 1500, `only ${errors} errors were tried`);
    assert.deepEqual(warnings, []);
  });

  it('does not quote an alias of the stack file, which may be a password', () => {
    assert.doesNotMatch(JSON.stringify(checkStackText(`config:\n  a:b: *${SECRET}\n`).problems), new RegExp(SECRET));
  });

  it('reads values as Helm does', () => {
    const text = 'base: &base { a: 1, b: 2 }\nown: { <<: *base, b: 3, mode: 0400, debug: off }\n';
    assert.deepEqual(kubernetesValues(text), [{ base: { a: 1, b: 2 }, own: { a: 1, b: 3, mode: 256, debug: false } }]);
  });

  it('ignores the byte order marks of files that were joined, but not one within a value', () => {
    for (const between of ['---\n\ufeff', '\ufeff---\n', '---\r\n\ufeff# second\r\n'])
      for (const read of [documentsIn, kubernetesValues])
        assert.deepEqual(read(`\ufeffa: 1\n${between}b: |\n  \ufeffc\n`), [{ a: 1 }, { b: '\ufeffc\n' }]);
  });

  it('warns of a patch that does not mean what it shows, and reads it as before', () => {
    const doubts: string[] = [];
    const text = `a: !${SECRET}\nb:\n  c:\u00a0d\n`;
    const read = documentsIn(text, 'Talos', ({ message }) => void doubts.push(message));
    assert.deepEqual(read, [{ a: '', b: 'c:\u00a0d' }]);
    assert.match(doubts.join('\n'), /^Line 1: .*quotes\.\nLine 3: .*non-breaking space/);
  });

  it('names what a web page has left in a patch or in values', () => {
    for (const read of [documentsIn, kubernetesValues, firstValues]) {
      assert.throws(() => read('```yaml\na:\n  b: 1\n```\n'), /Line 1: .*Markdown fence/);
      assert.throws(() => read('a:\n  b:\u00a01\n  c: 2\n'), /Line 2: .*non-breaking space/);
    }
    assert.deepEqual(documentsIn('a: |\n  ```\n  b\u00a0c\n'), [{ a: '```\nb\u00a0c\n' }]);
  });

  it('reads the tags binary, set and omap as the Go libraries do', () => {
    const text = 'a: !!binary aGVsbG8K\nb: !!set { x, y }\nc: !!omap [{ k: !!binary aGk= }, { l: 2 }]\n';
    const expected = { a: 'hello\n', b: { x: null, y: null }, c: [{ k: 'hi' }, { l: 2 }] };
    for (const read of [documentsIn(text)[0], kubernetesValues(text)[0], firstValues(text), yamlValue(text)])
      assert.deepEqual(read, expected);
  });

  it('finds a repeated key among many', () => {
    const keys = Array.from({ length: 30_000 }, (_, index) => `k${index}: 1\n`).join('');
    assert.throws(() => documentsIn(`${keys}k7: 2\n`), /line 30001: A key occurs twice/);
  });

  it('refuses aliases that expand to more than Talos accepts', () => {
    const text = `a: &a ${'x'.repeat(2 ** 20)}\nb: [${Array(100).fill('*a').join()}]\n`;
    assert.throws(() => documentsIn(text), /too much data/);
  });
});
