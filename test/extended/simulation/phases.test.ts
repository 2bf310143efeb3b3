import assert from 'node:assert/strict';
import type { Fault } from '../../simulation/faults';
import type { RollRequest } from '../../simulation/request';
import { Scenario } from '../../simulation/scenario';

const EXIT_CODES = { configured: 0, refused: 2, restored: 3, unfinished: 4 };
type Outcomes = Record<string, keyof typeof EXIT_CODES>;

const DRAINS: Outcomes = { drain: 'restored', evacuate: 'restored' };
const NEW_VM: Outcomes = {
  'last check': 'restored',
  'delete VM': 'unfinished',
  'create VM': 'unfinished',
  configure: 'unfinished',
};
const RETURNS: Outcomes = { restore: 'unfinished', uncordon: 'unfinished', health: 'unfinished' };
const JOINS: Outcomes = { join: 'unfinished', 'etcd join': 'unfinished', ...RETURNS };
const WORKER_JOINS: Outcomes = { join: 'unfinished', ...RETURNS };
const takenBack = (joins: Outcomes): Outcomes =>
  Object.fromEntries(Object.keys(joins).map((phase) => [phase, 'restored']));

/** By method: all phases of its first node, and the outcome if a request fails in one. That is never the node's fault. */
const METHODS: Record<string, [RollRequest, Outcomes]> = {
  'a replacement': [
    { nodes: ['c2'] },
    { preflight: 'refused', ...DRAINS, 'etcd leave': 'restored', ...NEW_VM, ...JOINS },
  ],
  'a batch': [
    { nodes: ['w1', 'w4'], parallel: 2, keepsDisks: true },
    { preflight: 'refused', ...DRAINS, ...NEW_VM, join: 'unfinished', ...RETURNS },
  ],
  'an upgrade in place': [
    { nodes: ['c2'], method: 'upgrade' },
    { preflight: 'refused', pull: 'restored', ...DRAINS, 'etcd quorum': 'restored', change: 'restored', ...JOINS },
  ],
  'a reboot': [
    { nodes: ['w1'], method: 'reboot', keepsDisks: true },
    { preflight: 'refused', ...DRAINS, 'etcd quorum': 'restored', change: 'unfinished', ...WORKER_JOINS },
  ],
  'new settings': [
    { nodes: ['c2'], method: 'apply' },
    // Its first requests in the last phase are those of the checks, which are repeated.
    { preflight: 'refused', change: 'restored', configure: 'restored', health: 'configured' },
  ],
  'a patch that only new pods see': [
    { nodes: ['w1'], method: 'drain', keepsDisks: true },
    {
      preflight: 'refused',
      ...DRAINS,
      'etcd quorum': 'restored',
      change: 'restored',
      configure: 'restored',
      ...takenBack(WORKER_JOINS),
    },
  ],
  'a restart': [
    { nodes: ['w1'], method: 'restart', keepsDisks: true },
    { preflight: 'refused', ...DRAINS, 'etcd quorum': 'restored', change: 'restored', ...takenBack(WORKER_JOINS) },
  ],
  'a patch that needs a reboot': [
    { nodes: ['c2'], method: 'staged' },
    {
      preflight: 'refused',
      ...DRAINS,
      'etcd quorum': 'restored',
      change: 'restored',
      configure: 'restored',
      ...takenBack(JOINS),
    },
  ],
  'a Kubernetes update': [
    { nodes: ['w1'], method: 'kubernetes' },
    { preflight: 'refused', change: 'restored', join: 'unfinished', health: 'unfinished' },
  ],
};

