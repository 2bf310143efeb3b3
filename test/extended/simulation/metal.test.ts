import assert from 'node:assert/strict';
import { isDiskless, keyOf } from '../../../lab/linstor/model/state.js';
import type { Event } from '../../simulation/faults';
import { Scenario } from '../../simulation/scenario';

const ALL = ['c1', 'c2', 'c3', 'w1', 'w2', 'w3', 'w4'];

function releaseOf(site: Scenario, node: string): string {
  const { talos, kubernetes } = site.world.machines.of(node)?.release ?? {};
  return `${talos} ${kubernetes}`;
}

describe('nodes without a VM', () => {
  it('get a minor release of Talos and of Kubernetes in place, although the strategy is replace', async () => {
    const site = await Scenario.start({ nodes: ALL, metal: ALL });
    assert.doesNotMatch(site.file.text, /proxmox/);
    await site.expect(0, site.change());
    assert.deepEqual(new Set(ALL.map((node) => releaseOf(site, node))), new Set(['v1.13.0 v1.35.0']));
    assert.match(site.story, /installing factory.talos.dev\/metal-installer\//);
    assert.doesNotMatch(site.story, /nocloud|evacuated:/);
    site.assertHealthy();
  });

  it('keep their machine while the VMs next to them are replaced', async () => {
    const site = await Scenario.start({ nodes: ALL, metal: ['w2'] });
    const generations = (): unknown[] => ['w1', 'w2'].map((node) => site.world.machines.of(node)?.generation);
    const [vm, metal] = generations();
    await site.expect(0, site.change());
    assert.notEqual(generations()[0], vm);
    assert.equal(generations()[1], metal);
    assert.equal(releaseOf(site, 'w2'), 'v1.13.0 v1.35.0');
    site.assertHealthy();
  });

  it('get the previous Talos back if the new one is broken', async () => {
    const broken: Event = { step: 'roll', request: 1, fault: { kind: 'bad machine', how: 'kubelet' } };
    const site = await Scenario.start({ nodes: ['w1'], metal: ['w1'], method: 'upgrade' }, broken);
    await site.expect(3, site.change());
    assert.equal(releaseOf(site, 'w1'), 'v1.12.4 v1.34.1');
    site.assertHealthy();
  });

  it('are rolled back in place on request, and the state knows it', async () => {
    const site = await Scenario.start({ nodes: ['w1'], metal: ['w1'], method: 'upgrade' });
    await site.expect(0, site.change());
    await site.expect(0, site.rollback('w1'));
    assert.equal(releaseOf(site, 'w1'), 'v1.12.4 v1.34.1');
    assert.equal(site.file.read().config.nodes['w1']?.release, 'a');
    site.assertHealthy();
  });

  for (const step of ['drain w1', 'change w1', 'health w1'])
    it(`finish an upgrade that was killed in ${step}`, async () => {
      const kill: Event = { step, request: 2, fault: { kind: 'kill', who: 'both' } };
      const site = await Scenario.start({ nodes: ['w1'], metal: ['w1'], method: 'upgrade' }, kill);
      await site.expect('killed', site.change());
      await site.assertRecovers();
      assert.equal(releaseOf(site, 'w1'), 'v1.12.5 v1.34.1');
    });

  for (const method of ['reboot', 'apply', 'staged'] as const)
    it(`pass the guards of a change in place (${method})`, async () => {
      const site = await Scenario.start({ nodes: ['w1'], metal: ['w1'], method });
      await site.expect(0, site.change());
      assert.ok(['preflight', 'health'].every((phase) => site.phasesOf('w1').includes(phase)));
      assert.equal(site.phasesOf('w1').includes('drain'), method !== 'apply');
      site.assertHealthy();
    });

  it('are shut down through Talos, and must be switched on by hand', async () => {
    const site = await Scenario.start({ nodes: ['w1'], metal: ['w1'], method: 'shutdown' });
    await site.expect(0, site.shutdown());
    const machine = site.world.machines.of('w1');
    assert.equal(machine?.running, false);
    site.world.clock.after(60_000, () => site.world.machines.start(machine));
    await site.expect(0, site.start());
    assert.match(site.story, /switch it on now/);
    site.assertHealthy();
  });
});

describe('linstor.alwaysEvacuate', () => {
  it('moves the replicas off each node without a VM before its satellite stops', async () => {
    const nodes = ['w1', 'w2', 'w3'];
    const site = await Scenario.start({ nodes, metal: ALL, method: 'upgrade', alwaysEvacuate: true });
    const { linstor } = site.world;
    const replicasOn = (node: string): number =>
      [...linstor.model.cluster.definitions.values()]
        .flatMap(({ replicas }) => replicas.get(keyOf(node)) ?? [])
        .filter((replica) => !isDiskless(replica)).length;
    assert.ok(nodes.every((node) => replicasOn(node) > 0));
    const [stop, whenStopped] = [linstor.satelliteDown.bind(linstor), new Map<string, number>()];
    linstor.satelliteDown = (node) => {
      whenStopped.set(node, Math.max(whenStopped.get(node) ?? 0, replicasOn(node)));
      stop(node);
    };
    await site.expect(0, site.change());
    assert.deepEqual(Object.fromEntries(whenStopped), { w1: 0, w2: 0, w3: 0 });
    site.assertHealthy();
  });

  for (const method of [undefined, 'upgrade', 'reboot'] as const)
    for (const alwaysEvacuate of [true, false])
      it(`${alwaysEvacuate ? 'moves replicas off' : 'unset, leaves replicas on'} a kept disk (${method ?? 'replace'})`, async () => {
        const request = { nodes: ['w2'], keepsDisks: true, ...(method && { method }) } as const;
        const site = await Scenario.start({ ...request, nodes: ['w2'], ...(alwaysEvacuate && { alwaysEvacuate }) });
        await site.expect(0, site.change());
        assert.equal(site.story.includes('evacuated: no replica left in lvm-thick'), alwaysEvacuate, site.story);
        const planned = site.events.flatMap((event) => (event.type === 'preflight' ? event.replicas['w2']?.count : []));
        if (method !== 'reboot') assert.deepEqual(planned, [alwaysEvacuate ? 2 : 0]);
        site.assertHealthy();
      });
});
