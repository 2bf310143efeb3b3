import assert from 'node:assert/strict';
import { nodeInLease } from '../oneNodeFirst';
import { edited } from './edits';
import { SimulatedHistory } from './simulatedSite';

const HOUR = 3_600_000;

describe('the templates of a new release', () => {
  let history: SimulatedHistory;
  let story: string[];

  const set = (key: string, value: unknown) => void (history.text = edited(history.text, [{ key, value }]));
  const order = (...types: string[]) =>
    history.site.events.flatMap(({ type }) => (types.includes(type) ? type : [])).slice(0, types.length);

  async function roll(exitCode: number | 'killed', killedAt?: number) {
    const ended = await history.run(['roll'], killedAt);
    assert.deepEqual([ended.exitCode, history.violations()], [exitCode, []], story.slice(-40).join('\n'));
    return ended;
  }

  async function assertFinishes() {
    await roll(0);
    const { events } = history.site;
    const before = events.length;
    await roll(0);
    const repeated = events.slice(before).filter(({ type }) => type === 'prepare.started' || type === 'node.started');
    assert.deepEqual([(await history.status()).differences, repeated], [[], []]);
  }

  beforeEach(() => {
    story = [];
    history = new SimulatedHistory(true, story);
    set('rollout.strategy', 'auto');
    set('releases.a.talos', 'v1.12.8');
  });

  it('are created when the first node is back from its upgrade in place', async () => {
    await assertFinishes();
    assert.deepEqual(order('node.finished', 'prepare.started'), ['node.finished', 'prepare.started']);
  });

  it('come before the first node that gets a new VM', async () => {
    set('rollout.strategy', 'replace');
    await assertFinishes();
    assert.deepEqual(order('node.started', 'prepare.finished'), ['prepare.finished', 'node.started']);
  });

  for (const [answer, nodes] of [
    [undefined, ['c1', 'c1']],
    ['lost', ['c1', 'c1']],
    ['refused', []],
  ] as const)
    it(`are created while the test pods of that node run (${answer ? `answer: ${answer}` : 'no trouble'})`, async () => {
      const { world } = history.site;
      set('rollout.strategy', 'replace');
      set('rollout.networkProbe', true);
      world.trouble = ({ request }) => (answer && /^POST .*\/jobs$/.test(request) ? { answer } : {});
      world.buildTemplate = () => world.clock.delay(60_000).then(() => Promise.reject(new Error('no space left')));
      const { begun, output } = await roll(2);
      assert.match(output, /could not be prepared[^]*no space left/);
      const probed = world.api.all('/apis/batch/v1/jobs').map(({ spec }) => spec.template.spec.nodeName);
      assert.deepEqual([begun, probed], [[], nodes]);
    });

  it('replace those of both slots in one run that also removes a worker and adds an extension', async () => {
    set('nodes.w4', undefined);
    set('releases.b.talos', 'v1.12.5');
    set('talos.extensions.standard', ['siderolabs/drbd', 'siderolabs/iscsi-tools']);
    await assertFinishes();
    const nodes = await history.nodes();
    assert.deepEqual(['w4' in nodes, ...new Set(Object.values(nodes).map(({ talos }) => talos))], [false, 'v1.12.8']);
  });

  it('come first if the upgrade needs their new schematic', async () => {
    set('talos.extensions.standard', ['siderolabs/drbd', 'siderolabs/qemu-guest-agent', 'siderolabs/iscsi-tools']);
    set('rollout.strategy', 'in-place');
    await assertFinishes();
    assert.deepEqual(order('node.started', 'prepare.finished'), ['prepare.finished', 'node.started']);
  });

  it('may hang while the upgraded node serves and is recorded whole, and the run says that it waits', async () => {
    const { world, backend } = history.site;
    const seen = new Set<string>();
    world.buildTemplate = async () => {
      await world.clock.delay(HOUR);
      const { inputs } = backend.entries.find(({ urn }) => urn.endsWith('::c1-config'))!;
      const texts = [inputs['machineConfigurationInput'], world.settings.of(world.machines.of('c1'))!.persisted];
      const installers = texts.map((text) => /installer\/\w+:([^"]+)/.exec(String(text))?.[1]);
      seen.add(JSON.stringify([nodeInLease(world) ?? 'nobody', ...installers]));
    };
    await assertFinishes();
    assert.deepEqual([...seen], ['["nobody","v1.12.8","v1.12.8"]']);
    assert.match(story.join('\n'), /still creating the templates and images, for 2m/);
    assert.doesNotMatch(story.join('\n'), /waiting for the stack|Pulumi has to record/);
  });

  it('stop the run after the first node if they fail, and that node is not upgraded twice', async () => {
    const { world } = history.site;
    const { buildTemplate } = world;
    world.buildTemplate = () => buildTemplate().then(() => Promise.reject(new Error('no space left on device')));
    const { begun, output } = await roll(2);
    assert.deepEqual(begun, ['c1']);
    assert.match(output, /could not be prepared[^]*no space left/);
    world.buildTemplate = buildTemplate;
    assert.equal((await roll(0)).begun[0], 'c2');
    await assertFinishes();
  });

  it('let no further run upgrade a second node while they fail', async () => {
    const { world } = history.site;
    const { buildTemplate } = world;
    world.buildTemplate = () => buildTemplate().then(() => Promise.reject(new Error('no space left on device')));
    assert.deepEqual([(await roll(2)).begun, (await roll(2)).begun], [['c1'], []]);
    world.buildTemplate = buildTemplate;
    await assertFinishes();
  });

  it('are not needed by the update that records the first node, if the driver cannot', async () => {
    set('releases.a.talos', 'v1.12.4');
    await history.run(['release', 'v1.12.8', '--kubernetes', 'v1.34.1']);
    const { world } = history.site;
    const { buildTemplate } = world;
    world.buildTemplate = () => Promise.reject(new Error('no space left on device'));
    world.trouble = ({ request, process }) =>
      request.includes('apply-config') && !process.engine ? { answer: 'refused' } : {};
    assert.deepEqual((await roll(2)).begun, ['c1']);
    assert.match(story.join('\n'), /Pulumi has to record[^]*c1: upgraded[^]*no space left/);
    world.buildTemplate = buildTemplate;
    await assertFinishes();
  });

  it('keep their pending operations for the next run if only their engine is killed', async () => {
    const { site } = history;
    const { world, backend } = site;
    const { buildTemplate } = world;
    const write = backend.write.bind(backend);
    // As the CLI does.
    backend.write = (state) => write({ ...state, deployment: { ...state.deployment, pending_operations: [] } });
    world.buildTemplate = async () => {
      await buildTemplate();
      [...world.processes.values()].find(({ alive, step }) => alive && step === 'engine')?.kill();
    };
    const { begun } = await history.run(['roll']);
    assert.deepEqual([begun, backend.pending.map(({ type }) => type)], [['c1'], ['creating']]);
    assert.ok(!world.api.at('/api/v1/nodes/c1').spec.unschedulable);
    world.buildTemplate = buildTemplate;
    await assertFinishes();
  });

  for (const phase of [1, 3, 5, 6])
    it(`are created by the next run after a kill in phase ${phase} of the first node`, async () => {
      await roll('killed', phase);
      await assertFinishes();
    });

  it('are not begun after Ctrl-C, which leaves the first node in service', async () => {
    const { site } = history;
    const run = site.roll('laptop', { nodes: ['c1', 'c2'] });
    site.onEvent = (event, process) => {
      if (event.type === 'phase.started' && event.phase === 'change') process.interrupt.abort();
    };
    assert.equal(await site.world.clock.run(run.result, 48 * HOUR), 'exit code 130');
    assert.deepEqual([site.backend.locks, (await history.status()).isUnfinished], [[], false]);
    await assertFinishes();
  });
});
