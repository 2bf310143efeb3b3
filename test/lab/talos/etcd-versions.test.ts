import assert from 'node:assert/strict';
import { EtcdCluster } from '../../../lab/talos/etcd/cluster';
import { EventLog } from '../../../lab/world/events';

describe('lab/talos: the cluster version of etcd', () => {
  it('rises when the last old member leaves, and then no old member starts', () => {
    const cluster = new EtcdCluster(new EventLog(() => 0), { now: () => 0, delay: () => Promise.resolve() });
    const old = { name: 'old', address: '10.0.0.1', version: '3.6' };
    const first = cluster.bootstrap(old);
    const { id } = cluster.join({ name: 'new', address: '10.0.0.2', version: '3.7' });
    cluster.start(id, 'new');
    cluster.promote(id);
    assert.equal(cluster.version, '3.6');
    cluster.remove(first.id);
    assert.equal(cluster.version, '3.7');
    assert.throws(() => cluster.start(cluster.join(old).id, 'old'), /incompatible/);
  });
});
