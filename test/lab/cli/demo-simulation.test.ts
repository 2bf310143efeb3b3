import assert from 'node:assert/strict';
import { setImmediate as turn } from 'node:timers/promises';
import { type PreparationReporter, withSimulation } from '../../../lab/cli/demo-simulation.js';
import type { ToolEvent } from '../../../tools/index.js';

const ETCD = { index: 1, total: 1, name: 'etcd', version: 'v3' };
const BUILDS: ToolEvent = { kind: 'builds', names: ['etcd'], minutes: 9, cacheDir: '/cache' };
const download = (detail: string): ToolEvent => ({ kind: 'phase', phase: 'downloading', detail, ...ETCD });
const ready = (source: 'cache' | 'build'): ToolEvent => ({ kind: 'ready', source, path: '/etcd', ms: 0, ...ETCD });

describe('the demo, while its tools are prepared', () => {
  let text: string;
  const screen = { write: (more: string) => (text += more) };
  beforeEach(() => (text = ''));

  /** The preparation has ended before the simulation does. */
  const run = (prepare: (reporter: PreparationReporter) => unknown, end = async () => true) =>
    withSimulation(
      async (reporter) => {
        await prepare(reporter);
        return 'tools';
      },
      async () => {
        screen.write('<rollout');
        await turn();
        screen.write('>\n');
        return end();
      },
      screen,
    );

  it('shows one simulated rollout, says that it is one, and then prints what the preparation has done meanwhile', async () => {
    const tools = await run(({ progress, report, reportWork }) => {
      progress(BUILDS);
      reportWork('installing a package');
      report('a remark');
      progress(ready('build'));
      assert.match(text, /<rollout$/);
    });
    assert.equal(tools, 'tools');
    assert.match(
      text,
      /SIMULATION[^<]*<rollout>\s+That was a simulation.*\s+Go must compile etcd.*\ninstalling a package\na remark\n.*built in .*\n$/,
    );
  });

  it('prints further progress at once after the simulation', () =>
    run(async ({ progress }) => {
      progress(BUILDS);
      await turn();
      await turn();
      progress(ready('build'));
      assert.match(text, /That was a simulation[^]*built in/);
    }));

  for (const [what, prepare] of Object.entries<Parameters<typeof run>[0]>({
    'a download': ({ progress }) => [download('1 MB of 50 MB'), ready('cache')].forEach(progress),
    'the installation of a package': ({ reportWork }) => reportWork('installing a package'),
  }))
    it(`shows it during ${what}`, async () => {
      await run(prepare);
      assert.match(text, /<rollout>/);
    });

  it('shows none if the tools exist, also after a download that did not start', async () => {
    await run(({ progress, report }) => {
      [download('example.org'), ready('cache')].forEach(progress);
      report('a remark');
    });
    assert.match(text, /^.*downloading.*\n.*ready\na remark\n$/);
  });

  for (const [what, end] of Object.entries<() => Promise<boolean>>({
    fails: () => Promise.resolve(false),
    'cannot be started': () => Promise.reject(new Error('ENOMEM')),
  }))
    it(`gets its tools although the simulation ${what}`, async () => {
      assert.equal(await run(({ progress }) => progress(BUILDS), end), 'tools');
      assert.match(text, /The simulation has failed[^]*Go must compile/);
    });

  it('reports a failed preparation after the simulation', async () => {
    const failing = run(({ progress }) => {
      progress(BUILDS);
      throw new Error('the build failed');
    });
    await assert.rejects(failing, /the build failed/);
    assert.match(text, /<rollout>[^]*Go must compile/);
  });
});
