import assert from 'node:assert/strict';
import { SimulatedStack } from '../../simulation/engine/stack';
import { edited } from '../../simulation/histories/edits';
import { SimulatedHistory } from '../../simulation/histories/simulatedSite';
import { product, viewOf } from '../../simulation/product';

const { planRoll } = product('build/driver/plan/rollPlan');

const patch = (machine: object) => [{ key: 'talos.patches', value: { cluster: [{ machine }] } }];
const EDITS = {
  'a sysctl': patch({ sysctls: { 'vm.swappiness': '10' } }),
  'a setting that needs a drain': patch({ network: { searchDomains: ['home.arpa'] } }),
  'a setting that needs a reboot': patch({ env: { TZ: 'UTC' } }),
  'a patch release of Talos': [
    { key: 'releases.b', value: { talos: 'v1.12.5', kubernetes: 'v1.34.1' } },
    { key: 'releases.active', value: 'b' },
  ],
};

describe('a change that only Talos makes', () => {
  const engine = SimulatedStack.prototype;
  const real = Object.getOwnPropertyDescriptors(engine);
  let runs: string[] = [];

  before(() => {
    for (const name of ['preview', 'up'] as const)
      engine[name] = function (options) {
        runs.push(name);
        return real[name].value!.call(this, options);
      };
  });
  after(() => void Object.defineProperties(engine, real));

  /** @returns also what takes the edit back. */
  function start(edit: (typeof EDITS)[keyof typeof EDITS]): [SimulatedHistory, () => void] {
    const site = new SimulatedHistory(true);
    const { text } = site;
    site.text = edited(text, edit);
    // Nodes may still run the release of the other slot.
    const back = edit.length > 1 ? edited(site.text, [{ key: 'releases.active', value: 'a' }]) : text;
    runs = [];
    return [site, () => void (site.text = back)];
  }

  async function roll(site: SimulatedHistory, ...flags: string[]): Promise<string[]> {
    const { exitCode, output, begun } = await site.run(['roll', ...flags]);
    assert.equal(exitCode, 0, output);
    assert.deepEqual(site.violations(), []);
    return begun;
  }

  /** The nodes whose VMs a direct `pulumi up` would replace, and whether it has anything else to do. */
  async function directPreview({ site }: SimulatedHistory): Promise<{ replaced: string[]; isEmpty: boolean }> {
    let found = { replaced: ['no preview'], isEmpty: false };
    const { result } = site.run('desktop', 'plan', async ({ stack }) => {
      const { nodes, remaining } = await planRoll(viewOf(stack));
      found = { replaced: nodes.map(({ name }) => name), isEmpty: nodes.length + remaining.length === 0 };
      return 'suspended or not';
    });
    await site.world.clock.run(result, 3_600_000);
    return found;
  }

  const byHand = async (site: SimulatedHistory) => (await site.status()).differences.filter(({ ways }) => ways);

  /** Kills the next run when it has begun its third node. @returns the two that it has finished. */
  async function killAtThirdNode(history: SimulatedHistory): Promise<string[]> {
    const { site } = history;
    site.world.trouble = ({ process }) => {
      if (site.events.filter(({ type }) => type === 'node.started').length === 3) site.kill(process, 'both');
      return {};
    };
    const { exitCode, begun } = await history.run(['roll']);
    site.world.trouble = () => ({});
    assert.equal(exitCode, 'killed');
    return begun.slice(0, 2);
  }

  for (const [what, edit] of Object.entries(EDITS)) {
    // The templates of a new release come first.
    const expected = ['preview', ...(edit.length > 1 ? ['up'] : []), 'up'];

    it(`runs the engine as often for seven nodes as for two (${what})`, async () => {
      const [few] = start(edit);
      assert.equal((await roll(few, '--max-nodes', '2')).length, 2);
      assert.deepEqual(runs, expected);
      const [many] = start(edit);
      assert.equal((await roll(many)).length, 7);
      assert.deepEqual(runs, expected);
      assert.deepEqual([(await many.status()).differences, (await directPreview(many)).isEmpty], [[], true]);
    });

    it(`continues after a kill with the nodes that lack it (${what})`, async () => {
      const [site] = start(edit);
      const done = await killAtThirdNode(site);
      const { replaced } = await directPreview(site);
      const begun = await roll(site);
      assert.deepEqual([begun.length, [...begun, ...replaced].filter((name) => done.includes(name))], [5, []]);
      assert.deepEqual([(await site.status()).differences, (await directPreview(site)).isEmpty], [[], true]);
    });

    it(`is taken back from the finished nodes if the edit is reverted after a kill (${what})`, async () => {
      const [site, revert] = start(edit);
      const done = await killAtThirdNode(site);
      revert();
      assert.deepEqual(await byHand(site), []);
      assert.deepEqual((await roll(site)).sort(), done.sort());
      assert.deepEqual((await site.status()).differences, []);
    });
  }

  /** Changes w1. @param killedAt the number of the write that is the run's last. @returns how many writes the node took. */
  async function changeOneNode(history: SimulatedHistory, killedAt?: number): Promise<number> {
    const { site } = history;
    let writes = 0;
    site.world.trouble = ({ process, writes: isWrite }) => {
      const isOver = site.events.some(({ type }) => type === 'node.finished');
      if (isWrite && !isOver && ++writes === killedAt) queueMicrotask(() => site.kill(process, 'both'));
      return {};
    };
    assert.equal((await history.run(['roll', '--nodes', 'w1'])).exitCode, killedAt ? 'killed' : 0);
    site.world.trouble = () => ({});
    site.unlock();
    return writes;
  }

  for (const what of ['a sysctl', 'a setting that needs a reboot'] as const)
    it(`is no change by hand if the run is killed while it releases the lease (${what})`, async () => {
      const last = await changeOneNode(start(EDITS[what])[0]);
      for (const killedAt of [last - 1, last]) {
        const [history, revert] = start(EDITS[what]);
        await changeOneNode(history, killedAt);
        revert();
        assert.deepEqual(await byHand(history), []);
        await roll(history);
        assert.deepEqual((await history.status()).differences, []);
      }
    });

  it('needs no separate update to record a patch release of Kubernetes', async () => {
    const [site] = start([
      { key: 'releases.b', value: { talos: 'v1.12.4', kubernetes: 'v1.34.2' } },
      { key: 'releases.active', value: 'b' },
    ]);
    const parts = await roll(site);
    assert.deepEqual(runs, ['preview', 'up', ...parts.map(() => 'up'), 'up']);
    assert.deepEqual([(await site.status()).differences, (await directPreview(site)).isEmpty], [[], true]);
  });

  it('is recorded by the engine if Proxmox refuses the description of the VM', async () => {
    const [history] = start(EDITS['a setting that needs a reboot']);
    history.site.world.trouble = ({ request }) => (request.includes('?description=') ? { answer: 'refused' } : {});
    await roll(history, '--max-nodes', '2');
    assert.deepEqual(runs, ['preview', 'up', 'up']);
    assert.equal((await directPreview(history)).replaced.length, 5);
  });
});
