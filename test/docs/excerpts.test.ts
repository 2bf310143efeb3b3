import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { wrapped } from '../../tools/print';
import { generatedPart, withGeneratedPart } from '../support/generated-part';
import { pages, readPage } from '../support/manual';
import { REPOSITORY } from '../support/stack-files';

/** The start of a command, and the parts of its output. Each part is extended to whole lines. */
type Excerpt = [transcript: string, command: string, ...parts: RegExp[]];

const EXCERPTS: Record<string, Excerpt> = {
  replacement: ['tutorial', 'roll', /\(1 of 1\)[^]*replaced in/],
  plan: ['blocked-plan', 'plan', /┌[^]*┘/, /\d warnings[^]*operatorBudgets/],
};

function excerpt([transcript, command, ...parts]: Excerpt): string {
  const text = readFileSync(join(REPOSITORY, 'test/transcripts', `${transcript}.txt`), 'utf8');
  const start = text.search(new RegExp(`\\$ npx prox-ops ${command}\\b`));
  assert.ok(start >= 0, `${transcript} has no '${command}'`);
  const [output = ''] = text.slice(text.indexOf('\n', start) + 1).split(/^(?:# .*\n)?\$ /m);
  const shown = parts.map((part) => {
    const found = new RegExp(`^.*(?:${part.source}).*(?:\n {4,}.*)*`, 'm').exec(output);
    return found?.[0] ?? assert.fail(`'${command}' in ${transcript} has nothing like ${part}`);
  });
  return `\`\`\`text\n${wrapped(shown.join('\n…\n'), 100)}\n\`\`\``;
}

describe('the output that the manual shows', () => {
  const places = [...pages(), '../README.md'].flatMap((page) =>
    [...readPage(page).matchAll(/(docs excerpts # (.+)) -->/g)].map(([, script = '', name = '']) => ({
      page,
      script,
      name,
    })),
  );

  it('has every excerpt', () => {
    assert.deepEqual(places.map(({ name }) => name).sort(), Object.keys(EXCERPTS).sort());
  });

  for (const { page, script, name } of places)
    it(`is that of the transcripts: ${name}`, () => {
      const [text, part] = [readPage(page), excerpt(EXCERPTS[name]!)];
      if (process.env.PROX_OPS_WRITE_DOCS === '1')
        writeFileSync(join(REPOSITORY, 'docs', page), withGeneratedPart(text, script, part));
      else assert.equal(generatedPart(text, script), part, 'out of date, run: npm run docs excerpts');
    });
});
