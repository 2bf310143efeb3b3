import assert from 'node:assert/strict';
import { edited } from '../../../simulation/histories/edits';
import { SimulatedHistory } from '../../../simulation/histories/simulatedSite';

describe('a kernel argument that GRUB ignores in an upgrade in place', () => {
  let site: SimulatedHistory;

  const set = (key: string, value?: unknown) => void (site.text = edited(site.text, [{ key, value }]));
  const blockers = async () => (await site.plan())!.blockers.map(({ code, node }) => `${code} ${node}`);
  const outcome = () => site.site.events.findLast((event) => event.type === 'run.finished')?.outcome;

  async function ops(line: string) {
    const { exitCode, output } = await site.run(line.split(' '));
    assert.equal(exitCode, 0, output);
  }

  beforeEach(async () => {
    site = new SimulatedHistory(true);
    for (const node of ['c1', 'c2', 'w2', 'w3']) set(`nodes.${node}`);
    set('talos.contract', 'v1.11');
    await ops('roll');
    set('rollout.strategy', 'in-place');
    set('talos.kernelArgs', { standard: ['intel_iommu=on'] });
  });
  afterEach(() => assert.deepEqual(site.violations(), []));

  it('blocks, and arrives in one run with the advised patch', async () => {
    assert.deepEqual(
      await blockers(),
      ['c3', 'w1', 'w4'].map((node) => `kernel-argument-ignored ${node}`),
    );
    set('talos.patches.cluster', [{ machine: { install: { grubUseUKICmdline: true } } }]);
    await ops('roll');
    assert.equal(outcome(), 'done');
    assert.match((await site.status()).printed ?? '', /All nodes are up to date/);
  });

  it('remains a difference if that is accepted, until the node has a new VM, which a patch release may not undo', async () => {
    for (const node of ['c3', 'w4'])
      set(`nodes.${node}.patches`, [{ machine: { install: { grubUseUKICmdline: true } } }]);
    await ops('roll --set rollout.acceptMissing=w1:grub');
    assert.equal(outcome(), 'incomplete');
    const { printed = '' } = await site.status();
    assert.match(printed, /w1 has booted without these kernel arguments of its image: intel_iommu\./);
    assert.doesNotMatch(printed, /up to date/);
    const { nodes, warnings } = (await site.plan())!;
    assert.deepEqual([nodes, warnings.filter(({ code }) => code === 'setting-only-stored').length], [[], 1]);
    await ops('roll');
    assert.equal(outcome(), 'incomplete');

    set('rollout.strategy');
    await ops('roll --replace w1');
    assert.equal(outcome(), 'done');
    await ops('release v1.12.5 --kubernetes v1.34.1');
    assert.deepEqual(await blockers(), ['kernel-argument-ignored w1']);
  });
});
