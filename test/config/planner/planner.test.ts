import assert from 'node:assert/strict';
import type { PlannedNode } from '../../../driver/plan/rollPlan';
import { planChanges, type PlanOptions } from '../../../config/planner/planner';
import { BIOS, changesOf, differing as node, MEMORY } from '../../support/planner';
import { production } from '../../support/stack-files';
import { partOf } from '@prox-ops/operations/runtime/contract/nodeChange';

describe('how a node gets its release', () => {
  const config = production();

  function action(change: Partial<PlannedNode>, options: PlanOptions = {}): string | undefined {
    return changesOf([node(change)], config, options)[0]?.action;
  }

  it('installs a patch release in place, newer or older, and a minor release by a replacement', () => {
    assert.equal(action({}), 'upgrade');
    assert.equal(action({ from: 'v1.12.5', to: 'v1.12.4' }), 'upgrade');
    assert.equal(action({ to: 'v1.13.0' }), 'replace');
    assert.equal(action({ to: 'v1.11.9' }), 'replace');
    assert.equal(action({ to: 'v1.12.4', differences: [{ kind: 'schematic' }] }), 'replace');
  });

  it('replaces the node when a change needs a new VM', () => {
    assert.equal(action({ differences: [BIOS] }), 'replace');
  });

  it('replaces the node for a major release, and only when it is approved', () => {
    assert.throws(() => action({ to: 'v2.0.0' }), /w1 .* v1\.12\.4 to v2\.0\.0, .* --approve-major/);
    assert.equal(action({ to: 'v2.0.0' }, { approveMajor: true }), 'replace');
  });

  describe('when a new VM would be worse', () => {
    const kubernetes = { from: 'v1.35.0', to: 'v1.36.1' };

    for (const [drawback, why] of [
      [{ wouldLose: ['scsi2', 'usb0'] }, /^in place, because a new VM would lose scsi2 and usb0$/],
      [{ hasKubeSpan: true }, /^in place, because a new VM may be cut off from KubeSpan/],
    ] as [PlannedNode['againstNewVm'], RegExp][]) {
      it(`keeps the VM for a minor release or other extensions, and says why: ${Object.keys(drawback)[0]}`, () => {
        const [change] = changesOf([node({ againstNewVm: drawback, to: 'v1.13.0' })], config, {});
        assert.equal(change?.action, 'upgrade');
        assert.match(change?.choice ?? '', why);
        assert.equal(
          action({ againstNewVm: drawback, to: 'v1.12.4', differences: [{ kind: 'schematic' }] }),
          'upgrade',
        );
        assert.equal(action({ againstNewVm: drawback, to: 'v1.12.4', kubernetes }), 'kubernetes');
      });

      it(`replaces it on request, and if nothing else can make the change: ${Object.keys(drawback)[0]}`, () => {
        assert.equal(action({ againstNewVm: drawback, to: 'v1.13.0' }, { strategy: 'replace' }), 'replace');
        assert.equal(action({ againstNewVm: drawback, to: 'v1.13.0', differences: [BIOS] }), 'replace');
        assert.equal(action({ againstNewVm: drawback, to: 'v2.0.0' }, { approveMajor: true }), 'replace');
      });
    }
  });

  it('can be set in the stack file and on the command line', () => {
    assert.equal(action({}, { strategy: 'replace' }), 'replace');
    assert.equal(action({ to: 'v1.13.0' }, { strategy: 'in-place' }), 'upgrade');
    const rollout = { ...config.rollout, strategy: 'replace' as const };
    assert.equal(changesOf([node()], { ...config, rollout }, {})[0]?.action, 'replace');
    assert.equal(changesOf([node()], { ...config, rollout }, { strategy: 'auto' })[0]?.action, 'upgrade');
  });

  describe('when only Kubernetes changes', () => {
    const kubernetes = { from: 'v1.35.0', to: 'v1.36.1' };
    const same = { from: 'v1.12.4', to: 'v1.12.4', kubernetes };
    const nodes = [
      node({ ...same, name: 'c1', role: 'controlplane' }),
      node({ ...same, name: 'c2', role: 'controlplane' }),
      node({ ...same }),
    ];
    const steps = (given: PlannedNode[], strategy: PlanOptions['strategy'] = 'in-place') =>
      changesOf(given, config, { strategy }).map((one) => [one.name, one.action, partOf(one)]);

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

    it('updates a kubelet in place only after the control planes that get a new VM', () => {
      const ahead = { ...nodes[0]!, differences: [{ kind: 'kubernetes' as const, from: 'v1.36.0', to: 'v1.36.1' }] };
      assert.deepEqual(steps([ahead, ...nodes.slice(1)], 'auto'), [
        ['c1', 'kubernetes', 'control plane'],
        ['c2', 'replace', undefined],
        ['c1', 'kubernetes', 'kubelet'],
        ['w1', 'replace', undefined],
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

    it('replaces the node if a patch release of Talos comes with it, or installs Talos first', () => {
      const both = node({ ...same, from: 'v1.13.0', to: 'v1.13.1' });
      assert.deepEqual(steps([both], 'auto'), [['w1', 'replace', undefined]]);
      assert.deepEqual(steps([both]), [
        ['w1', 'upgrade', undefined],
        ['w1', 'kubernetes', 'kubelet'],
      ]);
    });

    it('refuses in place a Talos that does not support the running Kubernetes, and names the release in between', () => {
      const both = node({ to: 'v1.13.0', kubernetes: { from: 'v1.30.0', to: 'v1.31.0' } });
      assert.throws(() => steps([both]), /Roll out Kubernetes first.* release v1\.12\.4 --kubernetes v1\.31\.0$/);
    });

    it('leaves another Talos together with an older Kubernetes to the preflight, unless that would let the node pass', () => {
      const both = node({ kubernetes: { from: 'v1.35.0', to: 'v1.34.1' } });
      const actions = (options: PlanOptions) =>
        changesOf([both], config, { strategy: 'in-place', ...options }).map(({ action }) => action);
      assert.deepEqual(actions({}), ['upgrade', 'kubernetes']);
      assert.throws(() => actions({ unfinished: ['w1'] }), /cannot keep its VM.*: Kubernetes v1\.35\.0 -> v1\.34\.1/);
    });
  });

  describe('when settings change', () => {
    const differences = [MEMORY];
    const same = { to: 'v1.12.4' };
    const steps = (given: PlannedNode[], options: PlanOptions = {}) =>
      changesOf(given, config, options).map((one) => [one.name, one.action, partOf(one)].join(' ').trim());

    it('takes the method of the settings, and a worker before a control plane', () => {
      const nodes = [node({ ...same, differences, name: 'c1', role: 'controlplane' }), node({ ...same, differences })];
      assert.deepEqual(steps(nodes), ['w1 restart', 'c1 restart']);
      assert.deepEqual(steps(nodes, { strategy: 'replace' }), ['c1 replace', 'w1 replace']);
    });

    it('gives a node its settings, then a patch release of Talos, then one of Kubernetes', () => {
      const all = { differences, kubernetes: { from: 'v1.35.0', to: 'v1.35.1' } };
      assert.deepEqual(steps([node({ ...all, name: 'c1', role: 'controlplane' }), node(all)]), [
        ...['w1 restart', 'c1 restart', 'c1 upgrade', 'w1 upgrade'],
        ...['c1 kubernetes control plane', 'c1 kubernetes kubelet', 'w1 kubernetes kubelet'],
      ]);
    });

    it('gives the settings to the new VM of a node that is replaced anyway', () => {
      assert.deepEqual(steps([node({ differences, to: 'v1.13.0' })]), ['w1 replace']);
    });
  });

  describe('when a setting needs a new disk', () => {
    const differences = [{ kind: 'setting', name: 'VolumeConfig STATE', effect: 'new disk', because: 'why' } as const];

    it('replaces the node, and blocks every run if it has no VM', () => {
      assert.equal(action({ differences }), 'replace');
      const { nodes, refused } = planChanges([node({ differences, metal: true })], config, { nodes: ['w1', 'w2'] });
      assert.deepEqual([nodes, refused.map(({ object }) => object)], [[], ['VolumeConfig STATE']]);
    });
  });

  it('chooses nodes by name, role and number', () => {
    const pending = [node({ name: 'c1', role: 'controlplane' }), node(), node({ name: 'w2' })];
    const names = (options: PlanOptions) => changesOf(pending, config, options).map(({ name }) => name);
    assert.deepEqual([names({ nodes: ['w2'] }), names({ role: 'worker', maxNodes: 1 })], [['w2'], ['w1']]);
  });

  describe('the only control plane', () => {
    const nodes = { c1: config.nodes['k8s-ctrl-1']! };
    const kubernetes = { from: 'v1.35.0', to: 'v1.36.1' };
    const actionOf = (change: Partial<PlannedNode>, options: PlanOptions = {}) =>
      changesOf([node({ name: 'c1', role: 'controlplane', ...change })], { ...config, nodes }, options)[0]?.action;

    it('keeps its VM for a minor release of Talos, another schematic or another Kubernetes', () => {
      assert.equal(actionOf({ to: 'v1.13.0' }), 'upgrade');
      assert.equal(actionOf({ to: 'v1.12.4', differences: [{ kind: 'schematic' }] }), 'upgrade');
      assert.equal(actionOf({ to: 'v1.12.4', kubernetes }), 'kubernetes');
      assert.equal(actionOf({ to: 'v1.13.0', kubernetes }), 'upgrade');
    });

    it('is replaced if another change needs it, or on request', () => {
      assert.equal(actionOf({ differences: [BIOS] }), 'replace');
      assert.equal(actionOf({ to: 'v1.13.0' }, { strategy: 'replace' }), 'replace');
    });
  });

  it('names every node that cannot be upgraded in place, with the reason and the next command', () => {
    const nodes = [node({ differences: [BIOS] }), node({ name: 'w2' }), node({ name: 'w3', to: 'v2.0.0' })];
    assert.throws(
      () => changesOf(nodes, config, { strategy: 'in-place', approveMajor: true }),
      /^Error: w1 cannot keep its VM for this change: bios changed\. .* --strategy replace --nodes w1\nw3 cannot get a new major release in place/,
    );
  });

  it('does not apply to nodes that are added, removed or finished', () => {
    for (const kept of ['add', 'remove', 'finish'] as const)
      assert.equal(action({ action: kept, from: undefined }, { strategy: 'in-place' }), kept);
  });
});
