import assert from 'node:assert/strict';
import { Scenario } from './scenario';

const FULL = 'no space left on device';

interface Outage {
  /** It begins with this phase of the replacement. */
  phase: string;
  /** The state cannot be read either, like a bucket without a connection. */
  blocksReads?: boolean;
}

/** Lets every write of the state fail. @returns a function that ends the outage. */
function breakState(site: Scenario, node: string, { phase, blocksReads = false }: Outage): () => void {
  const { backend } = site;
  let { entries } = backend;
  let isOver = false;
  const refuse = (): void => {
    if (!isOver && site.phasesOf(node).includes(phase)) throw new Error(FULL);
  };
  const [lock, exported] = [backend.lock.bind(backend), backend.exported.bind(backend)];
  Object.defineProperty(backend, 'entries', {
    get: () => entries,
    set: (next: typeof entries) => {
      refuse();
      entries = next;
    },
  });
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

function assertInService(site: Scenario, node: string): void {
  assert.ok(site.world.machines.serves(node), site.story);
  assert.ok(!site.world.api.at(`/api/v1/nodes/${node}`).spec.unschedulable, site.story);
}

describe('a replacement whose state cannot be written', () => {
  const outages: [node: string, Outage][] = [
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
      const end = breakState(site, node, outage);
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

  it('drains the node again in the next roll, although the state has that step as done', async () => {
    const site = await Scenario.start({ nodes: ['w1'], keepsDisks: true });
    const vm = site.world.machines.of('w1');
    const end = breakState(site, 'w1', { phase: 'last check' });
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
