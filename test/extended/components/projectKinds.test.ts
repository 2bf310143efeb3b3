import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join, relative } from 'node:path';
import { parseDocument } from 'yaml';
import { OWN_PACK } from '../../../driver/engine/policyPacks/policyPacks';
import { scaffold } from '../../../driver/features/init/scaffold';
import { EMULATED } from '../../../lab/daemon/installed-plugins';
import { launchersDirectory } from '../../../lab/locations';
import { ensureTools } from '../../../tools/index';
import { readPage } from '../../support/manual';
import { REPOSITORY } from '../../support/stack-files';

const MODULES = join(REPOSITORY, 'node_modules');
const COMPILERS = { 6: 'typescript', 7: 'typescript-native' };

const PROGRAM = `import { Cluster } from 'prox-ops';
const cluster = new Cluster();
export const { kubeconfig, talosconfig } = cluster;
`;

const withOptions = (main: string, options: string): string =>
  `name: prox-ops\nmain: ${main}\nruntime: { name: nodejs, options: { ${options} } }\n`;

const COMPILED = withOptions('index.ts', 'nodeargs: --require prox-ops/register');

/** The files of each kind of project, and the compilers that are tried with it. Without files, `init` writes them. */
const KINDS: Record<string, [compilers: ('none' | 6 | 7)[], files?: Record<string, string>]> = {
  'that init writes': [['none', 7]],
  'that 0.11.0 has written': [
    ['none'],
    {
      'package.json': '{ "type": "commonjs" }',
      'Pulumi.yaml': COMPILED,
      'index.ts': PROGRAM,
      'tsconfig.json':
        '{ "compilerOptions": { "target": "es2020", "module": "commonjs", "moduleResolution": "node" } }',
    },
  ],
  'that Pulumi compiles to CommonJS': [[6], { 'package.json': '{}', 'Pulumi.yaml': COMPILED, 'index.ts': PROGRAM }],
  'of JavaScript with require': [
    [7],
    {
      'package.json': '{}',
      'Pulumi.yaml': withOptions('index.js', 'typescript: false'),
      'index.js': `const { kubeconfig, talosconfig } = new (require('prox-ops').Cluster)();
        module.exports = { kubeconfig, talosconfig };`,
    },
  ],
};

describe('a preview with the policies, in a project', function () {
  this.timeout(300_000);
  let root: string;
  let env: NodeJS.ProcessEnv;
  const installed = (...path: string[]): string => join(root, 'node_modules', ...path);

  /** Pulumi's SDK and prox-ops are copies, because behind a link they would find the compiler of this checkout. */
  function install(): void {
    const own = ['typescript', '@pulumi', '@pulumi/pulumi'];
    const names = [...readdirSync(MODULES), ...readdirSync(join(MODULES, '@pulumi')).map((name) => `@pulumi/${name}`)];
    cpSync(join(MODULES, '@pulumi/pulumi'), installed('@pulumi/pulumi'), { recursive: true });
    for (const name of names) if (!own.includes(name)) symlinkSync(join(MODULES, name), installed(name));
    for (const path of ['build', 'policies', 'package.json', 'versions.yaml'])
      cpSync(join(REPOSITORY, path), installed('prox-ops', path), { recursive: true });
  }

  /** The stack file of the README. Nothing listens at its addresses, and a first preview needs none of them. */
  function stackFile(): string {
    const text = /```yaml\n([^]*?)```/.exec(readPage('../README.md'))![1]!;
    const stack = parseDocument(text.replaceAll('192.168.1.', '127.20.1.'));
    stack.setIn(['config', 'prox-ops:talos', 'imageFactory'], 'https://127.20.1.2');
    // The policy address-fixed accepts such a VM only if the pack has got the stack's configuration.
    stack.setIn(['config', 'prox-ops:cluster', 'dhcp'], true);
    for (const [index, name] of ['ctrl-1', 'work-1', 'work-2'].entries())
      stack.setIn(['config', 'prox-ops:nodes', name, 'mac'], `BC:24:11:00:00:0${index}`);
    return stack.toString();
  }

  before(async () => {
    root = mkdtempSync(join(tmpdir(), 'prox-ops-kinds-'));
    install();
    const { pulumi, talosctl } = await ensureTools(['pulumi', 'talosctl']);
    env = {
      ...process.env,
      PATH: [launchersDirectory(), EMULATED, dirname(pulumi), dirname(talosctl), process.env.PATH].join(delimiter),
      PULUMI_HOME: join(root, 'home'),
      PULUMI_CONFIG_PASSPHRASE: 'test',
      PULUMI_SKIP_UPDATE_CHECK: 'true',
      PULUMI_DISABLE_AUTOMATIC_PLUGIN_ACQUISITION: 'true',
      PROXMOX_VE_API_TOKEN: 'test@pve!test=00000000-0000-0000-0000-000000000000',
    };
  });

  after(() => rmSync(root, { recursive: true, force: true }));

  for (const [kind, [compilers, files]] of Object.entries(KINDS))
    for (const compiler of compilers)
      it(`${kind}, ${compiler === 'none' ? 'without TypeScript' : `with TypeScript ${compiler}`}`, () => {
        rmSync(installed('typescript'), { force: true });
        if (compiler !== 'none') symlinkSync(join(MODULES, COMPILERS[compiler]), installed('typescript'));
        const cwd = mkdtempSync(join(root, 'project-'));
        mkdirSync(join(cwd, 'state'));
        for (const [name, text] of Object.entries({ ...files, 'Pulumi.home.yaml': stackFile() }))
          writeFileSync(join(cwd, name), text);
        scaffold(cwd);
        const pulumi = (...args: string[]): string => {
          const options = { cwd, env: { ...env, PULUMI_BACKEND_URL: `file://${cwd}/state` }, timeout: 240_000 };
          const { status, stdout, stderr } = spawnSync('pulumi', args, { ...options, encoding: 'utf8' });
          assert.equal(status, 0, stdout + stderr);
          return stdout + stderr;
        };

        pulumi('stack', 'init', 'home');
        const output = pulumi('preview', '--policy-pack', installed('prox-ops', relative(REPOSITORY, OWN_PACK)));

        for (const part of [/pulumi-nodejs:dynamic/, /kubeconfig/, /prox-ops@v/]) assert.match(output, part);
        assert.doesNotMatch(output, /Warning|error/);
      });
});

describe('the program of the policy pack', () => {
  it('ends when the engine is gone', async function () {
    this.timeout(120_000);
    const pack = spawn(OWN_PACK, { timeout: 100_000 });
    const ended = once(pack, 'exit');
    assert.match(String(await once(pack.stdout, 'data')), /^\d+\n$/);
    pack.stdin.end();
    assert.deepEqual(await ended, [0, null]);
  });
});
