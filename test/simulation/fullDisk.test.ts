import assert from 'node:assert/strict';
import { Scenario } from './scenario';

const FULL = 'no space left on device';

interface Outage {
  hasBegun: () => boolean;
  /** The state cannot be read either, like a bucket without a connection. */
  blocksReads?: boolean;
}

/**
 * Lets every write of the state fail, also the one by which the engine notes that it begins a step. The real engine cuts the
 * state short then, and the driver restores the last whole one: test/extended/engine/fullDisk.test.ts shows both. So the state
 * stays as the last write has left it, and lacks what the step in progress has done. @returns a function that ends the outage.
 */
function breakState({ backend }: Scenario, { hasBegun, blocksReads = false }: Outage): () => void {
  let isOver = false;
  const refuse = (): void => {
    if (!isOver && hasBegun()) throw new Error(FULL);
  };
  const [lock, exported] = [backend.lock.bind(backend), backend.exported.bind(backend)];
  for (const part of ['entries', 'pending'] as const) {
    let saved: unknown = backend[part];
    Object.defineProperty(backend, part, {
      get: () => saved,
      set: (next: unknown) => {
        if (next !== saved) refuse();
        saved = next;
      },
    });
  }
  backend.lock = (...args) => {
    refuse();
    return lock(...args);
  };
  backend.exported = (...args) => {
    if (blocksReads) refuse();
    return exported(...args);
  };
  return () => void (isOver = true);
}

function fromPhase(site: Scenario, node: string, phase: string): Outage {
  return { hasBegun: () => site.phasesOf(node).includes(phase) };
}

function assertInService(site: Scenario, node: string): void {
  assert.ok(site.world.machines.serves(node), site.story);
  assert.ok(!site.world.api.at(`/api/v1/nodes/${node}`).spec.unschedulable, site.story);
}

describe('a replacement whose state cannot be written', () => {
  const outages: [node: string, { phase: string; blocksReads?: boolean }][] = [
    ['w1', { phase: 'drain' }],
    ['w1', { phase: 'last check' }],
    ['c2', { phase: 'etcd leave' }],
    ['c2', { phase: 'last check' }],
    ['w1', { phase: 'last check', blocksReads: true }],
  ];
  for (const [node, outage] of outages) {
    const how = outage.blocksReads ? 'is out of reach' : 'is on a full disk';
    it(`returns ${node} to service on its old VM, if the state ${how} from '${outage.phase}' on`, async () => {
      const site = await Scenario.start({ nodes: [node], keepsDisks: true });
      const vm = site.world.machines.of(node);
      const end = breakState(site, { ...outage, ...fromPhase(site, node, outage.phase) });
      await site.expect(3, site.change());
      assertInService(site, node);
      assert.match(site.story, /is in service again on its old VM\. .* run .*abort/);

      end();
      await site.expect(0, site.abort());
      site.assertHealthy();
      assert.equal(site.world.machines.of(node), vm);
      await site.assertRecovers();
    });
  }

  for (const node of ['w1', 'c2'])
    for (const step of ['deleting', 'creating'])
      it(`finishes ${node} in the next run, if the state has only that ${step} its VM has begun`, async () => {
        const site = await Scenario.start({ nodes: [node], keepsDisks: true });
        const vm = site.world.machines.of(node);
        const hasBegun = (): boolean =>
          site.backend.pending.some(({ type, resource }) => type === step && resource.urn.endsWith(`::${node}-vm`));
        const end = breakState(site, { hasBegun });
        await site.expect(4, site.change());
        assert.ok(hasBegun(), site.story);
        assert.notEqual(site.world.machines.of(node), vm);
        end();
        await site.assertRecovers();
      });

  it('drains the node again in the next roll, although the state has that step as done', async () => {
    const site = await Scenario.start({ nodes: ['w1'], keepsDisks: true });
    const vm = site.world.machines.of('w1');
    const end = breakState(site, fromPhase(site, 'w1', 'last check'));
    await site.expect(3, site.change());
    end();
    await site.assertRecovers();
    assert.notEqual(site.world.machines.of('w1'), vm);
  });
});

describe('abort of a replacement that has kept its VM', () => {
  it('starts no engine, and leaves a state in which all steps are due again', async () => {
    const kill = { step: 'deleting w1-gate', request: 1, fault: { kind: 'kill', who: 'both' } } as const;
    const site = await Scenario.start({ nodes: ['w1'] }, kill);
    await site.expect('killed', site.change());
    const lock = site.backend.lock.bind(site.backend);
    site.backend.lock = (process, now) => {
      assert.equal(process, process.driver);
      return lock(process, now);
    };
    await site.expect(0, site.abort());
    site.assertHealthy();
  });
});
