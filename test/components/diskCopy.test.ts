import assert from 'node:assert/strict';
import { withRunChoices } from '../../config/run/nodeChoices';
import { planCluster } from '../../config/plan';
import { configuration, Recording } from './support/recording';

describe('the components of a node', () => {
  it('create a VM that awaits a copied disk as a stopped linked clone, and never stop an existing one for that', async () => {
    const config = configuration();
    const marked = await Recording.of(
      config,
      withRunChoices(planCluster(config), {
        nodes: { 'k8s-work-1': { change: { action: 'replace', isRequested: false, systemDisk: 'copied' } } },
      }),
    );
    const facts = (name: string): unknown[] => {
      const { inputs, opts } = marked.get(name);
      const ignored = ['started', 'tags'].filter((path) => opts.ignoreChanges?.includes(path));
      return [inputs.clone.full, inputs.started, inputs.tags.includes('prox-ops-awaits-disk'), ignored];
    };
    assert.deepEqual(facts('k8s-work-1-vm'), [false, false, true, ['started', 'tags']]);
    assert.deepEqual(facts('k8s-work-2-vm'), [true, true, false, []]);
  });
});
