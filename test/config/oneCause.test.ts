import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { checkStackText } from '../../driver/stack/stackDocument';
import { REPOSITORY } from '../support/stack-files';

const SMALL = readFileSync(join(REPOSITORY, 'test/fixtures/valid/small.yaml'), 'utf8');

function messagesFor(text: string): (string | undefined)[] {
  return checkStackText(text).problems.map(({ message }) => message);
}

describe('config: one cause gets one message', () => {
  const slips: [title: string, right: string, typed: string, message: string][] = [
    ['a mistyped key', ' address:', ' adress:', "There is no key 'adress'. Did you mean 'address'?"],
    [
      'a mistyped key that a default copies',
      'gateway:',
      'gatewy:',
      "There is no key 'gatewy'. Did you mean 'gateway'?",
    ],
    ['a mistyped section', 'prox-ops:roles', 'prox-ops:rols', "There is no key 'rols'. Did you mean 'roles'?"],
    [
      'a mistyped namespace',
      'prox-ops:roles',
      'proxops:roles',
      "There is no namespace 'proxops'. Did you mean 'prox-ops'?",
    ],
    ['a missing namespace', 'prox-ops:roles', 'roles', 'This key has no namespace. Write prox-ops:roles.'],
    ['a mistyped first line', 'config:', 'confg:', "There is no key 'confg'. Did you mean 'config'?"],
  ];
  for (const [title, right, typed, message] of slips)
    it(`reports ${title} once, and not as missing too`, () => {
      assert.deepEqual(messagesFor(SMALL.replace(right, typed)), [message]);
    });

  it('says to indent a section that was pasted at the margin', () => {
    assert.deepEqual(messagesFor(`${SMALL}prox-ops:rollout:\n  healthPasses: 2\n`), [
      'This key belongs below the line `config:`. Indent it, and all that belongs to it, by two spaces.',
    ]);
  });

  it('names the role from which a node has too many cores', () => {
    const [message] = messagesFor(SMALL.replace(/(worker: \{ ?cores: )\d+/, '$112'));
    assert.match(
      message ?? '',
      /^work-1 would not start, because it has 12 cores \(from roles\.worker\) and odin has only 8/,
    );
  });

  it('warns of an empty patch file, and does not refuse it', () => {
    const folder = mkdtempSync(join(tmpdir(), 'prox-ops-test-'));
    try {
      writeFileSync(join(folder, 'a.yaml'), '# later\n');
      const { problems, warnings } = checkStackText(SMALL.replace('vmId: 102', 'vmId: 102, patches: [a.yaml]'), folder);
      assert.deepEqual(problems, []);
      assert.deepEqual(
        warnings.map(({ path, message }) => `${path}: ${message}`),
        [
          'prox-ops:nodes.work-1.patches.0: a.yaml changes nothing, because it has no settings. Fill it, or remove it from this list.',
        ],
      );
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});
