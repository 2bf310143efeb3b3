import assert from 'node:assert/strict';
import { change, cluster, preflight, type ChangeFields } from '../../../support/preflight';
import type { World } from '../../../support/world';

const NODE = '/api/v1/nodes/w1';

describe('the plan for a node with manual labels, taints and annotations', () => {
  let world: World;
  const node = () => world.kubernetes.at(NODE);
  const warnings = async (more: ChangeFields = {}) =>
    (await preflight(world, [change(world, 'w1', more)]))
      .filter(({ code }) => code?.startsWith('manual-'))
      .map(({ severity, code, message }) => `${severity} ${code}: ${message}`);

  beforeEach(() => {
    world = cluster();
    node().metadata.labels.zigbee = 'true';
    node().metadata.annotations = { inventory: 'x'.repeat(20_000) };
    node().spec.taints = [{ key: 'dedicated', effect: 'NoSchedule' }];
  });

  it('names no loss for a replacement, because the Node stays', async () => {
    assert.deepEqual(await warnings(), []);
  });

  it('names what a cloud controller puts at risk, but only if the VM is deleted', async () => {
    node().spec.providerID = 'proxmox://home/8011';
    const [large = '', late = '', ...others] = await warnings();
    assert.match(large, /^warning manual-metadata-lost: .* Then the annotation inventory would be lost/);
    assert.match(late, /^warning manual-taint-needs-run: .* interrupted .* dedicated:NoSchedule/);
    assert.deepEqual(others, []);
    assert.deepEqual(await warnings({ action: 'upgrade' }), []);
  });

  it('names the loss if the Node is gone already', async () => {
    world.kubernetes.remove(NODE);
    assert.match((await warnings({ action: 'finish', vm: { loss: 'gone' } })).join(), /no longer has its Node/);
    assert.deepEqual(await warnings({ action: 'add' }), []);
  });

  it('names what goes with a node that is removed', async () => {
    assert.deepEqual(await warnings({ action: 'remove' }), [
      'warning manual-metadata-lost: What was set manually on w1 is removed with it: the taint dedicated:NoSchedule, ' +
        'the label zigbee=true and the annotation inventory.',
    ]);
  });
});
