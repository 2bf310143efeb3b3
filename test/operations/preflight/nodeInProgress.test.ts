import assert from 'node:assert/strict';
import { toLease } from '../../../operations/src/lease/leaseRecord';
import { change, cluster, preflight } from '../support/preflight';
import { LEASE, type World } from '../support/world';

describe('preflight with a node in progress', () => {
  let world: World;
  const aboutPods = async () =>
    (await preflight(world, [change(world, 'w1')])).filter(({ topic }) => topic === 'pod').map(({ object }) => object);

  beforeEach(() => {
    world = cluster();
    const record = { holder: '', run: 'r7', renewedAt: 0, acquiredAt: 0, seconds: 30, transitions: 0 };
    const inProgress = [{ node: 'w1', vm: '', step: 'drain', evacuated: true, places: {} }];
    world.kubernetes.put(LEASE, toLease({ ...record, inProgress }, 'kube-system'));
    world.pod('bare', 'w1', { metadata: { ownerReferences: [] } });
  });

  it('warns about the drain while the node still runs', async () => {
    assert.deepEqual(await aboutPods(), ['pod default/bare']);
  });

  it('does not take its own evacuation for that of someone else', async () => {
    const flagged = async () =>
      (await preflight(world, [change(world, 'w1'), change(world, 'w2')]))
        .filter(({ code }) => code === 'linstor-satellite-flagged')
        .map(({ node }) => node);
    for (const node of ['w1', 'w2']) world.linstor.find(node).flags = ['EVACUATE'];
    assert.deepEqual(await flagged(), ['w2']);
  });

  it('says nothing about the drain of a node that is not Ready', async () => {
    world.ready('w1', false);
    assert.deepEqual(await aboutPods(), []);
  });

  it('says nothing about it once the VM is gone, although Kubernetes still shows the node as Ready', async () => {
    world.proxmox.vms.delete(change(world, 'w1').vmId);
    assert.deepEqual(await aboutPods(), []);
  });
});
