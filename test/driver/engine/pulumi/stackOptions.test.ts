import assert from 'node:assert/strict';
import { foreignOptionsIn, refuseForeignOptions } from '../../../../driver/engine/pulumi/stackOptions';
import { DATA_DISK_TYPE, VM_TYPE } from '../../../../driver/engine/state/state';
import { entry, OURS, stepOf } from '../../../support/usersResources';

describe('a transform of the whole stack', () => {
  const found = (resource: typeof OURS.vm, options: object) =>
    foreignOptionsIn(stepOf('same', { ...resource, ...options }));

  it("is refused if it protects or retains a node's resource", () => {
    const options = new Set(found(OURS.vm, { protect: true, retainOnDelete: true }));
    assert.throws(() => refuseForeignOptions(options), /sets protect and retainOnDelete .* only to your own resources/);
  });

  it("is not blamed for the cluster's own options, or for those of the user's resources", () => {
    assert.deepEqual(found(OURS.secrets, { protect: true, retainOnDelete: true }), []);
    assert.deepEqual(found(entry(OURS.node, DATA_DISK_TYPE, 'w1-data'), { retainOnDelete: true }), []);
    assert.deepEqual(found(entry(OURS.node, VM_TYPE, 'nas-vm'), { protect: true }), []);
  });
});
