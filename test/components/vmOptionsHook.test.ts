import assert from 'node:assert/strict';
import { configuration, Recording } from './support/recording';

describe('a node with vm.options', () => {
  it('gets them from a hook before its configuration, and its random device does not count as lost', async () => {
    const recording = await Recording.of(
      configuration((raw) => {
        const nodes = raw['nodes'] as Record<string, object>;
        nodes['k8s-work-1'] = { ...nodes['k8s-work-1'], vm: { options: { rng0: 'source=/dev/urandom' } } };
      }),
    );
    const hooks = recording.get('k8s-work-1-config').opts.hooks?.beforeCreate?.map(({ name }) => name);
    assert.deepEqual(hooks?.slice(0, 2), ['k8s-work-1-has-options', 'k8s-work-1-is-that-machine']);
    assert.ok(!('options' in recording.get('k8s-work-1-vm').inputs));
    assert.match(JSON.stringify(recording.get('k8s-work-1-identity').inputs['devices']), /"rng0"/);
  });
});
