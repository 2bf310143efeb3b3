import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { knownPins } from '../../../../driver/stack/pins';
import { readStackFile, setNodeSlot, setRelease } from '../../../../driver/stack/stackFile';
import { REPOSITORY } from '../../../support/stack-files';
import { atTerminal } from '../../../support/terminal';
import { temporaryFolder } from '../../../tools/fakes';

const COMMAND = [join(REPOSITORY, 'driver/bin/prox-ops.js'), 'release', '--stack', 'lab', '--kubernetes', 'v1.36.4'];

describe('release with only --kubernetes', function () {
  this.timeout(120_000);
  const folder = temporaryFolder();
  let cwd: string;
  let current: string | undefined;

  async function active() {
    const { releases } = await readStackFile(join(cwd, 'Pulumi.lab.yaml'));
    return releases[releases.active];
  }

  beforeEach(async () => {
    cwd = folder.path;
    for (const file of ['Pulumi.yaml', 'Pulumi.lab.yaml', 'cilium.yaml', 'lab/charts'])
      cpSync(join(REPOSITORY, file), join(cwd, file), { recursive: true });
    current = (await active())?.talos;
    assert.notEqual(current, knownPins().release.talos);
  });

  it('also sets the pinned Talos in a script, and names both versions', async () => {
    const output = execFileSync(process.execPath, COMMAND, { cwd, encoding: 'utf8' });
    const { talos } = knownPins().release;
    assert.deepEqual(await active(), { talos, kubernetes: 'v1.36.4' });
    assert.ok(output.includes(talos) && output.includes('v1.36.4'), output);
  });

  it('blames the argument for half a version, and advises no roll of a release that skips a minor', () => {
    const release = (talos: string) =>
      spawnSync(process.execPath, [...COMMAND.slice(0, -2), talos], { cwd, encoding: 'utf8' });
    assert.match(release('1.13').stderr, /'1\.13' is no complete version/);
    const { stdout } = release('1.16.0');
    assert.match(stdout, /skips\s+a\s+minor/);
    assert.doesNotMatch(stdout, /prox-ops roll/);
  });

  it('keeps a Kubernetes that is newer than the pinned one, unless a version is named', async () => {
    const bare = (...more: string[]) =>
      execFileSync(process.execPath, [...COMMAND.slice(0, -2), ...more], { cwd, encoding: 'utf8' });
    const pinned = knownPins().release;
    const newer = { ...pinned, kubernetes: pinned.kubernetes.replace(/\d+$/, '99') };
    const between = { ...pinned, kubernetes: 'v1.37.4' };
    for (const release of [between, pinned, newer]) await setRelease(join(cwd, 'Pulumi.lab.yaml'), release);
    const [, advised = ''] = /To go back[^]*prox-ops\s+release\s+(\S+\s+--kubernetes\s+\S+)/.exec(bare()) ?? [];
    assert.deepEqual(await active(), newer);
    bare(...advised.split(/\s+/));
    assert.deepEqual(await active(), pinned);
  });

  for (const [talos, isSkipped] of [
    ['v1.15.1', false],
    ['v1.16.0', true],
  ] as const)
    it(`says whether ${talos} skips a minor release`, () => {
      const output = execFileSync(process.execPath, [...COMMAND, talos], { cwd, encoding: 'utf8' });
      assert.equal(/v1\.15\s+first/.test(output), isSkipped, output);
    });

  it('names a node that it no longer keeps on the other slot', async () => {
    const file = join(cwd, 'Pulumi.lab.yaml');
    for (const kubernetes of ['v1.36.4', 'v1.36.3']) await setRelease(file, { ...knownPins().release, kubernetes });
    await setNodeSlot(file, 'k8s-work-1', 'b');
    assert.match(execFileSync(process.execPath, COMMAND, { cwd, encoding: 'utf8' }), /k8s-work-1 follows the active/);
  });

  it('overwrites no slot while the state cannot be read', async () => {
    const file = join(cwd, 'Pulumi.lab.yaml');
    await setRelease(file, { talos: 'v1.14.9' });
    const before = await readStackFile(file);
    appendFileSync(join(cwd, 'Pulumi.yaml'), '\nbackend:\n  url: file://.\n');
    mkdirSync(join(cwd, '.pulumi/stacks/prox-ops'), { recursive: true });
    writeFileSync(join(cwd, '.pulumi/stacks/prox-ops/lab.json'), '{');
    const env = { ...process.env, PULUMI_BACKEND_URL: 'file://.' };
    const { stderr } = spawnSync(process.execPath, COMMAND, { cwd, env, encoding: 'utf8' });
    assert.match(stderr, /The release was not set/);
    assert.deepEqual((await readStackFile(file)).releases, before.releases);
  });

  for (const answer of ['yes', 'no'])
    it(`asks at a terminal whether Talos moves too, and follows the answer ${answer}`, async () => {
      const command = [process.execPath, ...COMMAND].join(' ');
      const { code, output } = await atTerminal(command, { cwd, env: process.env }, [[/'yes': $/, answer]]);
      assert.equal(code, 0, output);
      const talos = answer === 'yes' ? knownPins().release.talos : current;
      assert.deepEqual(await active(), { talos, kubernetes: 'v1.36.4' });
    });
});
