import assert from 'node:assert/strict';
import type { Event } from './faults';
import type { RollRequest } from './request';
import { Scenario } from './scenario';
import { addCloudController } from './world/cloudController';

const TAINT = { key: 'dedicated', value: 'home', effect: 'NoSchedule' };
const MANUAL = { label: 'true', annotation: 'in the attic', taint: TAINT };
const pathOf = (node: string) => `/api/v1/nodes/${node}`;

for (const hasCloudController of [false, true])
  describe(`manual labels, taints and annotations, ${hasCloudController ? 'with' : 'without'} a cloud controller`, () => {
    let site: Scenario;
    /** Nodes that could get pods while they lacked their taint. */
    let open: Set<string>;
    let deleted: Set<string>;

    async function start(request: RollRequest, ...events: Event[]): Promise<void> {
      site = await Scenario.start({ keepsDisks: true, ...request }, ...events);
      const { api } = site.world;
      [open, deleted] = [new Set(), new Set()];
      for (const node of request.nodes)
        api.change(pathOf(node), {
          metadata: { labels: { zigbee: MANUAL.label }, annotations: { note: MANUAL.annotation } },
          spec: { taints: [...(api.at(pathOf(node)).spec.taints ?? []), TAINT] },
        });
      api.follow('/api/v1/nodes', (_, { metadata: { name }, status }, isGone) => {
        if (isGone) deleted.add(name);
        else if (request.nodes.includes(name) && status.conditions[0].status === 'True' && !manualOf(name).taint)
          open.add(name);
      });
      if (hasCloudController) addCloudController(site.world);
    }

    function manualOf(node: string) {
      const { metadata, spec } = site.world.api.at(pathOf(node));
      const taint = spec.taints?.find(({ key }: typeof TAINT) => key === TAINT.key);
      return { label: metadata.labels?.zigbee, annotation: metadata.annotations?.note, taint };
    }

    function assertKept(...nodes: string[]): void {
      for (const node of nodes) assert.deepEqual(manualOf(node), MANUAL, site.story);
      assert.deepEqual([...deleted].sort(), hasCloudController ? nodes : []);
    }

    for (const request of [{ nodes: ['c2'] }, { nodes: ['w3'] }, { nodes: ['w3', 'w4'], parallel: 2 }])
      it(`are on ${request.nodes.join(' and ')} before the new machine can get pods`, async () => {
        await start(request);
        await site.expect(0, site.roll());
        assertKept(...request.nodes);
        assert.deepEqual([...open], []);
        site.assertHealthy();
      });

    for (const step of ['creating w3-vm', 'creating w3-gate', 'creating w3-drain'])
      it(`survive a run that is killed while ${step}`, async () => {
        await start({ nodes: ['w3'] }, { step, request: 1, fault: { kind: 'kill', who: 'both' } });
        await site.expect('killed', site.roll());
        await site.assertRecovers();
        assertKept('w3');
      });

    it('survive an abort after the new VM has registered without a run', async () => {
      await start({ nodes: ['w3'] }, { step: 'creating w3-gate', request: 1, fault: { kind: 'kill', who: 'both' } });
      await site.expect('killed', site.roll());
      await site.world.clock.run(site.world.clock.delay(600_000), 3_600_000);
      await site.expect(0, site.abort());
      assertKept('w3');
    });

    for (const how of ['kubelet', 'memory'] as const)
      it(`survive the rollback of a machine with a defect: ${how}`, async () => {
        await start({ nodes: ['w3'] }, { step: 'roll', request: 1, fault: { kind: 'bad machine', how } });
        await site.expect(3, site.roll());
        assertKept('w3');
        assert.deepEqual([...open], []);
      });

    it('survive the replacement of a dead node', async () => {
      await start({ nodes: ['w3'] });
      const { machines, clock } = site.world;
      machines.stop(machines.of('w3')!);
      await clock.run(clock.delay(600_000), 3_600_000);
      await site.expect(0, site.roll('laptop', { replace: ['w3'] }));
      assertKept('w3');
      assert.deepEqual([...open], []);
    });
  });
