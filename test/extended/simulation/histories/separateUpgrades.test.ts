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
  const warning = async () => (await site.plan())!.warnings.find(({ code }) => code === 'upgrades-together');
  const replacesControlPlane = async () =>
    (await site.plan())!.nodes.some(({ name, action }) => name === 'c3' && action === 'replace');

  it('get a warning with one control plane, whose advice keeps its VM', async () => {
    site.text = edited(
      site.text,
      ['c1', 'c2'].map((node) => ({ key: `nodes.${node}`, value: undefined })),
    );
    await ops('roll');
    await setBoth();
    assert.equal(await replacesControlPlane(), true);
    const [, ...advised] = (await warning())?.next?.command ?? assert.fail('no advice');
    await ops(...advised);
    assert.deepEqual([await replacesControlPlane(), await warning()], [false, undefined]);
    await ops('roll');
    await setBoth();
    assert.deepEqual([await replacesControlPlane(), (await site.plan())!.blockers], [false, []]);
  });

  it('get none with three control planes, which are replaced anyway', async () => {
    await setBoth();
    assert.equal(await warning(), undefined);
  });
});
