import assert from 'node:assert/strict';
import { Scenario } from './scenario';

describe('a patch with a gate of the kubelet that the next Kubernetes has removed', () => {
  it('stops the rollout before the first node', async () => {
    const site = await Scenario.start({ nodes: ['c1', 'c2', 'c3'] });
    const patch = '{ machine: { kubelet: { extraConfig: { featureGates: { PodIndexLabel: true } } } } }';
    site.file.edit('  prox-ops:talos:\n', `$&    patches: { cluster: [${patch}] }\n`);
    await site.expect(2, site.change());
    assert.match(site.story, /v1\.35 has removed the feature gate PodIndexLabel/);
    site.assertHealthy();
  });
});
