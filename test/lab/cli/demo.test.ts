import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { targetOf } from '../../../lab/cli/context.js';
import { type DemoOptions, outcomeWord, prepareDemo } from '../../../lab/cli/demo.js';
import { demoSteps } from '../../../lab/cli/demo-steps.js';
import { demoTools, type DemoTools } from '../../../lab/cli/demo-tools.js';
import { EXIT } from '../../../lab/daemon/errors.js';
import { DEMO_RELEASE } from '../../../lab/inventory/project.js';
import { type ensureTools, ToolsError } from '../../../tools/index.js';
import { production, REPOSITORY } from '../../support/stack-files.js';
import { restoredEnvironment, script, temporaryFolder } from '../../tools/fakes.js';

const KUBERNETES = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubectl'] as const;
const OTHERS = ['pulumi', 'talosctl', 'etcd', 'kwok'];

describe('the demo', () => {
  const folder = temporaryFolder();
  restoredEnvironment();

  it('does not call Ctrl-C a failure', () => {
    const words = [0, 130, 1].map((exitCode) => stripVTControlCharacters(outcomeWord(exitCode)));
    assert.deepEqual(words, ['Done', 'Stopped', 'Failed']);
  });

  describe('its cluster', () => {
    beforeEach(() => (process.env['XDG_STATE_HOME'] = folder.path));

    const prepared = (options: Partial<DemoOptions>) =>
      prepareDemo(targetOf('lab'), { base: 20, durations: 'fastest', plugins: 'emulated', ...options }, () =>
        Promise.resolve({ tools: {}, kubernetes: 'v1.34.3' } as DemoTools),
      );

    async function rolesOf(options: Partial<DemoOptions>): Promise<unknown[]> {
      const { lab } = await prepared(options);
      assert.ok('nodes' in lab);
      return lab.nodes.map((name) => production().nodes[name]?.role);
    }

    it('has three control planes and three workers by default', async () => {
      assert.deepEqual(await rolesOf({}), [...Array(3).fill('controlplane'), ...Array(3).fill('worker')]);
    });

    it('has every node with --size production, or with a stack file that lists them', async () => {
      assert.equal((await rolesOf({ size: 'production' })).length, 15);
      assert.equal((await rolesOf({ stackFile: join(REPOSITORY, 'Pulumi.prod.yaml') })).length, 15);
    });

    it('refuses --size for real machines', async () => {
      await assert.rejects(prepared({ machines: 'real', size: 'small' }), { exitCode: EXIT.usage, message: /--size/ });
    });

    it('shows the output of each step, except the table of invariants that the monitor prints after its wait', () => {
      const quiet = demoSteps(targetOf('lab'), 'v1.34.3').filter(({ isQuiet }) => isQuiet);
      assert.deepEqual(
        quiet.map(({ command }) => command.slice(2, 5)),
        [['lab', 'monitor', '--wait']],
      );
    });

    it("keeps the release of the lab's Kubernetes programs when it selects the next Talos", async () => {
      const steps = demoSteps(targetOf('lab'), (await prepared({})).kubernetes);
      const release = steps.find(({ command }) => command.includes('release'));
      assert.deepEqual(release?.command.slice(-2), ['--kubernetes', 'v1.34.3']);
    });
  });

  describe('its tools', () => {
    let built: string[];
    let reported: string[];
    let work: string[];
    beforeEach(() => {
      [built, reported, work] = [[], [], []];
      Object.assign(process.env, { PROX_OPS_CACHE: join(folder.path, 'cache'), PATH: folder.path });
    });

    const calls = () => join(folder.path, 'calls');
    const micromamba = (body: string) => script(folder.path, 'micromamba', `echo "$@" >>${calls()}\n${body}`);
    const INSTALLS = `while [ "$1" != --prefix ]; do shift; done; /bin/mkdir -p "$2/bin"
      for name in ${KUBERNETES.join(' ')}; do echo packaged >"$2/bin/$name"; done`;

    function tools({ downloads = false, platform = 'linux/x64' } = {}): Promise<DemoTools> {
      const ensure: typeof ensureTools = (names, { builds = true } = {}) => {
        if (!downloads && !builds) return Promise.reject(new ToolsError('no download'));
        if (!downloads) built.push(...names);
        return Promise.resolve(Object.fromEntries(names.map((name) => [name, `/pinned/${name}`])) as never);
      };
      const report = (line: string) => void reported.push(line);
      const reportWork = (line: string) => void work.push(line);
      return demoTools({ progress: () => undefined, report, reportWork }, ensure, platform);
    }

    function assertPinned(found: DemoTools): void {
      assert.equal(found.kubernetes, DEMO_RELEASE.kubernetes);
      for (const name of KUBERNETES) assert.equal(found.tools[name], `/pinned/${name}`);
    }

    it('has the pinned Kubernetes when that needs no build', async () => {
      micromamba(INSTALLS);
      assertPinned(await tools({ downloads: true }));
      assert.ok(!existsSync(calls()));
    });

    it('installs Kubernetes from conda-forge once, by checksum, instead of compiling it', async () => {
      micromamba(INSTALLS);
      const found = await tools();
      assert.deepEqual(built, OTHERS);
      assert.equal(found.kubernetes, 'v1.34.3');
      for (const name of KUBERNETES) assert.equal(readFileSync(found.tools[name], 'utf8'), 'packaged\n');
      assert.match(reported.at(-1) ?? '', /runs Kubernetes v1\.34\.3 from conda-forge/);
      assert.match(work.splice(0).join(), /preparing it/);
      assert.equal(dirname((await tools()).tools.kubectl), dirname(found.tools.kubectl));
      assert.deepEqual(work, []);
      assert.match(
        readFileSync(calls(), 'utf8'),
        /^create .* --channel conda-forge( kubernetes-\w+==1\.34\.3\[sha256=[0-9a-f]{64}\]){2}\n$/,
      );
    });

    it('compiles Kubernetes without micromamba, and says how to avoid that', async () => {
      assertPinned(await tools());
      assert.deepEqual(built, ['pulumi', 'talosctl', 'etcd', ...KUBERNETES, 'kwok']);
      assert.match(reported.at(-1) ?? '', /will be compiled.* With micromamba on PATH/);
    });

    it('compiles Kubernetes when its packages cannot be installed, and says why', async () => {
      micromamba('echo no such package >&2; exit 1');
      assertPinned(await tools());
      assert.match(reported.at(-1) ?? '', /will be compiled[^]*no such package/);
    });

    it('compiles Kubernetes on a platform that has no package', async () => {
      micromamba(INSTALLS);
      assertPinned(await tools({ platform: 'linux/arm64' }));
      assert.ok(!existsSync(calls()));
    });
  });
});
