import assert from 'node:assert/strict';
import { edited } from '../../simulation/histories/edits';
import type { Ended, Meanwhile } from '../../simulation/histories/site';
import type { LabHistory } from '../../support/labHistory';

const [FIRST, SECOND] = ['lab-work-1', 'lab-work-2'];

/** I15. Needs a cluster that matches its stack file, with one release. Leaves one that matches it, with two. */
export function testShownPlan(siteOf: () => LabHistory): void {
  let site: LabHistory;

  before(() => void (site = siteOf()));

  const set = (key: string, value?: unknown): void => void (site.text = edited(site.text, [{ key, value }]));

  async function roll(meanwhile?: Meanwhile): Promise<Ended> {
    const { generation } = site.cluster.vm(SECOND);
    const ended = await site.run(['roll'], undefined, meanwhile);
    assert.deepEqual(site.violations(), []);
    assert.equal(site.cluster.vm(SECOND).generation, generation);
    return ended;
  }

  async function succeeds(meanwhile?: Meanwhile): Promise<void> {
    const { exitCode, output } = await roll(meanwhile);
    assert.equal(exitCode, 0, output);
  }

  /** A run that has to delete its image ends with an update of the whole stack. */
  async function addUnusedRelease(): Promise<void> {
    set('releases.b', { talos: 'v1.12.3', kubernetes: 'v1.34.1' });
    await succeeds();
  }

  it('leaves a node alone whose edit is saved while another one restarts', async () => {
    await addUnusedRelease();
    const before = (await site.nodes())[SECOND];
    set('releases.b');
    set(`nodes.${FIRST}.hardware.cores`, 3);
    await succeeds({ phases: 2, act: () => set(`nodes.${SECOND}.hardware.memory`, 5120) });
    assert.deepEqual((await site.nodes())[SECOND], before);
    set(`nodes.${SECOND}.hardware.memory`);
  });

  for (const [what, key, value] of [
    ['a new tag', 'tags', ['rack-2']],
    ['a restart', 'hardware.cores', 3],
  ] as const)
    it(`keeps a VM that the provider wants to replace for ${what}, which no preview shows`, async function () {
      // Only the emulated plugin has this fault.
      if (process.env['PROX_OPS_TEST_PLUGINS'] === 'installed') this.skip();
      const { environment } = site.cluster.engine;
      set(`nodes.${SECOND}.${key}`, value);
      environment['PROX_OPS_PLUGIN_WRONG_DIFF'] = SECOND;
      const { exitCode, output } = await roll().finally(() => delete environment['PROX_OPS_PLUGIN_WRONG_DIFF']);
      assert.notEqual(exitCode, 0, output);
      await succeeds();
    });

  it('keeps a VM whose memory was changed by hand in an upgrade in place', async () => {
    await addUnusedRelease();
    await site.byHand(SECOND, { what: 'memory', memory: 4608 });
    await site.cluster.succeeds('release', 'v1.12.5');
    await succeeds();
    const { talos, memory } = (await site.nodes())[SECOND]!;
    assert.deepEqual([talos, memory], ['v1.12.5', 4608]);
    await site.byHand(SECOND, { what: 'memory', memory: 4096 });
  });
}
