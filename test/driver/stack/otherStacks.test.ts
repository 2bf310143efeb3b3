import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { sharedWithOtherStacks } from '../../../driver/stack/otherStacks';
import { REPOSITORY } from '../../support/stack-files';
import { BRIEF, briefWith, configIn, folders } from '../../support/typed-stacks';

const SEPARATE = briefWith('name: small', 'name: test')
  .replaceAll(/(vip|address): 10\.0\.0\./g, '$&1')
  .replaceAll('vmId: 1', 'vmId: 2')
  .replace('{a: 9000, b: 9010}', '{a: 8000, b: 8010}');

describe('a second stack file in the folder', () => {
  const folder = folders();
  const project = (other: string | Buffer) =>
    folder({ 'Pulumi.yaml': 'name: home\nruntime: nodejs\n', 'Pulumi.home.yaml': BRIEF, 'Pulumi.test.yaml': other });

  async function sharedWith(other: string | Buffer) {
    const directory = project(other);
    const stackFile = join(directory, 'Pulumi.home.yaml');
    return (await sharedWithOtherStacks(configIn(BRIEF), { directory, stackFile })).map(({ found }) => found);
  }

  it('gets advice from config check if it is a copy', () => {
    const args = [join(REPOSITORY, 'driver/bin/prox-ops.js'), 'config', 'check', '--stack', 'test', '--json'];
    const { ok, advice } = JSON.parse(execFileSync(process.execPath, args, { cwd: project(BRIEF), encoding: 'utf8' }));
    assert.equal(ok, true);
    assert.match(JSON.stringify(advice), /Pulumi\.home\.yaml also has the name small/);
  });

  it('may have a dot in its name', async () => {
    const directory = folder({ 'Pulumi.home.eu.yaml': BRIEF });
    const [problem] = await sharedWithOtherStacks(configIn(BRIEF), { directory, stackFile: 'Pulumi.home.yaml' });
    assert.match(problem?.found ?? '', /^Pulumi\.home\.eu\.yaml also has/);
  });

  for (const [own, forgotten, claim] of [
    ['vip: 10.0.0.19', 'vip: 10.0.0.9', 'the address 10.0.0.9'],
    ['vmId: 202', 'vmId: 101', 'the VM id 101'],
    ['b: 8010', 'b: 9010', 'the VM id 9010'],
  ] as const)
    it(`is named if it shares only ${claim}`, async () =>
      assert.deepEqual(await sharedWith(SEPARATE.replace(own, forgotten)), [`Pulumi.test.yaml also has ${claim}`]));

  for (const [what, other] of Object.entries({
    'has its own values': SEPARATE,
    'is for another Proxmox': briefWith('10.0.0.250', 'pve.example'),
    'has no cluster': 'config:\n  aws:region: eu-west-1\n',
    'is no YAML': 'config: [',
    'is no text': Buffer.from([0, 159, 146, 150]),
  }))
    it(`is left out if it ${what}`, async () => assert.deepEqual(await sharedWith(other), []));
});
