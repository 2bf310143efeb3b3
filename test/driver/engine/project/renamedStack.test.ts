import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { findProject } from '../../../../driver/engine/project/project';

const SAVED = '.prox-ops/stacks/home';
const STATE = `${SAVED}/state/.pulumi`;

describe('a stack after `pulumi stack rename`', () => {
  const environment = { ...process.env };
  let folder: string;

  function write(...files: string[]): void {
    for (const file of files) {
      mkdirSync(dirname(join(folder, file)), { recursive: true });
      writeFileSync(join(folder, file), 'name: prox-ops\n');
    }
  }

  function refusal(stack?: string): string {
    try {
      findProject(folder, stack);
    } catch (error) {
      return (error as Error).message;
    }
    return assert.fail('the project was opened');
  }

  beforeEach(() => {
    for (const name of Object.keys(process.env)) if (name.startsWith('PULUMI_')) delete process.env[name];
    folder = mkdtempSync(join(tmpdir(), "owner's project-"));
    write('Pulumi.yaml', `${SAVED}/passphrase`);
  });

  afterEach(() => {
    for (const name of Object.keys(process.env)) if (!(name in environment)) delete process.env[name];
    Object.assign(process.env, environment);
    rmSync(folder, { recursive: true });
  });

  for (const stack of [undefined, 'home', 'cellar'])
    it(`opens after the printed command, ${stack ? `with --stack ${stack}` : 'without --stack'}`, () => {
      write('Pulumi.cellar.yaml', `${STATE}/stacks/prox-ops/cellar.json`, `${STATE}/prox-ops/prox-ops/home/pause.json`);
      const message = refusal(stack);
      assert.doesNotMatch(message, /init|login/);
      execSync(/: (mv .*)$/.exec(message)![1]!);

      delete process.env['PULUMI_BACKEND_URL'];
      assert.equal(findProject(folder, undefined).stackName, 'cellar');
      assert.match(process.env['PULUMI_BACKEND_URL'] ?? '', /stacks\/cellar\/state$/);
      assert.ok(existsSync(join(folder, '.prox-ops/stacks/cellar/state/.pulumi/prox-ops/prox-ops/cellar/pause.json')));
    });

  it('is not suspected because its name has a dot', () => {
    write('Pulumi.home.eu.yaml', '.prox-ops/stacks/home.eu/passphrase');
    assert.equal(findProject(folder, 'home.eu').stackName, 'home.eu');
  });

  it('may have a dot in its new name', () => {
    write('Pulumi.home.eu.yaml', `${STATE}/stacks/prox-ops/home.eu.json`);
    assert.match(refusal(), /home was renamed to home\.eu, /);
  });

  it('is only suspected if the state is on another backend', () => {
    write('Pulumi.cellar.yaml');
    assert.match(refusal(), /If you have renamed the stack to cellar: mv /);
  });

  it('is not taken for a new one if its stack file is gone', () => {
    assert.match(refusal(), /Do not delete that folder\. Get Pulumi\.home\.yaml back/);
  });

  it('does not keep another stack of the project from opening', () => {
    write('Pulumi.cellar.yaml', `${STATE}/stacks/prox-ops/home.json`);
    assert.equal(findProject(folder, 'cellar').stackName, 'cellar');
  });
});
