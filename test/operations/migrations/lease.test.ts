import assert from 'node:assert/strict';
import { fromLease, toLease } from '../../../operations/src/lease/leaseRecord';

const leaseWith = (annotations: Record<string, string>) => ({
  metadata: {
    name: 'prox-ops',
    annotations: Object.fromEntries(Object.entries(annotations).map(([key, text]) => [`prox-ops.io/${key}`, text])),
  },
});

describe('the migration of the rollout lease', () => {
  const before = {
    'pods shop ReplicaSet/web-app-5d4f': 1,
    'pods shop ReplicaSet/web-app-77c9': 2,
    'longhorn shop/db': 1,
    'longhorn shop/db lacks 2': 1,
  };
  const stored = { node: 'w1', step: 'gate', before: JSON.stringify(before) };

  it("returns today's phase, and today's keys for the failures that were known before", () => {
    const [node] = fromLease(leaseWith(stored)).inProgress;
    assert.equal(node?.step, 'last check');
    assert.deepEqual(node.before, {
      ...before,
      'pods Deployment shop/web-app': 3,
      'pods Rollout shop/web-app': 3,
      'longhorn shop/db unknown': 1,
    });
  });

  it('is stored by the next write, and is not repeated', () => {
    const record = fromLease(leaseWith(stored));
    const written = toLease(record, 'kube-system');
    assert.equal(written.metadata.annotations?.['prox-ops.io/version'], '1');
    assert.deepEqual(fromLease(written), record);
    assert.deepEqual(fromLease(leaseWith({ ...stored, version: '1' })).inProgress[0]?.before, before);
  });

  it('refuses a newer version, also while the lease is free', () => {
    assert.throws(() => fromLease(leaseWith({ version: '2' })), /The rollout lease is from a newer release/);
  });
});
