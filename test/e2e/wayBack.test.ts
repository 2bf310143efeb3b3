import assert from 'node:assert/strict';
import { spawn, type ChildProcess } from 'node:child_process';
import { copyFileSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { homeInventory } from '../../lab/inventory/home';
import { SHORT_WATCH } from '../../lab/inventory/project';
import { setKey, talosVersions } from '../support/engine-cluster';
import { EngineLab, type Finished } from '../support/engine-lab';
import { PROXMOX, stackIn, STATE } from '../support/installedPackage';
import { testNetwork } from '../support/network';
import { outcomesOf, untilEvent } from '../support/run-events';
import { REPOSITORY } from '../support/stack-files';

const [OLD, PATCH, MINOR] = ['v1.13.8', 'v1.13.9', 'v1.14.8'];
const [FIRST, WORKER] = ['home-ctrl-1', 'home-work-1'];
const PROX_OPS = join(REPOSITORY, 'driver/bin/prox-ops.js');

/** Each of its policies holds for the stack file, and fails on what an update of one node leaves as it is. */
const OWNERS_PACK = `const { PolicyPack } = require('@pulumi/policy');
const isNode = ({ type }) => type === 'prox-ops:node:TalosNode';
const isOldFirst = ({ name, props }) => name === '${FIRST}-vm' && props.description?.includes('${OLD}');
new PolicyPack('owner', { enforcementLevel: 'mandatory', policies: [
  { name: 'four-nodes', description: 'Four.', validateStack: ({ resources }, report) => resources.filter(isNode).length < 4 && report('Too few.') },
  { name: 'first-is-new', description: 'New.', validateResource: (resource, report) => isOldFirst(resource) && report('Too old.') },
] });`;

/** The project of `init` with one worker. It links the checkout, because an installation takes longer than a rollback. */
class Home {
  private constructor(
    readonly engine: EngineLab,
    readonly folder: string,
  ) {}

  static async build(base: number, controlPlanes: number): Promise<Home> {
    const inventory = homeInventory(testNetwork(base), controlPlanes);
    // Without these nodes, the lab adds no workloads.
    const nodes = ['a node that is never built'];
    const engine = await EngineLab.start({ base, nodes, withoutStackFile: true, inventory });
    const home = new Home(engine, join(dirname(engine.project), 'owner', 'home'));
    await home.init(controlPlanes).catch((error: unknown) => engine.close().then(() => assert.ifError(error)));
    return home;
  }

  start(args: string[], more: NodeJS.ProcessEnv = {}): ChildProcess {
    const env: NodeJS.ProcessEnv = { ...this.engine.lab.processEnvironment(), CI: '' };
    for (const name of [...STATE, ...PROXMOX]) delete env[name];
    Object.assign(env, { XDG_STATE_HOME: join(dirname(this.folder), 'state') }, more);
    return spawn(process.execPath, args, { cwd: this.folder, env, stdio: ['ignore', 'pipe', 'pipe'] });
  }

  async exits(expected: number, args: string[], env: NodeJS.ProcessEnv = {}): Promise<Finished> {
    const finished = await this.engine.finished(this.start([PROX_OPS, ...args], env));
    assert.equal(finished.code, expected, finished.output);
    return finished;
  }

  /** The node has the wrong kubelet until its rollback begins. */
  async rollsBack(node: string, ...flags: string[]): Promise<void> {
    const { faults } = this.engine.lab;
    faults.set('wrong-kubelet-version', node);
    const run = this.start([PROX_OPS, 'roll', '--yes', '--json', ...flags]);
    const finished = this.engine.finished(run);
    await untilEvent(run, { type: 'rollback.started' }).finally(() => faults.clear());
    const ended = await finished;
    assert.deepEqual([ended.code, outcomesOf(ended)[node]], [3, 'rolled back'], ended.output);
  }

  private async init(controlPlanes: number): Promise<void> {
    const { lab } = this.engine;
    mkdirSync(this.folder, { recursive: true });
    mkdirSync(join(this.folder, '../node_modules'));
    symlinkSync(REPOSITORY, join(this.folder, '../node_modules/prox-ops'));
    for (const name of ['node_modules', 'package-lock.json'])
      symlinkSync(join(REPOSITORY, name), join(this.folder, name));
    const { PROXMOX_VE_ENDPOINT: endpoint = '', PROXMOX_VE_API_TOKEN } = lab.processEnvironment();
    const init = ['init', '--yes', '--stack', 'home', '--proxmox', endpoint, '--talos', OLD, '--workers', '1'];
    init.push('--control-planes', String(controlPlanes), '--image-factory', lab.world.network.imageFactoryUrl);
    const { output } = await this.engine.finished(this.start([PROX_OPS, ...init], { PROXMOX_VE_API_TOKEN }));
    const [fingerprint] = /([0-9A-F]{2}:){31}[0-9A-F]{2}/i.exec(output) ?? assert.fail(output);
    await this.exits(0, [...init, '--fingerprint', fingerprint], { PROXMOX_VE_API_TOKEN });
    setKey(stackIn(this.folder), 'rollout', { ...SHORT_WATCH, healthPasses: 1, maxRemediations: 0 });
    await this.exits(0, ['up', '--yes']);
  }
}

/** The simulation has every combination: test/extended/simulation/histories/wayBack.test.ts. */
describe('the way back from a bad release, in the project of init and with its policies', () => {
  describe('with one control plane', () => {
    let home: Home;
    before(async () => void (home = await Home.build(164, 1)));
    after(() => home?.engine.close());

    it('reverts a patch release on the first node automatically', async () => {
      await home.exits(0, ['release', PATCH]);
      await home.rollsBack(FIRST);
      assert.deepEqual(talosVersions(home.engine), { [FIRST]: OLD, [WORKER]: OLD });
    });

    it("reverts a minor release on the last node with the manual's script", async () => {
      await home.exits(0, ['rollback', FIRST, '--clear']);
      await home.exits(0, ['release', MINOR]);
      copyFileSync(join(REPOSITORY, 'docs/examples/checkAndRevert.ts'), join(home.folder, 'example.mts'));
      const script = `import { ClusterStack } from 'prox-ops/driver';
        import { rollOrRevert } from './example.mts';
        let calls = 0;
        await rollOrRevert(new ClusterStack(), async () => ++calls < 4).catch((error) => console.log(error.message));`;
      writeFileSync(join(home.folder, 'script.mjs'), script);
      const { output } = await home.engine.finished(home.start(['script.mjs']));
      assert.match(output, /^home-work-1 has failed the check, and was rolled back/);
      assert.deepEqual(talosVersions(home.engine), { [FIRST]: MINOR, [WORKER]: OLD });
    });
  });

  describe('with three control planes', () => {
    let home: Home;
    before(async () => void (home = await Home.build(165, 3)));
    after(() => home?.engine.close());

    it('reverts a minor release on the first node by the command', async () => {
      await home.exits(0, ['release', MINOR]);
      await home.exits(0, ['roll', '--yes', '--max-nodes', '1']);
      const [node = ''] = Object.entries(talosVersions(home.engine)).find(([, talos]) => talos === MINOR) ?? [];
      await home.exits(0, ['rollback', node, '--yes']);
      assert.deepEqual(new Set(Object.values(talosVersions(home.engine))), new Set([OLD]));
      await home.exits(0, ['rollback', node, '--clear']);
    });

    it("reverts a patch release on the last node automatically, although the owner's pack objects to other nodes", async () => {
      const pack = join(home.folder, 'pack');
      mkdirSync(pack);
      writeFileSync(join(pack, 'PulumiPolicy.yaml'), 'runtime: { name: nodejs, options: { typescript: false } }\n');
      writeFileSync(join(pack, 'package.json'), '{ "name": "owner", "version": "1.0.0" }');
      writeFileSync(join(pack, 'index.js'), OWNERS_PACK);
      await home.exits(0, ['release', PATCH]);
      await home.rollsBack(WORKER, '--policy-pack', pack);
      const planes = { [FIRST]: PATCH, 'home-ctrl-2': PATCH, 'home-ctrl-3': PATCH };
      assert.deepEqual(talosVersions(home.engine), { ...planes, [WORKER]: OLD });
    });
  });
});
