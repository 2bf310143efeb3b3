import assert from 'node:assert/strict';
import type { MeasuredReplacement } from '../../../../driver/plan/history';
import type { Event } from '../../../simulation/faults';
import type { RollRequest } from '../../../simulation/request';
import { Scenario } from '../../../simulation/scenario';
import { type RollCall, rollWith } from '../../../simulation/flags';

const MINUTE = 60_000;
const WORKERS = { nodes: ['w1', 'w2', 'w3'], keepsDisks: true } satisfies RollRequest;

/** A simulated cluster with a window on each Sunday at 02:00 UTC. It is Saturday noon. */
async function cluster(duration: string, request: RollRequest = WORKERS, ...events: Event[]) {
  const site = await Scenario.start(request, ...events);
  const { clock } = site.world;
  site.file.edit('strategy:', `windows: [{ cron: 0 2 * * SUN, duration: ${duration}, timeZone: UTC }], strategy:`);
  return {
    site,
    waitUntil: (time: string) => clock.run(clock.delay(Date.parse(`2026-11-${time}Z`) - clock.now()), Infinity),
    /** @param minutes that a worker took in an earlier run. */
    start: (options: RollCall, minutes?: number) => {
      const phases = { join: (minutes ?? 0) * MINUTE };
      const history: MeasuredReplacement[] = [{ run: 'earlier', role: 'worker', outcome: 'replaced', phases }];
      site.events.length = 0;
      return site['run']('laptop', 'roll', async (run) => {
        const { ports } = run.stack as unknown as { ports: object };
        if (minutes !== undefined) Object.assign(ports, { readHistory: () => Promise.resolve(history) });
        return `exit code ${await rollWith(run, { nodes: request.nodes, ...options })}`;
      });
    },
    changed: () => site.events.flatMap((event) => (event.type === 'node.started' ? event.node : [])),
    outcome: () => site.events.findLast((event) => event.type === 'run.finished')?.outcome,
  };
}

