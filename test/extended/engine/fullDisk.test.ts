import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { launchersDirectory } from '../../../lab/locations';
import { ensureTools } from '../../../tools/index';
import { REPOSITORY } from '../../support/stack-files';
import { temporaryFolder } from '../../tools/fakes';

const NAMESPACE = ['--map-root-user', '--mount'];
const PRELUDE = `
  mount -t tmpfs -o size=8m disk disk
  state=disk/.pulumi/stacks/demo/home.json
  run() { "$NODE" "$REPOSITORY/test/extended/engine/fullDiskRun.cjs" "$1"; echo "exit code $?"; }
  fill() { head -c "$1" /dev/zero >disk/spare; cat /dev/zero >disk/filler 2>/dev/null; rm disk/spare; }
  keep() { pulumi stack export --stack home >"$1"; }
`;

interface Exported {
  deployment: { resources: { id?: string }[]; pending_operations?: { type: string; resource: { urn: string } }[] };
}

describe('the real engine on a disk that is really full', function () {
  this.timeout(600_000);
  const folder = temporaryFolder();
  let tools: Record<'pulumi' | 'talosctl', string>;

  before(async function () {
    if (spawnSync('unshare', [...NAMESPACE, 'true']).status !== 0) this.skip();
    tools = await ensureTools(['pulumi', 'talosctl']);
  });

  /** Runs a script whose state is on a small disk. @returns all that it has printed. */
  function run(script: string): string {
    const { path } = folder;
    mkdirSync(join(path, 'disk'));
    writeFileSync(join(path, 'Pulumi.yaml'), 'name: demo\nruntime: nodejs\n');
    const env = {
      ...process.env,
      PATH: [launchersDirectory(), dirname(tools.pulumi), process.env.PATH].join(delimiter),
      PROX_OPS_TALOSCTL: tools.talosctl,
      PULUMI_BACKEND_URL: `file://${path}/disk`,
      PULUMI_CONFIG_PASSPHRASE: 'test',
      PULUMI_HOME: join(path, 'home'),
      PULUMI_SKIP_UPDATE_CHECK: 'true',
      NODE: process.execPath,
      REPOSITORY,
    };
    const options = { cwd: path, env, encoding: 'utf8', timeout: 540_000 } as const;
    return spawnSync('unshare', [...NAMESPACE, 'sh', '-c', `exec 2>&1; ${PRELUDE}${script}`], options).stdout;
  }

  /** What the state that `keep` has saved knows. */
  function known(name: string): { created: string[]; begun: string[] } {
    const { deployment } = JSON.parse(readFileSync(join(folder.path, name), 'utf8')) as Exported;
    return {
      created: deployment.resources.flatMap(({ id = '' }) => (/^(secrets|vm|last)$/.test(id) ? id : [])),
      begun: (deployment.pending_operations ?? []).map(({ resource }) => resource.urn.split('::').at(-1)!),
    };
  }

  it('creates no stack, and begins no update', () => {
    const output = run(`
      fill 40k; run nothing; find disk -name 'home*'; rm disk/filler
      run nothing; cp $state before; fill 40k; run nothing; cmp before $state
    `);
    const refusal = /Pulumi cannot save the state, because the disk of \S+ is full\. Free .*\nexit code 1\n/.source;
    assert.match(output, new RegExp(`^${refusal}exit code 0\n${refusal}$`));
  });

  it('records all of a first update in which the disk fills', () => {
    const output = run('run fill; keep after');
    assert.deepEqual(known('after'), { created: ['secrets', 'vm', 'last'], begun: [] }, output);
  });

  it('leaves the secrets and the begun VM in the state, if another program also takes the reserve', () => {
    const output = run('run kill-engine; keep after');
    assert.match(output, /^the state was cut/);
    assert.deepEqual(known('after'), { created: ['secrets'], begun: ['vm'] }, output);
  });

  it('leaves the same to the next run if the driver is killed, although the disk is still full', () => {
    const output = run('run kill-driver; keep cut; run nothing; keep after');
    assert.match(output, /^the state was cut[^]*unexpected end of JSON[^]*The last whole state, from [^]*is full/);
    assert.deepEqual(known('after'), { created: ['secrets'], begun: ['vm'] }, output);
  });

  it('is not stopped by the draft of a lock that had no room', () => {
    const output = run(`
      run nothing; keep before; fill 0; pulumi stack import --stack home --file before; rm disk/filler
      ls disk/.pulumi/locks/*/*/*; sleep 3; run nothing
    `);
    assert.match(output, /\.tmp\nexit code 0\n$/);
  });
});
