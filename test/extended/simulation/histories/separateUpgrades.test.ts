import assert from 'node:assert/strict';
import { edited } from '../../../simulation/histories/edits';
import { SimulatedHistory } from '../../../simulation/histories/simulatedSite';

describe('minor releases of Talos and Kubernetes in one edit', () => {
  let site: SimulatedHistory;

  beforeEach(() => void (site = new SimulatedHistory(true)));
  afterEach(() => assert.deepEqual(site.violations(), []));

  async function ops(...args: string[]) {
    const { exitCode, output } = await site.run(args);
    assert.equal(exitCode, 0, output);
  }

  const setBoth = () => ops('release', 'v1.13.1', '--kubernetes', 'v1.35.0');
  const actionsOf = async (node: string) =>
    (await site.plan())!.nodes.filter(({ name }) => name === node).map(({ action }) => action);

  it('are two upgrades in place for the only control plane, so that etcd is not restored from a snapshot', async () => {
    site.text = edited(
      site.text,
      ['c1', 'c2'].map((node) => ({ key: `nodes.${node}`, value: undefined })),
    );
    await ops('roll');
    await setBoth();
    assert.deepEqual(await actionsOf('c3'), ['upgrade', 'kubernetes', 'kubernetes']);
    assert.deepEqual(await actionsOf('w1'), ['replace']);
    const { generation } = site.site.world.machines.of('c3')!;
    await ops('roll');
    const { talos, kubernetes } = (await site.nodes())['c3']!;
    assert.deepEqual(
      [talos, kubernetes, site.site.world.machines.of('c3')?.generation],
      ['v1.13.1', 'v1.35.0', generation],
    );
    assert.deepEqual((await site.plan())!.nodes, []);
  });

  it('give each of three control planes a new VM', async () => {
    await setBoth();
    assert.deepEqual(await actionsOf('c3'), ['replace']);
  });
});