for (const [title, [request, outcomes]] of Object.entries(METHODS))
  describe(`every phase of ${title}`, () => {
    const node = request.nodes[0]!;
    const phases = Object.keys(outcomes);
    const disturbed = (phase: string, fault: Fault): Promise<Scenario> =>
      Scenario.start(request, { step: `${phase} ${node}`, request: 1, fault });

    it('is listed in this test', async () => {
      const site = await Scenario.start(request);
      await site.expect(0, site.change());
      assert.deepEqual([...new Set(site.phasesOf(node))], phases);
      assert.equal(
        site.events.some(({ type }) => type === 'batch.started'),
        request.parallel !== undefined,
      );
    });

    for (const [phase, outcome] of Object.entries(outcomes))
      it(`ends as ${outcome} after a failure in ${phase}, and can be run again`, async () => {
        // Before the provider sends a configuration, a hook asks for the machine's UUID until it gets an answer.
        const byProvider = phase === (request.method === 'kubernetes' ? 'change' : !request.method && 'configure');
        const site = await disturbed(phase, { kind: byProvider ? 'refused write' : 'refused request' });
        await site.expect(EXIT_CODES[outcome], site.change());
        // The provider configures the nodes of a batch at the same time, so the first write may be that of another one.
        const [, refused = node] = (byProvider && /refused write.* apply-config (\w+)$/m.exec(site.story)) || [];
        assert.equal(site.outcomeOf(refused), outcome, site.story);
        if (outcome !== 'unfinished') site.assertHealthy();
        await site.assertRecovers();
      });

    it('leaves the node in service after Ctrl-C: restored before its machine is changed, else finished', async () => {
      const change = phases.findIndex((phase) => phase === 'delete VM' || phase === 'change');
      for (const [index, phase] of phases.entries()) {
        const site = await disturbed(phase, { kind: 'Ctrl-C' });
        await site.expect(index < change ? 130 : 0, site.change());
        site.assertHealthy();
      }
    });

    it('is resumed after a kill', async () => {
      for (const phase of phases) {
        const site = await disturbed(phase, { kind: 'kill', who: 'both' });
        await site.expect('killed', site.change());
        await site.assertRecovers();
      }
    });

    it('can be aborted after a kill, until the machine is changed', async () => {
      for (const phase of phases.filter((one) => outcomes[one] === 'restored')) {
        const site = await disturbed(phase, { kind: 'kill', who: 'both' });
        await site.expect('killed', site.change());
        await site.expect(0, site.abort());
        site.assertHealthy();
      }
    });
  });

describe('a laptop that sleeps right before it reboots a node', () => {
  it('does not reboot it after a colleague has restored it', async () => {
    const site = await Scenario.start(
      { nodes: ['w1'], method: 'reboot' },
      { step: 'change w1', request: 1, fault: { kind: 'sleep', seconds: 2400 } },
    );
    const bootId = site.world.machines.of('w1')?.bootId;
    site.world.clock.after(1_200_000, () => site.colleague('abort'));
    await site.expect(4, site.change());
    assert.equal(site.world.machines.of('w1')?.bootId, bootId);
    site.assertHealthy();
  });
});

describe('a batch of workers with data disks', () => {
  it('moves no replica', async () => {
    const site = await Scenario.start(METHODS['a batch']![0]);
    await site.expect(0, site.change());
    assert.match(site.story, /replaced at the same time[^]*its replicas stay on its data disk/);
    assert.doesNotMatch(site.story, /evacuated:/);
  });

  /** The nodes that are cordoned at each eviction. */
  function cordonedAtEvictions({ world: { api, workloads } }: Scenario): string[] {
    const seen: string[] = [];
    const evict = workloads.evict.bind(workloads);
    workloads.evict = (path, uid) => {
      const cordoned = api.all('/api/v1/nodes').filter(({ spec }) => spec?.unschedulable === true);
      seen.push(cordoned.map(({ metadata }) => metadata.name).join());
      evict(path, uid);
    };
    return seen;
  }

  it('lets no pod move from one of its nodes to the other', async () => {
    const site = await Scenario.start(METHODS['a batch']![0]);
    const seen = cordonedAtEvictions(site);
    await site.expect(0, site.change());
    assert.deepEqual([...new Set(seen)], ['w1,w4']);
  });

  it('evicts no pod if its second node is refused', async () => {
    const fault = { kind: 'refused request' } as const;
    const site = await Scenario.start(METHODS['a batch']![0], { step: 'preflight w4', request: 1, fault });
    const seen = cordonedAtEvictions(site);
    await site.expect(3, site.change());
    assert.deepEqual([site.outcomeOf('w1'), site.outcomeOf('w4'), seen], ['restored', 'refused', []]);
    site.assertHealthy();
  });

  for (const [phase, planned] of [
    ['drain', ['w4']],
    ['create VM', ['w1', 'w4']],
  ] as const)
    it(`has ${planned.join(' and ')} in a plan for w4 alone, after a kill in ${phase} of w1`, async () => {
      const fault = { kind: 'kill', who: 'both' } as const;
      const site = await Scenario.start(METHODS['a batch']![0], { step: `${phase} w1`, request: 1, fault });
      await site.expect('killed', site.change());
      await site.expect(0, site.roll('laptop', { nodes: ['w4'] }));
      const started = site.events.findLast((event) => event.type === 'run.started');
      assert.deepEqual(started?.nodes.map(({ name }) => name).sort(), planned, site.story);
      site.assertHealthy();
    });

  it('is not formed of a replica and its tie breaker', async () => {
    const site = await Scenario.start({ nodes: ['w1', 'w3'], parallel: 2, keepsDisks: true });
    await site.expect(0, site.change());
    assert.match(site.story, /replaced alone: not with w3: pvc-\w+ needs w\d or w\d for its quorum/);
  });
});
