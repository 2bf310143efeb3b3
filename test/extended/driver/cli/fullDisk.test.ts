import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { ensureTools } from '../../../../tools/index';
import { REPOSITORY } from '../../../support/stack-files';
import { temporaryFolder } from '../../../tools/fakes';

const NAMESPACE = ['--map-root-user', '--mount', '--net'];
const PAGE = 4096;
const SMALL = readFileSync(join(REPOSITORY, 'test/fixtures/valid/small.yaml'), 'utf8');
/** It fills its last page, so that each edit needs another one. */
const STACK = `${`${SMALL}\n#`.padEnd(2 * PAGE - 1, '-')}\n`;
const PRELUDE = `
  prox_ops() { "$NODE" "$REPOSITORY/driver/bin/prox-ops.js" "$@" --stack home; }
  fill() { head -c $(($2 * ${PAGE})) /dev/zero >$1/spare; cat /dev/zero >$1/log 2>/dev/null; rm $1/spare; }
  mount -t tmpfs -o size=256k disk disk
`;

describe('commands that edit the stack file', function () {
  this.timeout(300_000);
  const folder = temporaryFolder();
  const text = (name: string) => readFileSync(join(folder.path, name), 'utf8');

  let PATH: string;

  before(async function () {
    if (spawnSync('unshare', [...NAMESPACE, 'true']).status !== 0) this.skip();
    const { pulumi } = await ensureTools(['pulumi']);
    PATH = [dirname(pulumi), process.env.PATH].join(delimiter);
  });

  beforeEach(() => {
    for (const name of ['disk', 'state']) mkdirSync(join(folder.path, name));
    const files = {
      'Pulumi.yaml': 'name: prox-ops\nruntime: nodejs\n',
      'Pulumi.home.yaml': STACK,
      secret: 'a secret',
      '.gitignore': '*\n',
    };
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder.path, name), content);
  });

  /** Runs a script that has a small disk. @returns its errors, in one line. */
  function run(script: string): string {
    const { path } = folder;
    const state = { PULUMI_BACKEND_URL: `file://${path}/state`, PULUMI_CONFIG_PASSPHRASE: 'test', PULUMI_HOME: path };
    const env = { ...process.env, ...state, PATH, NODE: process.execPath, REPOSITORY };
    const { stderr } = spawnSync('unshare', [...NAMESPACE, 'sh', '-c', PRELUDE + script], { cwd: path, env });
    return String(stderr).replaceAll(/\s+/g, ' ').trim();
  }

  /** @param pages how much space the disk has left. */
  function assertUnchanged(command: string, pages: number, first = ':'): void {
    const errors = run(`
      cp Pulumi*.yaml disk; cd disk; ${first}; cp Pulumi.home.yaml ../before
      fill . ${pages}; prox_ops ${command}; cp Pulumi.home.yaml ../after; ls -A >../names
    `);
    assert.equal(text('after'), text('before'));
    assert.match(errors, /Pulumi\.home\.yaml .*is unchanged\./);
    assert.doesNotMatch(errors, /state .* cannot be read/);
    assert.doesNotMatch(text('names'), /draft/);
  }

  it('leave it unchanged if the disk is too full for a release', () => assertUnchanged('release v1.13.9', 0));

  // With three pages, our copy fits, and Pulumi's write does not.
  for (const pages of [0, 3]) {
    it(`leave it unchanged if Pulumi cannot add the salt of a new stack, with ${pages} free pages`, () =>
      assertUnchanged('secrets set webhook ../secret', pages));

    it(`leave it unchanged if Pulumi cannot add a secret, with ${pages} free pages`, () => {
      writeFileSync(join(folder.path, 'long'), 'x'.repeat(4 * PAGE));
      assertUnchanged('secrets set gitopsKey ../long', pages + 1, 'prox_ops secrets set webhook ../secret');
    });
  }

  it('write a file that is mounted into a container, unless its own disk is full', () => {
    const errors = run(`
      cp Pulumi.home.yaml disk; mount --bind disk/Pulumi.home.yaml Pulumi.home.yaml
      fill disk 0; prox_ops release v1.13.9; cp disk/Pulumi.home.yaml full
      rm disk/log; prox_ops release v1.13.9; prox_ops secrets set webhook secret; cp disk/Pulumi.home.yaml after
    `);
    assert.equal(text('full'), STACK);
    assert.match(errors, /its disk is full \(ENOSPC\)\. The file is unchanged\. Free some space, [^.]*\.$/);
    assert.match(text('after'), /v1\.13\.9[^]*prox-ops:webhook:[^]*secure/);
  });
});
