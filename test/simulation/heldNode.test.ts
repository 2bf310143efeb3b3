import assert from 'node:assert/strict';
import type { FailedRelease } from '../../driver/plan/failedReleases';
import { SimulatedHistory } from './histories/simulatedSite';
import { Scenario } from './scenario';

const RELEASE = ['release', 'v1.13.0', '--kubernetes', 'v1.34.1'];

/** The stack file keeps w1 on slot a, while slot b is active. */
async function withHeldNode(): Promise<{ site: Scenario; failed: FailedRelease }> {
  const site = await Scenario.start({ nodes: ['w1'], method: 'upgrade', keepsDisks: true });
  site.file.write([[['nodes', 'w1', 'release'], 'a']]);
  const { talos, kubernetes } = site.file.read().config.releases.b!;
  return { site, failed: { node: 'w1', talos, kubernetes, at: '2026-11-15T02:10:00Z', run: 'earlier' } };
}

function outcomeOf({ events }: Pick<Scenario, 'events'>): string | undefined {
  return events.findLast((event) => event.type === 'run.finished')?.outcome;
}

describe('a node that is held on an older release', () => {
  it('is never up to date, and gets the release after the same `release` again', async () => {
    const history = new SimulatedHistory(true);
    await history.run(RELEASE);
    await history.run(['roll', '--nodes', 'c1,c2,c3,w1,w2,w4']);
    history.spoilNextMachine();
    assert.equal((await history.run(['roll'])).exitCode, 3);
    assert.match((await history.run(['roll'])).output, /holds w3 on an older release/);
    assert.equal(outcomeOf(history.site), 'incomplete');
    assert.doesNotMatch((await history.status()).printed ?? '', /up to date/);

    await history.run(RELEASE);
    assert.equal((await history.run(['roll'])).exitCode, 0);
    assert.equal((await history.nodes())['w3']?.talos, 'v1.13.0');
    assert.match((await history.status()).printed ?? '', /All nodes are up to date/);
  });

  it('fails a roll if a rollback has left it there, but not if its owner has', async () => {
    const { site, failed } = await withHeldNode();
    await site.expect(0, site.roll());
    assert.equal(outcomeOf(site), 'incomplete');
    await site.expect(2, site.roll('laptop', { failedReleases: [failed] }));
    assert.match(site.message, /^w1 was rolled back from .*\n.*rollback w1 --clear$/);
  });

  it('does not fail a roll of other nodes', async () => {
    const { site, failed } = await withHeldNode();
    await site.expect(0, site.roll('laptop', { nodes: ['w2'], failedReleases: [failed] }));
    assert.equal(outcomeOf(site), 'done');
  });

  it('is not given a release from which it was rolled back twice', async () => {
    const { site, failed } = await withHeldNode();
    site.clearRollbacks();
    await site.expect(2, site.roll('laptop', { failedReleases: [{ ...failed, isRepeated: true }] }));
    assert.match(site.message, /failed twice.*rollback w1 --clear/);
    assert.deepEqual(site.phasesOf('w1'), []);
    await site.expect(0, site.roll('laptop', { failedReleases: [failed] }));
  });
});
