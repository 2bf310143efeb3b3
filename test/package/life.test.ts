import assert from 'node:assert/strict';
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { readCertificate } from '../../driver/features/init/certificate';
import { productionInventory } from '../../lab/inventory/production';
import { version } from '../../package.json';
import { RELEASES } from '../compat/releases';
import { generations } from '../support/engine-cluster';
import { EngineLab, type Finished } from '../support/engine-lab';
import { addDataDisk, installPackage, npmIn, PROXMOX, STATE, withNpm } from '../support/installedPackage';
import { readPage } from '../support/manual';
import { testNetwork } from '../support/network';
import { NPM_12 } from '../support/nodePrograms';
import { REPOSITORY } from '../support/stack-files';
import { GitSource } from './gitSource';

const BASE = 191;
const [OLD, NEW] = ['v1.13.8', 'v1.13.9'];
const PROJECT = [
  '.gitignore',
  'Pulumi.yaml',
  'index.ts',
  'package-lock.json',
  'package.json',
  'prox-ops-id.json',
  'tsconfig.json',
];

function updateCommands(): string[] {
  const blocks = readPage('updating.md').match(/(?<=```sh\n)[^`]+/g)!;
  return blocks.join('').trim().split('\n');
}

/** Each test continues the one before. */
describe('the life of a cluster with the installed package', () => {
  let engine: EngineLab;
  let folder: string;
  let source: GitSource;
  let unset = [...STATE, ...PROXMOX];

  function attempt(...command: string[]): Promise<Finished> {
    return engine.runWith({}, 'env', '-C', folder, ...unset.flatMap((name) => ['-u', name]), ...command);
  }

  async function run(...command: string[]): Promise<string> {
    const { code, stdout, output } = await attempt(...command);
    assert.equal(code, 0, `${command.join(' ')}\n${output}`);
    return stdout.trim();
  }

  const proxOps = (...args: string[]) => run('node_modules/.bin/prox-ops', ...args);
  const kubectl = (...args: string[]) => run('kubectl', '--kubeconfig', 'kubeconfig', ...args);
  const get = (what: string, path: string) => kubectl('get', what, '-o', `jsonpath={${path}}`);
  const useExample = (name: string) =>
    copyFileSync(join(folder, 'node_modules/prox-ops/docs/examples', name), join(folder, 'index.ts'));
  const machines = () => generations(engine);

  function enter(name: string): void {
    folder = join(dirname(engine.project), name);
    mkdirSync(folder);
  }

  /** Enters a new folder in which only `npm init` and `npm install` have run. */
  function moveInstallation(name: string): void {
    const from = folder;
    enter(name);
    for (const file of ['node_modules', 'package-lock.json']) renameSync(join(from, file), join(folder, file));
    const { dependencies } = JSON.parse(readFileSync(join(from, 'package.json'), 'utf8'));
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ type: 'commonjs', dependencies }));
  }

  async function assertProject(stack: string): Promise<void> {
    const stackFile = `Pulumi.${stack}.yaml`;
    await run('git', 'init', '--quiet');
    assert.deepEqual(
      (await run('git', 'ls-files', '--others', '--exclude-standard')).split('\n'),
      [...PROJECT, stackFile].sort(),
    );
    assert.equal(JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8')).type, 'module');
    const text = [stackFile, 'index.ts'].map((name) => readFileSync(join(folder, name), 'utf8')).join('');
    assert.match(text, /^# yaml-language-server: \$schema=/m);
    for (const [file] of text.matchAll(/[\w./-]+\.(md|schema\.json)/g)) assert.ok(existsSync(join(folder, file)), file);
  }

  async function assertInstalled(): Promise<void> {
    const paths = Object.keys(JSON.parse(readFileSync(join(folder, 'package-lock.json'), 'utf8')).packages);
    assert.deepEqual(
      paths.filter((path) => /@pulumi\/(pulumi|aws)$/.test(path)),
      ['node_modules/@pulumi/pulumi'],
    );
    assert.equal(await run('node', '-p', 'Object.keys(require("prox-ops")).join()'), 'Cluster');
    // As the provider code in a state does.
    await run('node', '-e', 'require("@prox-ops/operations")');
    assert.equal(existsSync(join(folder, 'node_modules/@pulumiverse/talos')), false, 'the stand-in is private');
    await run('npm', 'ls', '@prox-ops/operations', '@pulumiverse/talos');
    assert.equal((await proxOps('--version')).replace(/-dev\+[\da-f]{8}$/, '+'), version.replace(/-dev$/, '+'));
  }

  async function init(...options: string[]): Promise<void> {
    const { PROXMOX_VE_ENDPOINT: endpoint = '', PROXMOX_VE_API_TOKEN: token = '' } = engine.lab.processEnvironment();
    const { fingerprint256 } = (await readCertificate(new URL(endpoint).origin)).certificate;
    writeFileSync(join(folder, 'token'), token, { mode: 0o600 });
    const site = ['--proxmox', endpoint, '--fingerprint', fingerprint256, '--token-file', 'token'];
    const cluster = ['--control-planes', '1', '--workers', '1', '--talos', OLD];
    await proxOps('init', ...site, ...cluster, ...options, '--image-factory', engine.lab.world.network.imageFactoryUrl);
  }

  before(async () => {
    const hosts = productionInventory(testNetwork(BASE)).hosts.slice(0, 1);
    // Without these nodes, the lab adds no workloads.
    const nodes = ['a node that is never built'];
    engine = await EngineLab.start({ base: BASE, nodes, withoutStackFile: true, inventory: { hosts } });
    source = new GitSource(join(dirname(engine.project), 'prox-ops.git'));
  });

  after(() => engine?.close());

  it('installs the last release from Git', async () => {
    enter('home');
    source.publishCommit(Object.values(RELEASES).at(-1)!.commit);
    await installPackage(folder, `git+${source.url}`);
  });

  it("builds the cluster with that release, and with the user's own resource", async () => {
    await init();
    useExample('objects.ts');
    addDataDisk(folder);
    await proxOps('up');
    await proxOps('kubeconfig', 'kubeconfig');
    assert.equal(await get('configmap/nodes', '.data.*'), `${OLD} ${OLD}`);
  });

  it('runs the application of the tutorial on a persistent volume', async () => {
    await kubectl('apply', '-f', 'node_modules/prox-ops/docs/examples/notes.yaml');
    await kubectl('rollout', 'status', 'deployment/notes', '--timeout', '120s');
    assert.equal(await get('pvc/notes', '.status.phase'), 'Bound');
  });

  it('installs the update with npm 12, as the manual says', async () => {
    source.publishFolder(REPOSITORY);
    const lines = updateCommands().filter((line) => !line.startsWith('npx '));
    await withNpm(NPM_12, folder, lines.join('\n'), { REPOSITORY: source.url });
    await assertInstalled();
  }).timeout(45 * 60_000);

  it('finishes the update as the manual says, and restarts no machine', async () => {
    const boots = async () => [machines(), await get('nodes', '..bootID')];
    const before = await boots();
    for (const line of updateCommands().filter((one) => one.startsWith('npx '))) await run('sh', '-c', line);
    assert.deepEqual(await boots(), before);
    assert.equal(existsSync(join(folder, '.prox-ops/stacks')), false, 'the state has left the project');
  });

  it('has every package that its commands and components import', async () => {
    const build = join(folder, 'node_modules/prox-ops/build');
    const files = readdirSync(build, { recursive: true, encoding: 'utf8' });
    const modules = files.filter((file) => /^(components|driver)\/.*(?<!main)\.js$/.test(file));
    assert.ok(modules.includes('driver/cli/commands/ci.js'));
    await run(
      'node',
      '-e',
      'for (const file of process.argv.slice(1)) require(file)',
      ...modules.map((file) => join(build, file)),
    );
  });

  it('plans a new release, and upgrades the control plane in place', async () => {
    await proxOps('release', NEW);
    assert.match(await proxOps('plan'), /home-ctrl-1[^]*home-work-1/);
    const before = machines();
    await proxOps('roll', '--nodes', 'home-ctrl-1', '--yes');
    assert.equal(await get('nodes', '..osImage'), `Talos (${NEW}) Talos (${OLD})`);
    assert.deepEqual(machines(), before);
  });

  it("replaces the worker, and updates the user's resource", async () => {
    const [before, uid] = [machines(), await get('configmap/nodes', '.metadata.uid')];
    await proxOps('roll', '--strategy', 'replace', '--yes');
    assert.equal(await get('nodes', '..osImage'), `Talos (${NEW}) Talos (${NEW})`);
    assert.deepEqual(
      Object.keys(before).filter((name) => machines()[name] !== before[name]),
      ['home-work-1'],
    );
    assert.deepEqual(JSON.parse(await get('configmap/nodes', '.data')), { 'home-ctrl-1': NEW, 'home-work-1': NEW });
    assert.equal(await get('configmap/nodes', '.metadata.uid'), uid);
  });

  it('adopts the cluster in another empty folder, and changes no machine', async () => {
    await proxOps('talosconfig', 'talosconfig');
    const [first, before] = [folder, machines()];
    moveInstallation('adopted');
    renameSync(join(first, 'talosconfig'), join(folder, 'talosconfig'));

    unset = STATE;
    await proxOps('adopt', '--talosconfig', 'talosconfig', '--image-factory', engine.lab.world.network.imageFactoryUrl);
    await assertProject('home');
    await proxOps('up', '--yes');
    assert.deepEqual(machines(), before);
  });

  it('refuses what a policy forbids', async () => {
    useExample('objects.ts');
    const role = `{ metadata: { name: 'all' }, rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['*'] }] }`;
    appendFileSync(join(folder, 'index.ts'), `new k8s.rbac.v1.ClusterRole('all', ${role}, cluster.kubernetesOptions);`);
    const { code, output } = await attempt('node_modules/.bin/prox-ops', 'check');
    assert.equal(code, 2, output);
    assert.match(output, /rbac-without-wildcards/);
  });

  it('makes a project with init in an empty folder, and keeps the credentials out of Git', async () => {
    moveInstallation('new');
    unset = [...STATE, ...PROXMOX];
    await init('--stack', 'second');
    await assertProject('second');
  });

  it('checks the types of that project', async () => {
    useExample('members.ts');
    await npmIn(folder, 'run', 'typecheck');
    appendFileSync(join(folder, 'index.ts'), 'export const typo = cluster.facts.nods;');
    await assert.rejects(npmIn(folder, 'run', 'typecheck'), { stdout: /'nods' does not exist/ });
  });
});
