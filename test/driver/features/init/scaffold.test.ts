import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { addCiliumValues, projectDirectory, scaffold } from '../../../../driver/features/init/scaffold';
import { REPOSITORY } from '../../../support/stack-files';
import { temporaryFolder } from '../../../tools/fakes';

describe('a new project', () => {
  const folder = temporaryFolder();
  const read = (name: string) => readFileSync(join(folder.path, name), 'utf8');

  function write(name: string, text: string): void {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), text);
  }

  it('is refused where prox-ops is not installed', () => {
    assert.throws(() => projectDirectory(folder.path), /Run npm install there/);
    assert.deepEqual(readdirSync(folder.path), []);
  });

  for (const [name, text, message] of [
    ['index.ts', 'console.log(1)', /index\.ts is another program/],
    ['package.json', '{', /package\.json is not valid JSON/],
  ] as const)
    it(`is refused with ${text} in ${name}`, () => {
      write('node_modules/prox-ops/package.json', '{}');
      write(name, text);
      assert.throws(() => projectDirectory(folder.path), message);
    });

  it("keeps what the user's files contain", () => {
    write('.gitignore', 'node_modules/\r\nmine');
    write('package.json', '\ufeff{"name":"mine","scripts":{"typecheck":"mine"}}');
    write('tsconfig.json', '{}');
    write('index.ts', `import 'prox-ops';`);
    scaffold(folder.path);
    assert.match(read('.gitignore'), /^node_modules\/\r\nmine\n\.prox-ops\/\n/);
    assert.deepEqual(JSON.parse(read('package.json')), { name: 'mine', private: true, scripts: { typecheck: 'mine' } });
    assert.equal(read('tsconfig.json'), '{}');
    assert.equal(read('index.ts'), `import 'prox-ops';`);
  });

  const kind = () => [JSON.parse(read('package.json')).type, parse(read('Pulumi.yaml')).runtime.options];

  for (const [type, name] of [
    [undefined, 'roll.ts'],
    ['commonjs', 'node_modules/x/index.js'],
    ['commonjs', 'pack/index.js'],
    ['module', 'eslint.config.js'],
    ['module', 'index.ts'],
  ] as const)
    it(`has ES modules that Node runs, in a folder with the type ${type} and with ${name}`, () => {
      write('package.json', JSON.stringify({ type }));
      for (const other of ['node_modules/prox-ops', 'pack']) write(`${other}/package.json`, '{}');
      write(name, `import 'prox-ops';`);
      scaffold(projectDirectory(folder.path));
      assert.deepEqual(kind(), ['module', { typescript: false }]);
    });

  for (const name of ['index.ts', 'tsconfig.json', 'scripts/dns/update.js'])
    it(`stays CommonJS if the folder has ${name}, which may rely on that`, () => {
      write('package.json', '{"type":"commonjs"}');
      write(name, '{}');
      scaffold(folder.path);
      assert.deepEqual(kind(), ['commonjs', { nodeargs: '--require prox-ops/register' }]);
    });

  it('is refused with a Pulumi SDK that has no hooks, also if it exists already', () => {
    write('Pulumi.yaml', 'name: mine');
    write('node_modules/@pulumi/pulumi/package.json', '{"version":"3.177.0"}');
    assert.throws(() => projectDirectory(join(folder.path, 'below')), /3\.177\.0.*: npm install @pulumi\/pulumi@3/);
  });

  it('is not made inside of a project', () => {
    write('Pulumi.yaml', 'name: prox-ops');
    assert.deepEqual(scaffold(projectDirectory(join(folder.path, 'below'))), []);
    assert.deepEqual(readdirSync(folder.path), ['Pulumi.yaml']);
  });

  it('gets values for Cilium only if it has none', () => {
    addCiliumValues(folder.path);
    assert.match(read('cilium.yaml'), /kubeProxyReplacement/);
    write('cilium.yaml', 'mine');
    addCiliumValues(folder.path);
    assert.equal(read('cilium.yaml'), 'mine');
  });

  it('keeps its own program in prox-ops-project', () => {
    write('git/package.json', '{"dependencies":{"prox-ops":"0.3.0"}}');
    write('git/Pulumi.home.yaml', 'config: {}');
    scaffold(join(folder.path, 'git'));
    write('git/where.ts', `import '@pulumi/pulumi/version.js'; console.log(import.meta.resolve('prox-ops'));`);
    const args = ['git', 'run', 'node', 'where.ts'];
    const found = execFileSync(join(REPOSITORY, 'driver/bin/prox-ops-project'), args, { cwd: folder.path });
    assert.equal(fileURLToPath(String(found).trim()), join(REPOSITORY, 'build/components/index.js'));
    for (const name of ['Pulumi.yaml', 'index.ts']) assert.equal(read(`run/${name}`), read(`git/${name}`));
  });
});
