import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { Stack } from '@pulumi/pulumi/automation';
import { UnattendedRun } from '../../../driver/features/automation/unattended';
import { pauseNote, watchPause } from '../../../driver/rollout/guards/pause';
import { RunLog } from '../../../driver/run/runLog';
import type { RunSession } from '../../../driver/run/session';
import type { Event } from '../../simulation/faults';
import { Scenario } from '../../simulation/scenario';
import { describeCluster, emptyProject } from '../features/backup/sample';
import { rollWith } from '../../simulation/flags';

describe('a pause', () => {
  const project = emptyProject();
  beforeEach(() => describeCluster(project));
  const pause = (at: string) => pauseNote(project).write({ pause: { by: 'ada', at, reason: 'holiday' } });
  const TEXT = 'ada paused rollouts on 2026-11-22 02:30 UTC (holiday). To end the pause: npx prox-ops pause --clear';

  it('binds an unattended run, and a run that a person had started before it', async () => {
    const before = await watchPause(project, false);
    assert.equal(await before(), undefined);
    await pause('2026-11-22T02:30:00.000Z');
    const [after, unattended] = [await watchPause(project, false), await watchPause(project, true)];
    assert.deepEqual([await before(), await after(), await unattended()], [TEXT, undefined, TEXT]);
    await pause('2026-11-22T02:30:01.000Z');
    assert.equal(await after(), TEXT);
    await pauseNote(project).write({});
    assert.equal(await unattended(), undefined);
  });

  it('lets an unattended run start only to finish the node of one that was killed', async () => {
    const open = () => Promise.resolve({ name: 'home', workspace: { workDir: project.directory } } as Stack);
    await pause('2026-11-22T02:30:00.000Z');
    const run = await UnattendedRun.read(project);
    assert.equal(await run.whyNotNow(open), `Nothing was changed, because ${TEXT}`);
    await run.begin({ runId: 'killed', log: new RunLog(project.directory, 'killed') } as RunSession);
    assert.equal(await (await UnattendedRun.read(project)).whyNotNow(open), undefined);
  });

  it('is not taken for absent by an unattended run that cannot read it', async () => {
    await pause('2026-11-22T02:30:00.000Z');
    const files = readdirSync(project.directory, { recursive: true, encoding: 'utf8' });
    const note = join(project.directory, files.find((file) => file.endsWith('/pause.json')) ?? assert.fail());
    rmSync(note);
    mkdirSync(note);
    await assert.rejects(UnattendedRun.read(project), /EISDIR/);
  });

  async function cluster(...events: Event[]) {
    const nodes = ['w1', 'w2', 'w3'];
    const site = await Scenario.start({ nodes, keepsDisks: true }, ...events);
    const changed = () => site.events.flatMap((event) => (event.type === 'node.started' ? event.node : []));
    const start = (isPaused: () => boolean) =>
      site['run']('laptop', 'roll', async (run) => {
        const whyPaused = () => Promise.resolve(isPaused() ? TEXT : undefined);
        return `exit code ${await rollWith(run, { nodes, unattended: true, whyPaused })}`;
      });
    return { site, changed, start };
  }

  it('ends a rollout after its current node, resumes Flux, and lets the next run continue', async () => {
    const { site, changed, start } = await cluster();
    await site.expect(
      0,
      start(() => changed().length > 0),
    );
    assert.deepEqual([changed(), site.outcomeOf('w1')], [['w1'], 'replaced']);
    assert.equal(site.message, `The run stopped before w2, because ${TEXT}`);
    assert.match(site.story, /resumed Kustomization/);
    site.assertHealthy();
    await site.expect(
      0,
      start(() => false),
    );
    assert.deepEqual(changed(), ['w1', 'w2', 'w3']);
  });

  it('leaves no node of a killed run out of service', async () => {
    const kill: Event = { step: 'create VM w1', request: 1, fault: { kind: 'kill', who: 'both' } };
    const { site, changed, start } = await cluster(kill);
    await site.expect(
      'killed',
      start(() => false),
    );
    await site.expect(
      0,
      start(() => true),
    );
    assert.deepEqual(new Set(changed()), new Set(['w1']));
    site.assertHealthy();
  });
});
