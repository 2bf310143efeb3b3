import assert from 'node:assert/strict';
import { edited } from '../../../simulation/histories/edits';
import { SimulatedHistory } from '../../../simulation/histories/simulatedSite';

describe('an older minor release of Kubernetes on the same etcd', () => {
  let site: SimulatedHistory;

  beforeEach(() => void (site = new SimulatedHistory(true)));
  afterEach(() => assert.deepEqual(site.violations(), []));

  const set = (key: string, value?: unknown) => void (site.text = edited(site.text, [{ key, value }]));
  const release = (kubernetes: string) => ops(`release v1.12.4 --kubernetes ${kubernetes}`);
  const apiServer = (name: string) => site.site.world.machines.of(name)?.apiServer;

  async function ops(line: string) {
    const { exitCode, output } = await site.run(line.split(' '));
    assert.equal(exitCode, 0, output);
  }

  async function refused(line: string) {
    const { exitCode, begun, output } = await site.run(line.split(' '));
    assert.deepEqual([exitCode, begun], [2, []], output);
    assert.match(output, /cannot go back from Kubernetes v1\.35\.0 to v1\.34\.1/);
    return output;
  }

  it('is refused after a reverted upgrade, by every method, and the advice keeps the newer one', async () => {
    await release('v1.35.0');
    await ops('roll');
    await refused('rollback c3');
    await release('v1.34.1');
    for (const strategy of ['in-place', 'replace']) {
      set('rollout.strategy', strategy);
      await refused('roll');
    }
    await refused('roll --nodes c2');
    const [blocker] = (await site.plan())!.blockers;
    assert.equal(blocker?.code, 'api-server-downgrade');
    await ops(blocker.next!.command!.slice(1).join(' '));
    assert.deepEqual((await site.plan())!.nodes, []);
  });

  it('is installed once the printed flag names it', async () => {
    await release('v1.35.0');
    await ops('roll --max-nodes 3');
    await release('v1.34.1');
    await ops(/prox-ops (roll --set \S+)/.exec(await refused('roll'))![1]!);
    assert.deepEqual(['c1', 'c2', 'c3'].map(apiServer), ['v1.34.1', 'v1.34.1', 'v1.34.1']);
  });

  for (const talos of ['v1.12.4', 'v1.12.3'])
    it(`has that one blocker in place, too, and its printed command works: Talos ${talos}`, async () => {
      await release('v1.35.0');
      await ops('roll --max-nodes 4');
      await ops(`release ${talos} --kubernetes v1.34.1`);
      set('rollout.strategy', 'in-place');
      const output = await refused('roll');
      const codes = (await site.plan())!.blockers.map(({ code }) => code);
      assert.deepEqual(codes, ['api-server-downgrade'], output);
      await ops(/prox-ops (roll --strategy replace --set \S+)/.exec(output)![1]!);
      assert.deepEqual(['c1', 'c2', 'c3'].map(apiServer), ['v1.34.1', 'v1.34.1', 'v1.34.1']);
    });

  it('needs no flag while a control plane still runs it', async () => {
    await release('v1.35.0');
    await ops('roll --max-nodes 2');
    await release('v1.34.1');
    await ops('roll');
  });

  for (const rollback of ['automatic', 'manual'])
    it(`needs no flag for the last control plane if that has failed (rollback: ${rollback})`, async () => {
      set('rollout.rollback', rollback);
      await release('v1.35.0');
      await ops('roll --max-nodes 2');
      const { machines } = site.site.world;
      machines.spoil = () => undefined;
      const register = machines.register.bind(machines);
      machines.register = (vm, node) => {
        if (vm.name === 'c3' && vm.release.kubernetes === 'v1.35.0') vm.broken = 'memory';
        register(vm, node);
      };
      const { exitCode, output } = await site.run(['roll']);
      assert.equal(exitCode, rollback === 'manual' ? 4 : 3, output);
      if (rollback === 'manual') await ops('rollback c3');
      assert.equal(apiServer('c3'), 'v1.34.1');
    });

  it('needs no flag for a rollback of the last control plane before any worker has followed', async () => {
    await release('v1.35.0');
    await ops('roll --max-nodes 3');
    await ops('rollback c3');
    assert.equal(apiServer('c3'), 'v1.34.1');
  });
});
