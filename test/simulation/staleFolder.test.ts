import assert from 'node:assert/strict';
import type { RunLog } from '../../driver/run/runLog';
import { SimulatedStack } from './engine/stack';
import { Process } from './process';
import { product, viewOf } from './product';
import { Scenario } from './scenario';

const { preflightReport } = product('build/driver/plan/preflightReport');
const { readPlan } = product('build/driver/plan/readPlan');
const { readRolloutContext } = product('build/driver/plan/rolloutContext');
const { planUp } = product('build/driver/rollout/commands/withoutDrain');

const NODES = ['w1', 'w2'];
const THEIRS = "max-pods: '200'";
const LOST =
  /machine\.kubelet\.extraArgs\.max-pods, because the machine has .?200.?, and the stack file does not have it/;

describe('a folder that lacks a machine setting of another folder', () => {
  let site: Scenario;

  const run = <T>(act: (stack: ReturnType<SimulatedStack['asStack']>) => Promise<T>): Promise<T> => {
    const stack = new SimulatedStack(site, new Process(site.world, 'laptop', 'command'), NODES).asStack();
    return site.world.clock.run(act(stack), 3_600_000);
  };
  const emptyPlan = () =>
    run(async (stack) => {
      const context = await readRolloutContext(viewOf(stack));
      return preflightReport(
        stack,
        await readPlan(stack, { nodes: [], prepare: [], remaining: [], changes: [] }, context, {}),
        context,
      );
    });
  const up = () =>
    run((stack) => {
      const options = {
        stack,
        log: { emit: () => undefined } as unknown as RunLog,
        runId: 'up',
        holder: 'up',
        policyPacks: [],
        signal: new AbortController().signal,
      };
      return planUp(options, site.file.read().config);
    });
  const setKubelet = (flags: string) => site.file.edit(/extraArgs: \{ [^}]* \}/, `extraArgs: { ${flags} }`);
  const settingsOfW1 = () => site.world.settings.of(site.world.machines.of('w1'))?.active ?? '';

  beforeEach(async () => {
    site = await Scenario.start({ nodes: NODES, method: 'apply' });
    const { entries } = site.backend;
    await site.expect(0, site.change());
    assert.deepEqual((await emptyPlan()).warnings, []);
    site.backend.entries = entries;
  });

  it('gets a warning from a plan that changes no node', async () => {
    site.file.edit(/^ +kubelet: .*\n/m, '');
    const { blockers, warnings, differences } = await emptyPlan();
    assert.deepEqual([blockers, differences, warnings.map(({ node }) => node)], [[], [], NODES]);
    assert.deepEqual([warnings[0]?.code, warnings[0]?.object], ['setting-lost', 'machine.kubelet.extraArgs.max-pods']);
  });

  it('does not take it from the nodes when it changes another setting', async () => {
    setKubelet("v: '3'");
    await assert.rejects(up(), LOST);
    await site.expect(2, site.change());
    assert.match(site.message, LOST);
    assert.match(settingsOfW1(), /max-pods/);
  });

  it('continues once its stack file has the setting', async () => {
    setKubelet(`${THEIRS}, v: '3'`);
    assert.equal((await up()).changes.length, 2);
    await site.expect(0, site.change());
    assert.match(settingsOfW1(), /"max-pods":"200","v":"3"/);
  });

  it('removes the setting if that is accepted', async () => {
    setKubelet("v: '3'");
    const accepted = NODES.map((node) => `${node}:machine.kubelet.extraArgs.max-pods`);
    site.file.edit('strategy:', `acceptMissing: ${JSON.stringify(accepted)}, strategy:`);
    await site.expect(0, site.change());
    assert.doesNotMatch(settingsOfW1(), /max-pods/);
  });
});
