import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { POLICY_SETTINGS } from '../../../config/shapes/policies';
import { CHANGE_POLICIES } from '../../../driver/policyCheck/changePolicies';
import { checkPolicyText, type UsersPolicies } from '../../../driver/stack/policyFile';
import { problemLine } from '../../../driver/stack/stackFile';
import { POLICIES } from '../../../policies/pack';
import { REPOSITORY } from '../../support/stack-files';

const NO_PACK: UsersPolicies = { settings: new Map() };
const A_PACK: UsersPolicies = { settings: new Map([['few-disks', { most: { type: 'integer' } }]]) };

const check = (content: object | string, users = NO_PACK) =>
  checkPolicyText(typeof content === 'string' ? content : JSON.stringify(content, null, '\t'), () =>
    Promise.resolve(users),
  );
const problems = async (content: object | string, users = NO_PACK) =>
  (await check(content, users)).problems.map(problemLine);

describe('the policy file of a stack', () => {
  it('knows exactly the policies that exist', () => {
    const names = [...POLICIES, ...CHANGE_POLICIES].map(({ name }) => name);
    assert.deepEqual(Object.keys(POLICY_SETTINGS).sort(), names.sort());
  });

  it('may be empty, the shipped configuration, or the example of the manual', async () => {
    const manual = readFileSync(`${REPOSITORY}/docs/checks.md`, 'utf8').split('\n## Policies')[1] ?? '';
    const example = /```json\n([^]*?)```/.exec(manual)?.[1] ?? 'none';
    for (const text of ['', '\n', readFileSync(`${REPOSITORY}/policies/config.json`, 'utf8'), example])
      assert.deepEqual(await problems(text), []);
  });

  it('names a mistyped policy, with its line and the right name', async () => {
    assert.deepEqual(await problems({ all: 'advisory', 'hosts-loss': 'mandatory' }), [
      "line 3, hosts-loss: This entry has no effect, because there is no policy 'hosts-loss'. Did you mean 'host-loss'?",
    ]);
    assert.match(
      (await problems(JSON.parse('{ "constructor": {} }'))).join(),
      /no policy 'constructor'.*prox-ops:policyPacks/,
    );
  });

  it('lists every wrong level, setting and type', async () => {
    const found = await problems({
      'host-loss': 'error',
      'host-cpu': { ration: 3 },
      'no-downgrade': { exceptions: [{ subject: 'w1', reason: 'short', until: '2026-31-12' }] },
      'gpu-schematic': { extensions: ['('] },
      'vm-names': { level: 'advisory' },
      'vm-tags': false,
    });
    assert.deepEqual(found, [
      'line 2, host-loss: expected mandatory, advisory, disabled or remediate, found "error"',
      "line 4, host-cpu.ration: There is no key 'ration'. Did you mean 'ratio'?",
      'line 8, no-downgrade.exceptions.0.by: This value is missing. Set it to text.',
      'line 10, no-downgrade.exceptions.0.reason: expected a reason of 10 characters or more, found "short"',
      'line 11, no-downgrade.exceptions.0.until: expected the last day, as YYYY-MM-DD, found "2026-31-12"',
      'line 17, gpu-schematic.extensions.0: expected a regular expression, found "("',
      "line 21, vm-names.level: expected one of the keys enforcementLevel, found 'level'",
      'line 23, vm-tags: expected mandatory, advisory, disabled or remediate, found false',
    ]);
  });

  it('takes a value as it is meant, if that is certain', async () => {
    const { builtIn } = await check({ 'host-loss': 'Mandatory', 'host-memory': { reserve: '4096' } });
    assert.deepEqual(builtIn, { 'host-loss': { enforcementLevel: 'mandatory' }, 'host-memory': { reserve: 4096 } });
  });

  const BROKEN: [string, RegExp][] = [
    ['{\n  "host-loss": "mandatory",\n}', /^line 2: .*has a comma/],
    ['{\n  "vm-tags": {\n "required": ["a",] } }', /^line 3: .*has a comma/],
    ['{\n\n  // why\n  "host-loss": "mandatory" }', /^line 3: .*comments/],
    ['{\n  “host-loss”: "mandatory" }', /^line 2: .*straight double quotes/],
    ['{\n  "host-loss": mandatory\n}', /^line 2: .*a quote, bracket/],
    ['{\n  "a//b": {}\n  "vm-tags": {}\n}', /^line 3: .*comma or colon is missing/],
    ['{\n  "host-loss": "mandatory"\n', /^line 2: .*not valid JSON/],
    ['{\n<<<<<<< HEAD\n}', /^line 2: .*merge conflict/],
    ['["host-loss"]', /^line 1: expected policies by name.*found a list/],
    ['{ "vm-tags": {},\n "vm-tags": "advisory" }', /^line 2: The key 'vm-tags' occurs twice/],
  ];
  for (const [text, message] of BROKEN)
    it(`has one problem with its line in ${JSON.stringify(text)}`, async () => {
      const found = await problems(text);
      assert.equal(found.length, 1, found.join('\n'));
      assert.match(found[0] ?? '', message);
    });

  it('keeps the entries for the policies of the user apart, with settings that they do not declare', async () => {
    const found = await check({ all: 'advisory', 'few-disks': { most: 2, comment: 'mine' } }, A_PACK);
    assert.deepEqual(found.problems, []);
    assert.deepEqual(found.builtIn, { all: { enforcementLevel: 'advisory' } });
    assert.deepEqual(found.others, { 'few-disks': { most: 2, comment: 'mine' } });
  });

  it('checks these entries, too', async () => {
    const found = await problems({ 'few-disk': {}, 'few-disks': { most: 'two', enforcmentLevel: 'advisory' } }, A_PACK);
    assert.equal(found.length, 3);
    assert.match(found.join('\n'), /line 2.*'few-disks'\?\nline 4.*"integer".*"two"\nline 5.*'enforcementLevel'\?/);
  });

  it('only warns of an unknown name if a pack could not be asked', async () => {
    const found = await check({ 'in-python': 'advisory' }, { ...NO_PACK, unasked: 'the pack p could not be asked' });
    assert.deepEqual([found.problems, found.others], [[], { 'in-python': { enforcementLevel: 'advisory' } }]);
    assert.match(found.warnings.map(problemLine).join(), /line 2, in-python: .*may have no effect.*the pack p/);
  });

  it('starts no pack if all names are built in', async () => {
    const { problems } = await checkPolicyText('{ "host-loss": "mandatory" }', () => assert.fail('a pack was started'));
    assert.deepEqual(problems, []);
  });
});
