import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ACTIONS } from '../../../driver/plan/drift/actions';
import { GATES } from '../../../operations/src/diagnosis/gates';
import { findingsAbout, published } from '../../../operations/src/runtime/finding';
import { aboutNode } from '../../../operations/src/runtime/subject';
import { command, person } from '../../../operations/src/runtime/ways';
import { generatedPart, withGeneratedPart } from '../../support/generated-part';

const { blocker, warning } = findingsAbout('node');
const ABOUT = { ...aboutNode('w1'), message: 'w1 is off.' };

/** The first argument of a function that makes a finding, and the `code` of a storage system's obstacle. */
const CODE =
  /(?:\b(?:blocker|warning|finding|make|stop|refuse)\)?\(\s*(?:\S+ \? '([^']+)' : )?|warningAbout\([\w.()]+, |\bcode: )'([^']+)',/g;

function textsIn(folder: string): string[] {
  const root = join(__dirname, '../../..', folder);
  return readdirSync(root, { recursive: true, encoding: 'utf8' })
    .filter((file) => /(?<!\.d)\.ts$/.test(file))
    .map((file) => readFileSync(join(root, file), 'utf8'));
}

function codesIn(folder: string): { code: string; mayBlock: boolean }[] {
  return textsIn(folder)
    .filter((text) => /\b(findingsAbout|StorageObstacle|StartObstacle)\b/.test(text))
    .flatMap((text) => [...text.matchAll(CODE)])
    .flatMap(([call, ...codes]) =>
      codes.filter(Boolean).map((code) => ({ code, mayBlock: !/^warning(About)?\(/.test(call) })),
    );
}

describe('a finding', () => {
  const made = ['operations/src', 'driver'].flatMap(codesIn);
  // Several actions in Proxmox have the same result.
  const ofActions = new Set(Object.values(ACTIONS).flatMap(({ code }) => code ?? []));
  // So have several causes.
  for (const code of Object.values(GATES).flatMap(({ codes = {} }) => Object.values(codes))) ofActions.add(code);
  for (const text of textsIn('operations/src/diagnosis'))
    for (const [, code = ''] of text.matchAll(/\b(?:code:|broken\('\w+',) '([^']+)'/g)) ofActions.add(code);
  const others = [...ofActions].filter((code) => !made.some((one) => one.code === code));
  const found = [...made, ...others.map((code) => ({ code, mayBlock: true }))];

  it('keeps its code, and shares it with no other kind', () => {
    const pinned = readFileSync(join(__dirname, 'findingCodes.txt'), 'utf8').trim().split('\n');
    assert.deepEqual(found.map(({ code }) => code).sort(), [...new Set(pinned)]);
    for (const code of pinned) assert.match(code, /^[a-z]+(-[a-z]+)*$/);
  });

  it('has its code in the manual', () => {
    const [file, script] = [join(__dirname, '../../../docs/checks.md'), 'docs finding-codes'];
    const codes = (mayBlock: boolean): string => {
      const own = found.filter((one) => one.mayBlock === mayBlock).map(({ code }) => `\`${code}\``);
      return own
        .sort()
        .join(', ')
        .replaceAll(/(.{1,120})(?: |$)/g, '$1\n')
        .trimEnd();
    };
    const list = `These can be a blocker or a warning:\n\n${codes(true)}\n\nThese are always a warning:\n\n${codes(false)}`;
    const page = readFileSync(file, 'utf8');
    if (process.env.PROX_OPS_WRITE_DOCS === '1') writeFileSync(file, withGeneratedPart(page, script, list));
    else assert.equal(generatedPart(page, script), list, `out of date, run: npm run ${script}`);
  });

  it('that can block has a test without the lab that names its code', () => {
    const folders = ['operations', 'driver', 'config', 'simulation', 'extended'];
    const tests = folders.flatMap((folder) => textsIn(`test/${folder}`)).join('\n');
    const untested = found.filter(
      ({ code, mayBlock }) => mayBlock && !new RegExp(`(?<![\\w-])${code}(?![\\w-])`).test(tests),
    );
    assert.deepEqual(untested, []);
  });

  it('derives the fields of earlier releases from its sentence and its advice', () => {
    const text = 'To start it: npx prox-ops start';
    assert.deepEqual(published(blocker('off', { ...ABOUT, next: command('start it', 'start') })), {
      ...{ code: 'off', severity: 'blocker', topic: 'node', object: 'node w1', message: 'w1 is off.' },
      ...{ expected: 'no blocker', found: 'w1 is off.', remedy: text, advice: text },
      next: { text, command: ['prox-ops', 'start'] },
    });
  });

  it('keeps the values that it is given', () => {
    const { expected, found } = blocker('off', { ...ABOUT, expected: '4', found: '2', next: person('Add two.') });
    assert.deepEqual([expected, found], ['4', '2']);
  });

  it('has a remedy in JSON even if a person gets no advice', () => {
    const finding = published(warning('off', ABOUT));
    assert.deepEqual([finding.remedy, finding.advice], ['nothing to do', '']);
  });
});
