import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';
import { BLOCKER_CODES, LOSS_CODES, WARNING_CODES } from '../../../operations/src/runtime/findings/findingCodes';

const ROOT = join(__dirname, '../../..');
const TITLED = ['describe', 'it'];

/** The words in the strings and regular expressions of a source text. Comments and the titles of tests do not count. */
function literalWords(text: string): string[] {
  const words: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isCallExpression(node) && ts.isIdentifier(node.expression) && TITLED.includes(node.expression.text))
      return node.arguments.slice(1).forEach(visit);
    if (ts.isStringLiteral(node) || ts.isTemplateLiteralToken(node) || ts.isRegularExpressionLiteral(node))
      words.push(...node.text.split(/[^\w-]+/));
    ts.forEachChild(node, visit);
  };
  visit(ts.createSourceFile('source.ts', text, ts.ScriptTarget.Latest));
  return words;
}

/** The codes that no file in these folders names. */
function missingIn(folders: string[], codes: string[]): string[] {
  const files = folders
    .flatMap((folder) =>
      readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((file) => join(ROOT, folder, file)),
    )
    .filter((file) => /(?<!\.d|findingCodes|findingCodes\.test)\.ts$/.test(file));
  let missing = codes;
  for (const file of files) {
    const text = readFileSync(file, 'utf8');
    // Parsing each file would take several times as long.
    if (!missing.some((code) => text.includes(code))) continue;
    const words = new Set(literalWords(text));
    missing = missing.filter((code) => !words.has(code));
  }
  return missing;
}

describe('the codes of findings in the source', function () {
  this.timeout(120_000);

  it('counts neither a comment nor the title of a test', () => {
    const text = "// in-comment\nit('in-title', () => check('in-string', /in-pattern/, `${node} in-template`));";
    assert.deepEqual(literalWords(text).filter(Boolean), ['in-string', 'in-pattern', 'in-template']);
  });

  it('has no code that the product does not use', () => {
    assert.deepEqual(
      missingIn(['operations/src', 'driver'], Object.keys({ ...LOSS_CODES, ...BLOCKER_CODES, ...WARNING_CODES })),
      [],
    );
  });

  it('has a test without the lab for each code that can block', () => {
    const folders = ['operations', 'driver', 'config', 'simulation', 'extended'].map((folder) => `test/${folder}`);
    assert.deepEqual(missingIn(folders, Object.keys({ ...LOSS_CODES, ...BLOCKER_CODES })), []);
  });
});
