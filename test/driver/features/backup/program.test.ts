import assert from 'node:assert/strict';
import { execFileSync, execSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { projectContents } from '../../../../driver/features/backup/projectFiles';
import { writeProject } from '../../../../driver/features/backup/writeProject';
import { programDigest } from '../../../../driver/plan/planDigest';
import { readStackFile } from '../../../../driver/stack/stackFile';
import { REPOSITORY } from '../../../support/stack-files';
import { describeCluster, emptyProject, SAMPLE } from './sample';

describe('the program in a backup', () => {
  const scratch = emptyProject();
  const projectIn = (folder: string) => {
    const directory = join(scratch.directory, folder, 'cluster');
    mkdirSync(directory, { recursive: true });
    return { directory, stackName: 'home', stackFile: join(directory, 'Pulumi.home.yaml') };
  };
  const at = (path: string, folder = 'old') => join(projectIn(folder).directory, path);

  function write(files: Record<string, string>, folder = 'old'): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(at(path, folder)), { recursive: true });
      writeFileSync(at(path, folder), text);
    }
  }

  const contents = async () => projectContents(projectIn('old'), await readStackFile(projectIn('old').stackFile));

  /** Writes the files. Asserts that the archive has exactly those of the first group. @returns what it says that it lacks. */
  async function saves(saved: Record<string, string>, others: Record<string, string> = {}): Promise<string[]> {
    write({ ...saved, ...others });
    const { files, lacks } = await contents();
    const expected = new Set(['Pulumi.home.yaml', 'Pulumi.yaml', ...Object.keys(saved)]);
    assert.deepEqual(files.map(({ path }) => path).sort(), [...expected].sort());
    return lacks;
  }

  async function restored() {
    const { files } = await contents();
    return writeProject(projectIn('new'), { ...SAMPLE, files });
  }

  const output = (folder: string) => execFileSync(process.execPath, [at('index.js', folder)], { encoding: 'utf8' });

  const digest = () => programDigest({ name: 'home', workspace: { workDir: at('.') } } as Stack);

  beforeEach(() => describeCluster(projectIn('old')));

  it('has what each kind of import loads, and names the other files', async () => {
    const lacks = await saves(
      {
        'index.ts': `\ufeff// It's a comment.\r\nimport {\r\n  a,\r\n} from './src/a.js'; export * from "./src/b";\r\nimport './src/c';`,
        'src/a.ts': "import hosts from '../data/hosts.json'; const d = require ( './d' ); await import(`./e.mjs`);",
        'src/b/index.ts': "import '..//a'; import type { T } from '../types'; require('../../data/zones');",
        'src/c.tsx': '',
        'src/d.js': '',
        'src/e.mts': '',
        'src/types.d.ts': '',
        'data/hosts.json': '{}',
        'data/zones.json': '{}',
      },
      { 'src/b/unused.ts': '', 'notes/a.md': '', 'key.txt': '', 'home.age': '', 'node_modules/x/index.js': '' },
    );
    assert.deepEqual(lacks, ['key.txt', 'notes/', 'src/b/unused.ts']);
  });

  it('has a program in a subfolder, with its settings', async () => {
    const options = '{ tsconfig: build.json, nodeargs: --require ./setup/hook.cjs }';
    await saves({
      'Pulumi.yaml': `name: prox-ops\nmain: infra/\nruntime: { name: nodejs, options: ${options} }\n`,
      'infra/package.json': '{ "main": "lib/main.js", "imports": { "#net/*": { "node": "./net/*.js" } } }',
      'infra/package-lock.json': '{}',
      'infra/build.json': '{}',
      'infra/setup/hook.cjs': '',
      'infra/lib/main.ts': "import '#net/dns'; readFileSync('motd.txt');",
      'infra/net/dns.ts': '',
      'infra/motd.txt': '',
    });
  });

  it('has what a tsconfig.json extends and maps', async () => {
    await saves({
      'tsconfig.json':
        '\ufeff{ // ours\n "extends": ["./ts/base"], "compilerOptions": { "paths": { "@/*": ["lib/*"], }, }, }',
      'ts/base.json': '{ "extends": "../tsconfig.json", /* up */ "compilerOptions": { "baseUrl": "../src" } }',
      'index.ts': "import '@/dns'; import 'plain/b'; import 'fs';",
      'src/lib/dns.ts': '',
      'src/plain/b.ts': '',
    });
  });

  it('has each module that an import with a variable could load', async () => {
    const index = "require(`./apps/${name}`); import('./jobs/daily-' + name);";
    const saved = { 'index.ts': index, 'apps/a.ts': '', 'apps/b/main.ts': '', 'jobs/daily-x.ts': '' };
    assert.deepEqual(await saves(saved, { 'jobs/weekly.ts': '' }), ['jobs/weekly.ts']);
  });

  it('has the files that the program reads, and the scripts of checks', async () => {
    describeCluster(projectIn('old'), '  prox-ops:rollout: { checks: [{ command: "sh checks/photos.sh 3" }] }\n');
    await saves({
      'index.ts':
        "import './src/a'; new Chart({ chart: './charts/web' }); new Group({ files: 'yaml/*.yaml' }); f('..', '.');",
      'src/a.ts':
        "read(join(__dirname, '..', 'text', 'a.txt')); read(`${__dirname}/b.txt`); read(__dirname + '/c.txt');",
      ...{ 'charts/web/templates/a.yaml': '', 'yaml/a.yaml': '', 'text/a.txt': '', 'src/b.txt': '', 'src/c.txt': '' },
      'checks/photos.sh': '',
    });
  });

  it('has what an ES module imports and reads, and an edit of an import stops a run', async () => {
    const paths = [
      "join(import.meta.dirname, '..', 'text', 'a.txt')",
      '`${import.meta.dirname}/b.txt`',
      "path.dirname(fileURLToPath(import.meta.url)) + '/c.txt'",
      "new URL('d.txt', import.meta.url)",
      "import.meta.resolve('#worker')",
    ];
    await saves({
      'package.json': '{ "type": "module", "imports": { "#worker": "./src/worker.ts" } }',
      'index.ts': "import './src/a.ts'; import zones from './src/zones.json' with { type: 'json' };",
      'src/a.ts': paths.map((path) => `read(${path});`).join('\n'),
      ...{ 'src/zones.json': '{}', 'src/worker.ts': '', 'text/a.txt': '' },
      ...{ 'src/b.txt': '', 'src/c.txt': '', 'src/d.txt': '' },
    });
    const before = digest();
    write({ 'src/a.ts': '' });
    assert.notEqual(digest(), before);
  });

  it('has the policy packs with what they import, and an edit of one stops a run', async () => {
    describeCluster(projectIn('old'), '  prox-ops:policyPacks: [rules, ../team, node_modules/theirs]\n');
    const pack = (folder: string) => ({ [`${folder}/PulumiPolicy.yaml`]: 'runtime: nodejs' });
    const own = { 'rules/index.ts': "import '../lib/limits';", 'rules/config.json': '{}', 'lib/limits.ts': '' };
    await saves({ ...pack('rules'), ...pack('../team'), ...own }, pack('node_modules/theirs'));
    const before = digest();
    write({ 'rules/config.json': '{ "all": "disabled" }' });
    assert.notEqual(digest(), before);
  });

  it('has the policy packs, but no project, if the program is that of prox-ops', async () => {
    describeCluster(projectIn('old'), '  prox-ops:policyPacks: [rules]\n');
    write({ 'Pulumi.yaml': `name: prox-ops\nmain: ${REPOSITORY}\n`, 'package.json': '{}', 'a.ts': '' });
    write({ 'rules/PulumiPolicy.yaml': '', 'rules/index.ts': '' });
    const { files, lacks } = await contents();
    assert.deepEqual(
      [files.map(({ path }) => path), lacks],
      [['Pulumi.home.yaml', 'rules/PulumiPolicy.yaml', 'rules/index.ts'], []],
    );
  });

  it('has nothing of Git or of the state, even if a script names it', async () => {
    const others = { '.git/HEAD': '', '.prox-ops/stacks/home/token': '' };
    assert.deepEqual(await saves({ 'roll.ts': "read('.git/HEAD'); read('./.prox-ops/stacks');" }, others), []);
  });

  it('names what is too large to save without being asked, and a file with an absolute path', async () => {
    write({ '../photos/all.img': '', '../key.pem': '' });
    truncateSync(at('../photos/all.img'), 17 * 1024 * 1024);
    const lacks = await saves({ 'index.ts': `f('../photos'); Buffer.from('${at('../key.pem')}');` });
    assert.deepEqual(lacks, ['../key.pem', '../photos/']);
  });

  it('has packages that are installed from a folder or a file, but not prox-ops', async () => {
    const dependencies = { a: 'file:libs/a', b: 'file:../b.tgz', 'prox-ops': 'file:../prox-ops.tgz' };
    write({ 'workspaces/c/package.json': '{}', 'node_modules/.keep': '' });
    symlinkSync('../workspaces/c', at('node_modules/c'));
    symlinkSync(REPOSITORY, at('node_modules/prox-ops'));
    await saves(
      {
        'package.json': JSON.stringify({ dependencies }),
        'index.ts': "import 'c'; import 'prox-ops';",
        ...{ 'libs/a/package.json': '{}', 'libs/a/index.js': '', '../b.tgz': '' },
        ...{ 'workspaces/c/package.json': '{}', 'workspaces/c/index.js': '' },
      },
      { '../prox-ops.tgz': '', 'libs/a/node_modules/x/index.js': '' },
    );
  });

  it('runs after a restore without the links that it had', async () => {
    write({
      'index.js': "console.log(require('./lib/a'));",
      '../common/lib/a.js': "module.exports = require('../text/b');",
      '../common/text/b.json': '"behind a link"',
    });
    symlinkSync('../common/lib', at('lib'));
    assert.deepEqual([(await restored()).notes, (await contents()).lacks], [[], []]);
    assert.equal(output('new'), 'behind a link\n');
  });

  it('names a file behind a link whose place another one has', async () => {
    write({ 'index.js': "require('./lib/a');", 'b.js': 'own', '../x/lib/a.js': "require('../b');", '../x/b.js': '' });
    symlinkSync('../x/lib', at('lib'));
    const { files, lacks } = await contents();
    assert.deepEqual([String(files.find(({ path }) => path === 'b.js')?.content), lacks], ['own', ['../x/b.js']]);
  });

  it('is found although links lead in a circle or nowhere', async () => {
    write({ 'index.js': "require('./lib/a'); f('./lib');", 'lib/a.js': "require('./again/a'); require('./gone');" });
    symlinkSync('.', at('lib/again'));
    symlinkSync('nowhere.js', at('lib/gone.js'));
    assert.ok((await contents()).files.some(({ path }) => path === 'lib/again/a.js'));
  });

  it('runs after the command that restore prints for the files outside of the project', async () => {
    write({
      'index.js': "console.log(require('../my lib'));",
      '../my lib/index.js': "module.exports = require('./b');",
    });
    write({ '../my lib/b.json': '"outside"' });
    const [note = '', ...more] = (await restored()).notes;
    assert.deepEqual(more, []);
    execSync(note.slice(note.indexOf('cp -R')));
    assert.equal(output('new'), 'outside\n');
  });

  it('gets its package.json with the prox-ops that restores it, and the command that installs the rest', async () => {
    write({ 'package.json': '{ "main": "a.js", "dependencies": { "prox-ops": "old", "left": "1.0.0" } }' });
    const installed = '{ "dependencies": { "prox-ops": "new" } }';
    write({ 'package.json': installed }, 'new');
    const { notes, undo } = await restored();
    const manifest = () => readFileSync(at('package.json', 'new'), 'utf8');
    assert.deepEqual(JSON.parse(manifest()), { main: 'a.js', dependencies: { 'prox-ops': 'new', left: '1.0.0' } });
    assert.match(notes.join('\n'), /^package.json needs left\. .*: npm install --prefix \S+cluster$/);
    undo();
    assert.equal(manifest(), installed);
  });

  it('leaves a package.json that the user has written, and names the packages to add', async () => {
    write({ 'package.json': '{ "devDependencies": { "left": "^1.0.0" } }' });
    write({ 'package.json': '{ "name": "mine" }' }, 'new');
    assert.match(
      (await restored()).notes.join('\n'),
      /^package.json: kept.*\n.*npm install --prefix \S+ 'left@\^1.0.0'$/,
    );
  });

  it('stays an ES module in a folder in which npm init has run', async () => {
    write({ 'package.json': '{ "type": "module" }' });
    const scripts = { test: 'echo "Error: no test specified" && exit 1' };
    const ofNpm = { name: 'new', main: 'index.js', scripts, type: 'commonjs', dependencies: { 'prox-ops': 'new' } };
    write({ 'package.json': JSON.stringify(ofNpm) }, 'new');
    assert.deepEqual((await restored()).notes, []);
    assert.equal(JSON.parse(readFileSync(at('package.json', 'new'), 'utf8')).type, 'module');
  });

  it("names the type that it needs in the user's package.json", async () => {
    write({ 'package.json': '{ "type": "module" }' });
    write({ 'package.json': '{ "name": "mine" }' }, 'new');
    assert.match((await restored()).notes.join('\n'), /run: npm pkg set type=module --prefix \S+cluster$/);
  });

  it('stops a run when its imported JSON changes, but not when a file changes that it writes', () => {
    write({
      'index.ts': "import './a/zones.json'; writeFileSync('./hosts.json');",
      'a/zones.json': '1',
      'hosts.json': '1',
    });
    const before = digest();
    write({ 'hosts.json': '2' });
    assert.equal(digest(), before);
    write({ 'a/zones.json': '2' });
    assert.notEqual(digest(), before);
  });
});
