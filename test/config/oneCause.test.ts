import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkStackText } from '../../driver/stack/stackDocument';
import { REPOSITORY } from '../support/stack-files';
import { folders } from '../support/typed-stacks';

const SMALL = readFileSync(join(REPOSITORY, 'test/fixtures/valid/small.yaml'), 'utf8');

function messagesFor(text: string): (string | undefined)[] {
  return checkStackText(text).problems.map(({ message }) => message);
}

describe('config: one cause gets one message', () => {
  const folder = folders();

  const slips: [title: string, right: string, typed: string, meant: RegExp][] = [
    ['a mistyped key', ' address:', ' adress:', /'adress'.* 'address'/],
    ['a mistyped key that a default copies', 'gateway:', 'gatewy:', /'gatewy'.* 'gateway'/],
    ['a mistyped section', 'prox-ops:roles', 'prox-ops:rols', /'rols'.* 'roles'/],
    ['a mistyped namespace', 'prox-ops:roles', 'proxops:roles', /'proxops'.* 'prox-ops'/],
    ['a missing namespace', 'prox-ops:roles', 'roles', /no namespace.* prox-ops:roles/],
    ['a mistyped first line', 'config:', 'confg:', /'confg'.* 'config'/],
  ];
  for (const [title, right, typed, meant] of slips)
    it(`reports ${title} once, and not as missing too`, () => {
      const [only = '', ...others] = messagesFor(SMALL.replace(right, typed));
      assert.match(only, meant);
      assert.deepEqual(others, []);
    });

  it('says to indent a section that was pasted at the margin', () => {
    assert.deepEqual(messagesFor(`${SMALL}prox-ops:rollout:\n  healthPasses: 2\n`), [
      'This key belongs below the line `config:`. Indent it, and all that belongs to it, by two spaces.',
    ]);
  });

  for (const ofPulumi of ['encryptionsalt: v1:YzD2:v1:9z5z:0wEi==', 'secretsprovider: hashivault://key'])
    it(`leads on from a section that was added after ${ofPulumi.split(':')[0]}`, () => {
      const section = '# mine\n  prox-ops:rollout:\n    healthPasses: 2\n';
      assert.match(messagesFor(`${SMALL}${ofPulumi}\n${section}`).join(), /Move this line above the line `config:`/);
      const atMargin = `${SMALL}${ofPulumi}\nprox-ops:rollout:\n  healthPasses: 2\n`;
      assert.match(messagesFor(atMargin).join(), /by two spaces\. Also move the line `\w+:` above `config:`/);
      assert.deepEqual(messagesFor(`${ofPulumi}\n${SMALL}${section}`), []);
    });

  it('names the role from which a node has too many cores', () => {
    const [message] = messagesFor(SMALL.replace(/(worker: \{ ?cores: )\d+/, '$112'));
    assert.match(message ?? '', /^work-1 .* 12 cores \(from roles\.worker\) .*odin .* 8/);
  });

  it('warns of an empty patch file, and does not refuse it', () => {
    const text = SMALL.replace('vmId: 102', 'vmId: 102, patches: [a.yaml]');
    const { problems, warnings } = checkStackText(text, folder({ 'a.yaml': '# later\n' }));
    assert.deepEqual([problems, warnings.map(({ path }) => path)], [[], ['prox-ops:nodes.work-1.patches.0']]);
    assert.match(warnings[0]?.message ?? '', /^a\.yaml .* no settings/);
  });
});
