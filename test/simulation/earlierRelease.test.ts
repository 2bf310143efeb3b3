import assert from 'node:assert/strict';
import type { Deployment } from '@pulumi/pulumi/automation';
import { VM_TYPE } from './engine/program';
import type { Event } from './faults';
import { Scenario } from './scenario';

const NODES = ['w1', 'w2'];
const KILL = { kind: 'kill', who: 'both' } as const;

describe('a cluster that 0.8 has adopted', () => {
  const ADOPTED = '  prox-ops:adopted: { nodes: { w1: { image: x, keepConfiguration: true } } }\n';
  const REQUEST = /has adopted w1\. To finish the adoption, which restarts nothing: npx prox-ops adopt/;
  const addEntries = (site: Scenario) => site.file.edit('config:\n', `$&${ADOPTED}`);

  it('gets no rollout until its adoption is finished', async () => {
    const site = await Scenario.start({ nodes: NODES, keepsDisks: true });
    addEntries(site);
    await site.expect(REQUEST, site.roll());
    assert.deepEqual(NODES.map((name) => site.phasesOf(name)).flat(), []);
    site.file.edit(ADOPTED, '');
    await site.assertRecovers();
  });

  for (const step of ['deleting w1-evacuation', 'deleting w1-vm', 'creating w1-vm', 'creating w1-gate'])
    it(`first finishes the node of a run that was killed while ${step}, and no other`, async () => {
      const kill: Event = { step, request: 1, fault: KILL };
      const site = await Scenario.start({ nodes: NODES, keepsDisks: true }, kill);
      await site.expect('killed', site.roll());
      addEntries(site);
      await site.expect(2, site.roll());
      assert.match(site.message, REQUEST);
      assert.ok(['replaced', 'finished'].includes(site.outcomeOf('w1') ?? ''), site.story);
      assert.deepEqual(site.phasesOf('w2'), []);
      site.assertHealthy();
    });
});

describe('a state with the delete options of 0.1.0', () => {
  const flags = ({ backend }: Scenario) =>
    backend.entries.flatMap(({ type, urn, outputs }) =>
      type === VM_TYPE && /::w\d-vm$/.test(urn) ? outputs['deleteUnreferencedDisksOnDestroy'] : [],
    );

  it('is whole after a killed write, and is migrated once by the next run', async () => {
    const site = await Scenario.start({ nodes: NODES, keepsDisks: true });
    const { backend, world } = site;
    backend.entries = backend.entries.map((entry) =>
      entry.type === VM_TYPE
        ? { ...entry, outputs: { ...entry.outputs, deleteUnreferencedDisksOnDestroy: true } }
        : entry,
    );
    const before = structuredClone(backend.entries);
    const write = backend.write.bind(backend);
    backend.write = () => {
      for (const process of world.processes.values()) process.kill();
    };
    await site.expect('killed', site.roll());
    assert.deepEqual(backend.entries, before);

    const written: unknown[][] = [];
    backend.write = (state: Deployment) => {
      write(state);
      written.push(flags(site));
    };
    const earlier = site.events.length;
    await site.expect(0, site.roll());
    assert.deepEqual(written[0], [false, false]);
    const reports = site.events
      .slice(earlier)
      .filter((event) => event.type === 'run.reconciled' && /keeps disks/.test(event.what));
    assert.equal(reports.length, 1);
    site.assertHealthy();
  });
});
