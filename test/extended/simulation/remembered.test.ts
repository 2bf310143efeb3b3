import assert from 'node:assert/strict';
import type { Event } from '../../simulation/faults';
import { Scenario } from '../../simulation/scenario';

const kill = (step: string, request = 1): Event => ({ step, request, fault: { kind: 'kill', who: 'both' } });

describe('an interrupted roll --replace', () => {
  async function interrupted(phase: string) {
    const site = await Scenario.start({ nodes: ['w1'], keepsDisks: true }, kill(`${phase} w1`));
    site.file.edit('active: b', 'active: a');
    await site.expect('killed', site.roll('laptop', { replace: ['w1'] }));
    return { site, newVms: () => site.story.match(/deletes VM \d+ \(w1\)/g)?.length ?? 0 };
  }

  for (const phase of ['evacuate', 'last check', 'delete VM', 'configure', 'restore', 'uncordon'])
    it(`gives the node exactly one new VM when a plain roll continues it after ${phase}`, async () => {
      const { site, newVms } = await interrupted(phase);
      await site.expect(0, site.roll());
      await site.expect(0, site.roll());
      assert.equal(newVms(), 1, site.story);
    });

  it('replaces a new VM that has not joined if the flag is given again', async () => {
    const { site, newVms } = await interrupted('configure');
    await site.expect(0, site.roll('laptop', { replace: ['w1'] }));
    assert.equal(newVms(), 2, site.story);
  });

  it('gets one warning from the run that continues it, which does not ask for an abort first', async () => {
    const { site } = await interrupted('evacuate');
    await site.expect(0, site.roll());
    const warnings = site.events.flatMap((event) => (event.type === 'preflight' ? event.warnings : []));
    const ofNode = warnings.filter(({ object }) => object.startsWith('node '));
    assert.deepEqual(
      ofNode.map(({ advice }) => advice),
      [
        'The next rollout first finishes it, or returns it to service. To only return it to service: npx prox-ops abort',
      ],
    );
  });

  it('is offered no abort once its VM may be deleted', async () => {
    const { site } = await interrupted('create VM');
    await site.expect(0, site.roll());
    const warnings = site.events.flatMap((event) => (event.type === 'preflight' ? event.warnings : []));
    assert.equal(
      warnings.find(({ code }) => code === 'node-unfinished')?.advice,
      'The next rollout first finishes it, or returns it to service.',
    );
  });

  it('still moves the only copy of a volume off a disk that goes with the VM', async () => {
    const site = await Scenario.start({ nodes: ['w1'] }, kill('evacuate w1'));
    const { linstor } = site.world;
    const { replicas, name } = linstor.model.cluster.definition('pvc-db')!;
    for (const [key, { node }] of replicas) if (node.name !== 'w1') replicas.delete(key);
    assert.deepEqual(linstor.lastCopiesOn('w1'), [name]);
    await site.expect('killed', site.roll('laptop', { replace: ['w1'] }));
    await site.expect(0, site.roll());
    assert.equal(site.outcomeOf('w1'), 'replaced');
    assert.ok([...replicas.values()].some(({ node }) => node.name !== 'w1'));
  });

  it('is forgotten after an abort', async () => {
    const { site, newVms } = await interrupted('evacuate');
    await site.expect(0, site.abort());
    await site.expect(0, site.roll());
    assert.equal(newVms(), 0, site.story);
  });
});

describe('an upgrade in place that is killed when its installer may have started', () => {
  it('gets the running release installed again by abort, so that no later boot changes it', async () => {
    for (let request = 1; request < 20; request++) {
      const site = await Scenario.start({ nodes: ['w1'], method: 'upgrade' }, kill('change w1', request));
      await site.expect('killed', site.change());
      await site.expect(0, site.abort());
      if (!site.story.includes('installing its own again')) continue;
      assert.match(site.story, /installing its own again[^]*installing \S+:v1\.12\.4/);
      return site.assertHealthy();
    }
    assert.fail('no abort has installed anything');
  });

  for (const command of ['roll', 'abort'] as const)
    it(`is taken back by ${command} if the machine has booted the release, which the stack file no longer has`, async () => {
      const site = await Scenario.start({ nodes: ['w1'], method: 'upgrade' }, kill('health w1'));
      await site.expect('killed', site.change());
      site.file.edit('active: b', 'active: a');
      site.world.truth.rollback = 'requested';
      await site.expect(0, site[command]());
      assert.match(site.story, /installing \S+:v1\.12\.5[^]*installing \S+:v1\.12\.4/);
      await site.expect(0, site.roll());
      assert.doesNotMatch(site.story, /by hand|changed manually/);
    });
});