describe('a rollout with a deadline', () => {
  const unattended = { unattended: true };

  it('pauses between nodes when the window has no time left, and continues in the next one', async () => {
    const { site, waitUntil, start, changed, outcome } = await cluster('4h');
    await waitUntil('22T05:34:50');
    await site.expect(0, start(unattended, 20));
    assert.deepEqual([changed(), outcome()], [['w1'], 'paused']);
    assert.match(
      site.message,
      /^w2 needs about 25m00s, and the maintenance window ends in \w+\. That leaves w2 and w3 for later\. The rollout continues in the window of Sun 2026-11-29 02:00 to 06:00 \(UTC\)\.$/,
    );
    assert.match(site.story, /resumed Kustomization/);
    site.assertHealthy();

    await waitUntil('29T02:00:00');
    await site.expect(0, start(unattended, 20));
    assert.deepEqual([changed(), outcome()], [['w2', 'w3'], 'done']);
  });

  it('changes nothing outside a window, unless a person starts it', async () => {
    const { site, start, changed } = await cluster('4h');
    await site.expect(0, start(unattended));
    assert.match(site.message, /window of Sun 2026-11-22/);
    assert.doesNotMatch(site.story, /suspended Kustomization/);
    assert.deepEqual(changed(), []);
    await site.expect(0, start({}));
    assert.deepEqual(changed(), WORKERS.nodes);
  });

  it('finishes a node that takes longer than its window', async () => {
    const late: Event = { step: 'drain w1', request: 1, fault: { kind: 'late', seconds: 100 } };
    const { site, waitUntil, start, changed } = await cluster('5m', WORKERS, late);
    await waitUntil('22T02:03:30');
    await site.expect(0, start(unattended, 1));
    assert.deepEqual([changed(), site.outcomeOf('w1')], [['w1'], 'replaced']);
    assert.match(site.message, /window has ended\..* w2 and w3 /);
    site.assertHealthy();
  });

  for (const phase of ['drain', 'create VM', 'health'])
    it(`returns the node of a run that was killed in '${phase}' to service after the window, and starts no other`, async () => {
      const kill: Event = { step: `${phase} w1`, request: 1, fault: { kind: 'kill', who: 'both' } };
      const { site, waitUntil, start, changed, outcome } = await cluster('4h', WORKERS, kill);
      await waitUntil('22T02:00:00');
      await site.expect('killed', start(unattended));
      await waitUntil('22T07:00:00');
      await site.expect(0, start(unattended));
      assert.deepEqual([changed().filter((node) => node !== 'w1'), outcome()], [[], 'paused']);
      site.assertHealthy();
    });

  it('fails if no window is long enough for the next node', async () => {
    const { site, waitUntil, start, changed } = await cluster('20m');
    await waitUntil('22T02:00:00');
    await site.expect(2, start(unattended));
    assert.match(site.message, /^w1 .* 30m\d\ds \(never measured\), .*longest .* 20m00s/);
    assert.deepEqual(changed(), []);
  });

  it('waits for a longer window, if the stack file has one', async () => {
    const { site, waitUntil, start } = await cluster('20m');
    site.file.edit('windows: [', 'windows: [{ cron: 0 1 1 * *, duration: 3h, timeZone: UTC }, ');
    await waitUntil('22T02:00:00');
    await site.expect(0, start(unattended));
    assert.match(site.message, /window of Tue 2026-12-01 01:00 to 04:00/);
  });

  it('estimates from the first node of the run what was never measured', async () => {
    const { site, waitUntil, start, changed } = await cluster('31m');
    await waitUntil('22T02:00:00');
    await site.expect(0, start(unattended));
    assert.deepEqual(changed(), WORKERS.nodes);
  });

  it('keeps to a time limit, and fails if that is too short for any node', async () => {
    const { site, start, changed, outcome } = await cluster('4h');
    await site.expect(2, start({ timeLimit: 600 }, 20));
    // With a margin on 20 minutes, and on the watch of the first node.
    assert.match(site.message, /^w1 .* 25m06s, but --time-limit/);
    await site.expect(0, start({ timeLimit: 25 * 60 + 10 }, 20));
    assert.deepEqual([changed(), outcome()], [['w1'], 'paused']);
    assert.match(site.message, /timeout ends .* npx prox-ops roll$/);
    site.assertHealthy();
  });

  it('pauses between the parts of a Kubernetes update, and the next run finishes it', async () => {
    const request: RollRequest = { nodes: ['c1', 'c2', 'c3', 'w1'], method: 'kubernetes' };
    const { site, start, changed, outcome } = await cluster('4h', request);
    // The first node is assumed to need 10 minutes, and its watch.
    await site.expect(0, start({ timeLimit: 606 }));
    assert.deepEqual([changed(), outcome()], [['c1', 'c2', 'c3'], 'paused']);
    site.assertHealthy();
    await site.expect(0, start({}));
    assert.deepEqual([changed().slice(-4), outcome()], [request.nodes, 'done']);
  });

  it('makes a batch smaller if not all of its nodes fit', async () => {
    const { site, start, changed } = await cluster('4h', { nodes: ['w1', 'w4'], parallel: 2, keepsDisks: true });
    await site.expect(0, start({ parallel: 2, timeLimit: 25 * 60 + 10 }, 20));
    assert.deepEqual(changed(), ['w1']);
  });

  it('gives no node a release that was rolled back, unless a person starts it', async () => {
    const { site, waitUntil, start, changed } = await cluster('4h');
    const failed = { node: 'w1', talos: 'v1.13.0', kubernetes: 'v1.35.0', at: '2026-11-15T02:10:00Z', run: 'earlier' };
    site.file.write([[['nodes', 'w1', 'release'], 'a']]);
    await waitUntil('22T02:00:00');
    await site.expect(2, start({ ...unattended, failedReleases: [failed] }));
    assert.match(
      site.message,
      /^w1 was rolled back from Talos v1.13.0 .*\n.*again: npx prox-ops rollback w1 --clear\nNothing was changed\.$/,
    );
    assert.deepEqual(changed(), []);
    await site.expect(0, start({ ...unattended, nodes: ['w2'], failedReleases: [{ ...failed, talos: 'v1.12.9' }] }));
    // It changes w3, and then reports the node that the rollback holds.
    await site.expect(2, start({ failedReleases: [failed] }));
    assert.match(site.message, /holds w1 on an older release/);
    assert.deepEqual(changed(), ['w3']);
  });
});
