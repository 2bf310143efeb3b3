import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { REPOSITORY } from '../../support/stack-files';

/** A fake of npm and npx. Two suites with real machines at the same time fail. */
const SUITE = `case "$*" in
  *real/* | *test:vm) mkdir cluster && sleep 0.02 && rmdir cluster || exit 1 ;;
  *e2e/tutorial*) eval "$TUTORIAL" ;;
esac
echo '  2 passing (1s)'`;

describe('npm run test:slow', () => {
  const files = readdirSync(join(REPOSITORY, 'test'), { recursive: true, encoding: 'utf8' });
  const suites = files.flatMap((file) => /^((?:e2e|real\/.+)\/.+)\.test\.ts$/.exec(file)?.[1] ?? []);
  let root: string;

  before(() => {
    root = mkdtempSync(join(tmpdir(), 'prox-ops-slow-'));

    for (const folder of ['.ci', 'test/e2e', 'test/real', 'test/compat'])
      cpSync(join(REPOSITORY, folder), join(root, folder), { recursive: true });
    mkdirSync(join(root, 'bin'));
    for (const [name, script] of Object.entries({ npm: SUITE, npx: SUITE, id: 'echo "${USER_ID:-0}"' }))
      writeFileSync(join(root, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  });

  after(() => rmSync(root, { recursive: true, force: true }));

  function slow(variables: Record<string, string>, ...names: string[]) {
    const env = { PATH: `${root}/bin:${process.env.PATH}`, ...variables };
    return spawnSync('bash', [join(root, '.ci/slow'), ...names], { env, encoding: 'utf8' });
  }

  it('runs every suite once, and only one with real machines at a time', () => {
    const { status, stdout } = slow({});
    // The last release is part of the gate.
    const releases = ['compat/format1', 'compat/adopted0.8'];
    const all = [
      ...suites,
      ...releases,
      'lab',
      'image',
      'vm',
      'mutations',
      'programs',
      'proxmox',
      'renovate',
      'sweeps',
    ];
    assert.equal(status, 0, stdout);
    assert.deepEqual(stdout.match(/^\S+(?= +\d+:\d\d {2}passed$)/gm)?.sort(), all.sort());
    assert.ok(stdout.endsWith(`\n${2 * all.length} passed, 0 failed\n`), stdout);
  });

  for (const [what, TUTORIAL, end] of [
    ['has failing tests', "echo '  1 passing'; echo '  3 failing'; exit 3", /3 failing\n[^]*\n3 passed, 3 failed\n$/],
    ['reaches its time limit', 'exit 124', /stopped after 90 minutes[^]*\n2 passed, 1 failed\n$/],
    ['runs no test', 'exit 0', /\n2 passed, 1 failed\n$/],
  ] as const)
    it(`fails if a suite ${what}, and still runs the others`, () => {
      const { status, stdout } = slow({ TUTORIAL }, 'e2e/tutorial', 'mutations');
      assert.equal(status, 1, stdout);
      assert.match(stdout, end);
    });

  it('counts the tests of a suite that starts mocha several times', () => {
    assert.match(slow({ TUTORIAL: "echo '  20 passing (36m)'" }, 'e2e/tutorial').stdout, /\n22 passed, 0 failed\n$/);
  });

  it('runs every suite in exactly one share', () => {
    const ran = (variables: Record<string, string>) => slow(variables).stdout.match(/^\S+(?= +\d+:\d\d )/gm) ?? [];
    assert.deepEqual(['1/3', '2/3', '3/3'].flatMap((SHARD) => ran({ SHARD })).sort(), [...ran({})].sort());
  });

  it('needs root only for real machines and the image', () => {
    const { status, stdout, stderr } = slow({ USER_ID: '1000' });
    assert.deepEqual([status, stdout], [1, '']);
    assert.match(stderr, /real nodes need root/);
    assert.equal(slow({ USER_ID: '1000' }, 'image').status, 1);
    assert.equal(slow({ USER_ID: '1000' }, 'e2e/tutorial').status, 0);
  });

  it('refuses a suite that does not exist', () => {
    const { status, stderr } = slow({}, 'tutorial');
    assert.equal(status, 1);
    assert.match(stderr, /There is no suite tutorial\. These exist: .*e2e\/tutorial/);
  });
});
