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

    it('passes the test of the manual in a project from init, and then ends', () => {
      link('@pulumi/pulumi');
      scaffold(folder.path);
      for (const name of ['members.ts', 'members.test.ts']) copyExample(name);
      write('Pulumi.home.yaml', /```yaml\n([^]*?)```/.exec(readPage('../README.md'))![1]!);
      write('Pulumi.other.yaml', 'config: {}');
      const { status, text } = node('--test');
      assert.equal(status, 0, text);
      assert.match(text, /pass 1$/m);
      assert.doesNotMatch(text, /leak|Warning/);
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
    /** The errors in the files of the project and of prox-ops, and the packages that they have made the compiler read. */
    function check(options: object): { errors: string[]; files: string[] } {
      const { status, text } = node(
        '-e',
        `const ts = require(${JSON.stringify(join(MODULES, 'typescript'))});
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

    const OLD = {
      strict: true,
      target: 'es2016',
      module: 'commonjs',
      moduleResolution: 'node',
      ignoreDeprecations: '6.0',
    };
    const NEW = { strict: true, target: 'es2020', module: 'nodenext', moduleResolution: 'nodenext' };

    for (const [name, compilerOptions] of Object.entries({ old: OLD, new: NEW }))
      it(`has plain types, which pass the settings of Pulumi's ${name} template`, () => {
        write('index.ts', "export * from 'prox-ops';\nexport * from 'prox-ops/driver';");
        const { errors, files } = check({ compilerOptions, files: ['index.ts'] });
        assert.deepEqual(errors, []);
        assert.deepEqual(
          files.filter((file) => /\/(zod|operations\/dist|@kubernetes)\//.test(file)),
          [],
        );
        // The compiler writes `any` for a type that is nested too deeply.
        for (const file of files.filter((path) => path.startsWith(join(REPOSITORY, 'build'))))
          assert.doesNotMatch(readFileSync(file, 'utf8'), /[:/] any\b/, file);
      });

    for (const [version, name] of Object.entries({ 6: 'typescript', 7: 'typescript-native' }))
      it(`finds a typo and what Node cannot run in a project from init, and nothing else, with TypeScript ${version}`, () => {
        link('@pulumi/pulumi');
        scaffold(folder.path);
        for (const file of readdirSync(join(REPOSITORY, 'docs/examples'))) if (file.endsWith('.ts')) copyExample(file);
        write('typo.ts', "import { Cluster } from 'prox-ops';\nexport const typo = new Cluster().node('a').adress;");
        write('unfit.ts', "import './typo';\nimport { ClusterNode } from 'prox-ops';\nenum Role {}");
        const { text } = node(join(MODULES, name, 'bin/tsc'));
        assert.deepEqual(
          text.match(/^\S+(?=: error)/gm),
          ['typo.ts(2,45)', 'unfit.ts(1,8)', 'unfit.ts(2,10)', 'unfit.ts(3,6)'],
          text,
        );
      });
  });

  it('runs a script of a project from init without a warning, with each export as a named import', () => {
    scaffold(folder.path);
    const imports = ['prox-ops', 'prox-ops/driver'].map((name) => {
      const names = node('-p', `Object.keys(require('${name}')).join()`).text.trim();
      return `import { ${names} } from '${name}';`;
    });
    write(
      'roll.ts',
      `${imports.join('')}\nconst names: string[] = [Cluster.name, ClusterStack.name];\nconsole.log(...await names);`,
    );
    assert.deepEqual(node('roll.ts'), { status: 0, text: 'Cluster ClusterStack\n' });
  });

  it("lets Pulumi print an error that has passed through the SDK's source maps", () => {
    link('@pulumi/pulumi');
    const code = `
      const error = new Error('no such port', { cause: new Error('the cause') });
      error.stack += '\\n    at apply (/home/node_modules/@pulumi/output.ts:1:1)';
      console.log(require('@pulumi/pulumi/cmd/run/error').defaultErrorMessage(error));`;
    const { status, text } = node('--max-old-space-size=200', '-e', code);
    assert.equal(status, 0, text.slice(0, 500));
    assert.match(text, /no such port[^]*the cause/);
  });
});
