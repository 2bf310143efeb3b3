import assert from 'node:assert/strict';
import { drawbacksIn } from '../../../config/machines/drawbacks';
import type { StackConfig } from '../../../config/schema';
import { kubeSpanFindings } from '../../../driver/plan/rules/kubeSpan';
import { BIOS, differing } from '../../support/planner';
import { production } from '../../support/stack-files';

describe('a node whose new VM would be worse', () => {
  const config = production();
  const [name] = Object.keys(config.nodes) as [string];
  const withPatches = (...cluster: object[]): StackConfig =>
    ({ ...config, talos: { ...config.talos, patches: { ...config.talos.patches, cluster } } }) as StackConfig;
  const older = (enabled: boolean) => ({ machine: { network: { kubespan: { enabled } } } });

  const kubeSpanNodes = (edited: StackConfig) => {
    const drawbacksOf = drawbacksIn(edited);
    return Object.keys(edited.nodes).filter((node) => drawbacksOf(node).hasKubeSpan);
  };

  it('would lose what the stack file lists as unmanaged, unless that is accepted or its VM no longer has it', () => {
    const nodes = { ...config.nodes, [name]: { ...config.nodes[name]!, unmanaged: ['scsi2', 'usb0'] } };
    const drawbacksOf = drawbacksIn({
      ...config,
      nodes,
      rollout: { ...config.rollout, acceptMissing: [`${name}:usb0`] },
    });
    assert.deepEqual([drawbacksOf(name), drawbacksOf(name, [])], [{ wouldLose: ['scsi2'] }, {}]);
  });

  it('is in KubeSpan by either form of the setting, unless a later patch turns it off', () => {
    const all = Object.keys(config.nodes).sort();
    assert.deepEqual(kubeSpanNodes(config), []);
    assert.deepEqual(kubeSpanNodes(withPatches(older(true))).sort(), all);
    const document = { apiVersion: 'v1alpha1', kind: 'KubeSpanConfig', enabled: true };
    assert.deepEqual(kubeSpanNodes(withPatches(document)).sort(), all);
    assert.deepEqual(kubeSpanNodes(withPatches(older(true), older(false))), []);
  });

  const findings = (change: Parameters<typeof differing>[0]) =>
    kubeSpanFindings(config, [differing({ name, from: 'v1.12.4', to: 'v1.13.0', ...change })]);

  it('gets a way to keep its VM if only the strategy replaces it', () => {
    const found = findings({ againstNewVm: { hasKubeSpan: true, wouldLose: ['usb0'] } });
    const keep = ['prox-ops', 'roll', '--strategy', 'in-place', '--nodes', name];
    assert.deepEqual(
      found.map(({ code, next }) => [code, next?.command]),
      [['kubespan-stale-entry', keep]],
    );
  });

  it('is advised to wait for KubeSpan if it needs a new VM', () => {
    for (const differences of [[BIOS], [{ kind: 'requested' } as const]]) {
      const found = findings({ againstNewVm: { hasKubeSpan: true, wouldLose: ['usb0'] }, differences });
      assert.deepEqual(
        found.map(({ code, next }) => [code, next?.command]),
        [['kubespan-stale-entry', undefined]],
      );
      assert.match(found[0]?.next?.text ?? '', /rollout\.nodeReadyTimeout=2400/);
    }
  });
});
