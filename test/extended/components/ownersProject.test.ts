import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseDocument } from 'yaml';
import { scaffold } from '../../../driver/features/init/scaffold';
import { readPage } from '../../support/manual';
import { rawStack, REPOSITORY } from '../../support/stack-files';
import { temporaryFolder } from '../../tools/fakes';

const MODULES = join(REPOSITORY, 'node_modules');

describe("prox-ops in the owner's project", function () {
  this.timeout(300_000);
  const folder = temporaryFolder();
  const at = (name: string): string => join(folder.path, name);

  function write(name: string, text: string): void {
    mkdirSync(dirname(at(name)), { recursive: true });
    writeFileSync(at(name), text);
  }

  const copyExample = (name: string, to = name) => copyFileSync(join(REPOSITORY, 'docs/examples', name), at(to));

  function link(...names: string[]): void {
    for (const name of names) {
      mkdirSync(dirname(at(`node_modules/${name}`)), { recursive: true });
      symlinkSync(name === 'prox-ops' ? REPOSITORY : join(MODULES, name), at(`node_modules/${name}`));
    }
  }

  /** Without the variables of this machine, and so without credentials and without sops. */
  function node(...args: string[]): { status: number | null; text: string } {
    const options = { cwd: folder.path, env: { HOME: folder.path }, encoding: 'utf8', timeout: 240_000 } as const;
    const { status, stdout, stderr } = spawnSync(process.execPath, args, options);
    return { status, text: stdout + stderr };
  }

  beforeEach(() => link('prox-ops', '@pulumi/kubernetes', '@types/node'));

  describe("under Pulumi's mocks", () => {
    /** Prints the names of the resources, when the process has nothing left to do. */
    const mocked = (stack: string, before = ''): string => `
      const { runtime } = require('@pulumi/pulumi');
      const names = [];
      runtime.setMocks({ newResource: ({ name }) => (names.push(name), { id: name, state: {} }), call: () => ({}) }, 'p', '${stack}');
      ${before};
      const cluster = new (require('prox-ops').Cluster)();
      process.on('exit', () => console.log(names.join(' ')));`;

    it('passes the test of the manual, which then ends without --exit', () => {
      link('@pulumi/pulumi');
      for (const name of ['members.ts', 'members.test.ts']) copyExample(name);
      write('Pulumi.home.yaml', /```yaml\n([^]*?)```/.exec(readPage('../README.md'))![1]!);
      write('Pulumi.other.yaml', 'config: {}');
      const mocha = [join(MODULES, 'mocha/bin/mocha.js'), '--require', require.resolve('tsx/cjs')];
      const { status, text } = node(...mocha, 'members.test.ts');
      assert.equal(status, 0, text);
      assert.match(text, /1 passing/);
      assert.doesNotMatch(text, /leak/);
    });

    it("needs no key for the only stack file, also with the project's own copy of the SDK", () => {
      cpSync(join(MODULES, '@pulumi/pulumi'), at('own/node_modules/@pulumi/pulumi'), { recursive: true });
      mkdirSync(at('own/node_modules/@pulumi/pulumi/node_modules'), { recursive: true });
      link(...readdirSync(MODULES).filter((name) => !/^(\.|@pulumi$|@types$)/.test(name)));
      symlinkSync(at('own/node_modules/@pulumi/pulumi'), at('node_modules/@pulumi/pulumi'));
      const stack = parseDocument(readFileSync(join(REPOSITORY, 'Pulumi.prod.yaml'), 'utf8'));
      const secure = { secure: 'v1:AAAAAAAAAAAAAAAA:AAAAAAAAAAAAAAAAAAAAAAAAAAAA' };
      stack.setIn(['config', 'prox-ops:proxmoxToken'], secure);
      const patches = [{ machine: { env: { TOKEN: secure } } }, '@encrypted.yaml'];
      stack.setIn(['config', 'prox-ops:nodes', 'k8s-work-1', 'patches'], patches);
      write('Pulumi.prod.yaml', stack.toString());
      write('encrypted.yaml', 'machine: { env: { KEY: "ENC[AES256_GCM,data:x]" } }\nsops: { mac: "ENC[x]" }');
      const { status, text } = node('-e', mocked('stack'));
      assert.equal(status, 0, text);
      assert.match(text, /\bk8s-work-1-gate\b/);
    });

    it('takes a section that the test sets', () => {
      link('@pulumi/pulumi');
      copyExample('bare-metal.yaml', 'Pulumi.home.yaml');
      const cluster = parseDocument(readFileSync(at('Pulumi.home.yaml'), 'utf8')).toJS().config['prox-ops:cluster'];
      const section = JSON.stringify(JSON.stringify({ ...cluster, name: 'renamed' }));
      const { text } = node('-e', mocked('home', `runtime.setConfig('prox-ops:cluster', ${section})`));
      assert.match(text, /\brenamed-bootstrap\b/);
    });

    it('names the stack file that it lacks', () => {
      link('@pulumi/pulumi');
      assert.match(node('-e', mocked('home')).text, /has no Pulumi\.home\.yaml with a cluster/);
    });
  });

  it('refuses a direct pulumi up with an SDK that has no hooks', () => {
    write('node_modules/@pulumi/pulumi/package.json', '{"version":"3.177.0"}');
    const sections = Object.entries(rawStack(join(REPOSITORY, 'docs/examples/bare-metal.yaml')));
    const config = Object.fromEntries(sections.map(([key, value]) => [`prox-ops:${key}`, JSON.stringify(value)]));
    write('config.json', JSON.stringify(config));
    const program = `process.env.PULUMI_CONFIG = fs.readFileSync('config.json'); new (require('prox-ops').Cluster)()`;
    assert.match(node('-e', program).text, /has @pulumi\/pulumi 3\.177\.0.*: npm install @pulumi\/pulumi@3/);
  });

  describe('with the compiler', () => {
    const COMPILERS = {
      3: join(MODULES, '@pulumi/pulumi/vendor/typescript@3.8.3/typescript.js'),
      5: join(MODULES, 'typescript'),
    };

    /** The errors in the files of the project and of prox-ops, and the packages that they have made the compiler read. */
    function check(version: keyof typeof COMPILERS, options: object): { errors: string[]; files: string[] } {
      const { status, text } = node(
        '-e',
        `const ts = require(${JSON.stringify(COMPILERS[version])});
        const config = ts.parseJsonConfigFileContent(${JSON.stringify(options)}, ts.sys, '.');
        const program = ts.createProgram(config.fileNames, { ...config.options, types: [] });
        const ours = program.getSourceFiles().filter(({ fileName }) => !fileName.includes('node_modules/'));
        const found = ours.flatMap((file) => [...program.getSyntacticDiagnostics(file), ...program.getSemanticDiagnostics(file)]);
        const errors = [...config.errors, ...program.getOptionsDiagnostics(), ...found].map(
          ({ file, messageText }) => file?.fileName + ': ' + ts.flattenDiagnosticMessageText(messageText, ' '));
        console.log(JSON.stringify({ errors, files: program.getSourceFiles().map(({ fileName }) => fileName) }));`,
      );
      assert.equal(status, 0, text);
      return JSON.parse(text);
    }

    const OLD = { strict: true, target: 'es2016', module: 'commonjs', moduleResolution: 'node' };
    const NEW = { strict: true, target: 'es2020', module: 'nodenext', moduleResolution: 'nodenext' };

    for (const [name, compilerOptions] of Object.entries({ old: OLD, new: NEW }))
      it(`has plain types, which pass the settings of Pulumi's ${name} template`, () => {
        write('index.ts', "export * from 'prox-ops';\nexport * from 'prox-ops/driver';");
        const { errors, files } = check(5, { compilerOptions, files: ['index.ts'] });
        assert.deepEqual(errors, []);
        assert.deepEqual(
          files.filter((file) => /\/(zod|operations\/dist|@kubernetes)\//.test(file)),
          [],
        );
        // The compiler writes `any` for a type that is nested too deeply.
        for (const file of files.filter((path) => path.startsWith(join(REPOSITORY, 'build'))))
          assert.doesNotMatch(readFileSync(file, 'utf8'), /[:/] any\b/, file);
      });

    for (const version of [3, 5] as const)
      it(`finds a typo in a project from init, and nothing else, with TypeScript ${version}`, () => {
        scaffold(folder.path);
        write('typo.ts', "import { Cluster } from 'prox-ops';\nexport const typo = new Cluster().node('a').adress;");
        const { errors } = check(version, JSON.parse(readFileSync(at('tsconfig.json'), 'utf8')));
        assert.equal(errors.length, 1, errors.join('\n'));
        assert.match(errors[0]!, /typo\.ts: Property 'adress' does not exist/);
      });
  });

  describe('with prox-ops/register', () => {
    const preloaded = (code: string) => node('--max-old-space-size=200', '--require', 'prox-ops/register', '-e', code);

    it("lets Pulumi print an error that has passed through the SDK's source maps", () => {
      link('@pulumi/pulumi');
      const { status, text } = preloaded(`
        const error = new Error('no such port', { cause: new Error('the cause') });
        error.stack += '\\n    at apply (/home/node_modules/@pulumi/output.ts:1:1)';
        console.log(require('@pulumi/pulumi/cmd/run/error').defaultErrorMessage(error));`);
      assert.equal(status, 0, text.slice(0, 500));
      assert.match(text, /no such port[^]*the cause/);
    });

    it('leaves all other uses of util.inspect as they are', () => {
      const code = `
        const { inspect } = require('util');
        inspect.defaultOptions.depth = 0;
        const custom = { [inspect.custom]: () => 'custom' };
        console.log(inspect(1, { colors: true }), inspect({ a: { b: 1 } }), inspect(custom), inspect([[1]], false, 1, true));`;
      assert.deepEqual(preloaded(code), node('-e', code));
    });
  });
});
