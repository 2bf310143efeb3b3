import assert from 'node:assert/strict';
import type { PlannedNode } from '../../../driver/plan/plan';
import { withStrategy, type StrategyOptions } from '../../../driver/rollout/strategy';
import { production } from '../../support/stack-files';

describe('how a node gets its release', () => {
  const config = production();

  function node(change: Partial<PlannedNode> = {}): PlannedNode {
    const common = { name: 'w1', role: 'worker', vmId: 8004, action: 'replace', known: true } as const;
    return { ...common, from: 'v1.12.4', to: 'v1.12.5', needsReplacement: [], why: [], urns: [], ...change };
  }

  function action(change: Partial<PlannedNode>, options: StrategyOptions = {}): string | undefined {
    return withStrategy([node(change)], config, options)[0]?.action;
  }

  it('installs a patch release in place, newer or older, and a minor release by a replacement', () => {
    assert.equal(action({}), 'upgrade');
    assert.equal(action({ from: 'v1.12.5', to: 'v1.12.4' }), 'upgrade');
    assert.equal(action({ to: 'v1.13.0' }), 'replace');
    assert.equal(action({ to: 'v1.12.4' }), 'replace');
  });

  it('replaces the node when a change needs a new VM', () => {
    assert.equal(action({ needsReplacement: ['bios changed'] }), 'replace');
  });

  it('replaces the node for a major release, and only when it is approved', () => {
    assert.throws(
      () => action({ to: 'v2.0.0' }),
      /w1 would go from Talos v1\.12\.4 to v2\.0\.0, a new major .* --approve-major/,
    );
    assert.equal(action({ to: 'v2.0.0' }, { approveMajor: true }), 'replace');
  });

  it('can be set in the stack file and on the command line', () => {
    assert.equal(action({}, { strategy: 'replace' }), 'replace');
    assert.equal(action({ to: 'v1.13.0' }, { strategy: 'in-place' }), 'upgrade');
    const rollout = { ...config.rollout, strategy: 'replace' as const };
    assert.equal(withStrategy([node()], { ...config, rollout }, {})[0]?.action, 'replace');
    assert.equal(withStrategy([node()], { ...config, rollout }, { strategy: 'auto' })[0]?.action, 'upgrade');
  });

  describe('when only Kubernetes changes', () => {
    const kubernetes = { from: 'v1.35.0', to: 'v1.36.1', alone: true };
    const same = { from: 'v1.12.4', to: 'v1.12.4', kubernetes, needsReplacement: ['Kubernetes v1.35.0 -> v1.36.1'] };
    const nodes = [
      node({ ...same, name: 'c1', role: 'controlplane' }),
      node({ ...same, name: 'c2', role: 'controlplane' }),
      node({ ...same }),
    ];
    const steps = (given: PlannedNode[], strategy: StrategyOptions['strategy'] = 'in-place') =>
      withStrategy(given, config, { strategy }).map(({ name, action, part }) => [name, action, part]);

    it('replaces nodes, or updates all API servers first, then the kubelets, control planes before workers', () => {
      assert.deepEqual(steps(nodes, 'auto'), [
        ['c1', 'replace', undefined],
        ['c2', 'replace', undefined],
        ['w1', 'replace', undefined],
      ]);
      assert.deepEqual(steps(nodes), [
        ['c1', 'kubernetes', 'control plane'],
        ['c2', 'kubernetes', 'control plane'],
        ['c1', 'kubernetes', 'kubelet'],
        ['c2', 'kubernetes', 'kubelet'],
        ['w1', 'kubernetes', 'kubelet'],
      ]);
    });

    it('always updates adopted machines in place, in the same order', () => {
      const adopted = nodes.map((one) => ({ ...one, action: 'kubernetes' as const }));
      for (const strategy of ['auto', 'replace', 'in-place'] as const)
        assert.deepEqual(
          steps(adopted, strategy).map(([name]) => name),
          ['c1', 'c2', 'c1', 'c2', 'w1'],
        );
    });

    it('refuses a machine that keeps its configuration, and an in-place change of Talos at the same time', () => {
      const entry = { image: 'x', keep: [], keepConfiguration: true };
      const adopted = { ...config.adopted, nodes: { w1: entry } };
      assert.throws(
        () => withStrategy([node({ ...same, action: 'kubernetes' })], { ...config, adopted }, {}),
        /w1 cannot get Kubernetes v1\.36\.1, .* a change of the machine configuration.* adopted\.nodes\.w1\.keepConfiguration/,
      );
      const both = node({ ...same, to: 'v1.12.5', kubernetes: { ...kubernetes, alone: false } });
      assert.throws(() => steps([both]), /cannot keep its VM for this change: Kubernetes v1\.35\.0 -> v1\.36\.1/);
    });
  });

  describe('when settings change', () => {
    const settings = { method: 'restart' as const, configuration: [], vm: ['memory'], grows: false, why: ['memory'] };
    const same = { to: 'v1.12.4', sameImage: true as const };
    const steps = (given: PlannedNode[], options: StrategyOptions = {}) =>
      withStrategy(given, config, options).map(({ name, action, part }) => [name, action, part].join(' ').trim());

    it('takes the method of the settings, and a worker before a control plane', () => {
      const nodes = [node({ ...same, settings, name: 'c1', role: 'controlplane' }), node({ ...same, settings })];
      assert.deepEqual(steps(nodes), ['w1 restart', 'c1 restart']);
      assert.deepEqual(steps(nodes, { strategy: 'replace' }), ['c1 replace', 'w1 replace']);
    });

    it('gives a node its settings, then a patch release of Talos, then one of Kubernetes', () => {
      const all = { settings, kubernetes: { from: 'v1.35.0', to: 'v1.35.1', alone: false } };
      assert.deepEqual(steps([node({ ...all, name: 'c1', role: 'controlplane' }), node(all)]), [
        ...['w1 restart', 'c1 restart', 'c1 upgrade', 'w1 upgrade'],
        ...['c1 kubernetes control plane', 'c1 kubernetes kubelet', 'w1 kubernetes kubelet'],
      ]);
    });

    it('gives the settings to the new VM of a node that is replaced anyway', () => {
      assert.deepEqual(steps([node({ settings, to: 'v1.13.0' })]), ['w1 replace']);
    });
  });

  describe('the only control plane', () => {
    const nodes = { c1: config.nodes['k8s-ctrl-1']! };
    const kubernetes = { from: 'v1.35.0', to: 'v1.36.1', alone: true };
    const actionOf = (change: Partial<PlannedNode>, options: StrategyOptions = {}) =>
      withStrategy([node({ name: 'c1', role: 'controlplane', ...change })], { ...config, nodes }, options)[0]?.action;

    it('keeps its VM for a minor release of Talos, another schematic or another Kubernetes', () => {
      assert.equal(actionOf({ to: 'v1.13.0' }), 'upgrade');
      assert.equal(actionOf({ to: 'v1.12.4' }), 'upgrade');
      assert.equal(actionOf({ to: 'v1.12.4', kubernetes, needsReplacement: ['Kubernetes'] }), 'kubernetes');
    });

    it('is replaced if another change needs it, or on request', () => {
      assert.equal(actionOf({ needsReplacement: ['bios changed'] }), 'replace');
      assert.equal(actionOf({ to: 'v1.13.0' }, { strategy: 'replace' }), 'replace');
    });
  });

  it('names every node that cannot be upgraded in place, with the reason and the next command', () => {
    const nodes = [
      node({ needsReplacement: ['bios changed'] }),
      node({ name: 'w2' }),
      node({ name: 'w3', to: 'v2.0.0' }),
    ];
    assert.throws(
      () => withStrategy(nodes, config, { strategy: 'in-place', approveMajor: true }),
      /^CommandError: w1 cannot keep its VM for this change: bios changed\. .* --strategy replace --nodes w1\nw3 cannot get a new major release in place/,
    );
  });

  it('does not apply to nodes that are added, removed or finished', () => {
    for (const kept of ['add', 'remove', 'finish'] as const)
      assert.equal(action({ action: kept, from: undefined }, { strategy: 'in-place' }), kept);
  });
});
