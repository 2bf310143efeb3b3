import assert from 'node:assert/strict';
import { missingOfSnapshot, endRestoredRollout } from '../../../operations/src/etcd/afterSnapshotRestore';
import { fromLease } from '../../../operations/src/lease/leaseRecord';
import type { Lease } from '../../../operations/src/clients/kubernetesObjects';
import { LEASE, World } from '../support/world';

const KUSTOMIZATION = '/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/flux-system/kustomizations/apps';
/** Would let a later drain remove the last copy of a volume. */
const DRAIN_POLICY = {
  system: 'Longhorn',
  object: 'longhorn-system/node-drain-policy',
  key: 'value',
  was: 'block-if-contains-last-replica',
  away: 'allow-if-replica-is-stopped',
};

describe('after an etcd snapshot was restored', () => {
  let world: World;

  beforeEach(() => void (world = new World()));

  const settle = () =>
    endRestoredRollout(world.kubernetes, {
      nodes: ['c1', 'c2', 'c3', 'w1', 'w2', 'w3'],
      leaseNamespace: 'kube-system',
    });

  function cordon(name: string, annotations: Record<string, string>): void {
    const path = `/api/v1/nodes/${name}`;
    const node = world.kubernetes.at(path) as { metadata: object; spec?: object };
    world.kubernetes.put(path, { ...node, metadata: { ...node.metadata, annotations }, spec: { unschedulable: true } });
  }

  it('changes nothing if there was no rollout', async () => {
    assert.deepEqual(await settle(), { cleaned: [], toDecide: [] });
    assert.deepEqual(world.kubernetes.writes, []);
  });

  it('cleans up an unfinished rollout: lease, cordon and suspended Kustomizations', async () => {
    world.kubernetes.put(LEASE, {
      metadata: {
        labels: { theirs: 'kept' },
        annotations: {
          'prox-ops.io/run': 'r1',
          'prox-ops.io/node': 'c2',
          'prox-ops.io/step': 'etcd',
          'prox-ops.io/evacuation': 'asked',
          'prox-ops.io/held': JSON.stringify([DRAIN_POLICY]),
        },
      },
      spec: { holderIdentity: 'a@b:1', leaseTransitions: 4 },
    });
    cordon('c2', { 'prox-ops.io/cordoned-by': 'r1' });
    const annotations = { 'prox-ops.io/suspended-by': 'r1' };
    world.kubernetes.put(KUSTOMIZATION, {
      metadata: { namespace: 'flux-system', annotations },
      spec: { suspend: true },
    });
    const { cleaned, toDecide } = await settle();
    assert.deepEqual(cleaned, [
      'the rollout lease for c2, held by a@b:1 (run r1): released; LINSTOR may still evacuate c2',
      'c2: uncordoned, a rollout had cordoned it',
      'Kustomization flux-system/apps: resumed, a rollout had suspended it',
    ]);
    assert.deepEqual(toDecide, [
      'a rollout in the snapshot had changed a setting of Longhorn. When Longhorn runs, ' +
        'set value of longhorn-system/node-drain-policy from allow-if-replica-is-stopped back to block-if-contains-last-replica',
    ]);
    const lease = world.kubernetes.at(LEASE) as Lease;
    const { holder, inProgress, transitions } = fromLease(lease);
    assert.deepEqual([holder, inProgress, transitions, lease.metadata.labels], ['', [], 4, { theirs: 'kept' }]);
    assert.equal(world.node('c2').spec?.unschedulable, undefined);
    assert.equal((world.kubernetes.at(KUSTOMIZATION) as { spec: { suspend?: boolean } }).spec.suspend, undefined);
    assert.deepEqual(await settle(), { cleaned: [], toDecide: [] });
  });

  it('reports unknown nodes and foreign cordons, but does not change them', async () => {
    cordon('w1', {});
    world.kubernetes.put('/api/v1/nodes/w9', {});
    const { cleaned, toDecide } = await settle();
    assert.deepEqual(cleaned, []);
    assert.match(toDecide.join('\n'), /w1 .*stays cordoned/);
    assert.match(toDecide.join('\n'), /kubectl delete node w9/);
    assert.deepEqual(world.kubernetes.writes, []);
  });

  it('detects if etcd does not have the content of the snapshot', async () => {
    const namespace = (name: string, uid: string) =>
      world.kubernetes.put(`/api/v1/namespaces/${name}`, { metadata: { uid } });
    namespace('kube-system', 'u1');
    namespace('apps', 'u2');
    const missing = (uid: string, ...namespaces: string[]) => missingOfSnapshot(world.kubernetes, { uid, namespaces });
    assert.deepEqual(await missing('u1', 'kube-system', 'apps'), []);
    assert.deepEqual(await missing('u0', 'kube-system', 'data'), [
      'kube-system with the UID u0 (found u1)',
      'namespace data',
    ]);
  });
});
