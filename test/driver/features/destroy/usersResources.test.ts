import assert from 'node:assert/strict';
import type { StateEntry } from '../../../../driver/engine/state/deployment';
import { VM_TYPE } from '../../../../driver/engine/state/state';
import { scopeOf } from '../../../../driver/features/destroy/tearDown';
import { destroyPlanText } from '../../../../driver/features/destroy/view';
import { entry, namesOf, OURS, using, withInputFrom } from '../../../support/usersResources';

const { cluster, proxmox, secrets, vm, kubernetes } = OURS;
const NODE = ['w1', 'w1-vm', 'home', 'home-bootstrap', 'home-applications'];

function deletedWith(...users: StateEntry[]): string[] {
  const { deleted, kept } = scopeOf([...Object.values(OURS), ...users], ({ urn, protect }) =>
    urn === secrets.urn || protect ? 'kept' : undefined,
  );
  assert.deepEqual(namesOf(kept), ['home-secrets']);
  return namesOf(deleted);
}

describe("a teardown of a stack with resources of the user's own program", () => {
  it('keeps those that do not need the cluster, and the provider that they use', () => {
    const bucket = entry(cluster, 'aws:s3/bucket:Bucket', 'photos', { protect: true });
    assert.deepEqual(deletedWith(bucket), ['proxmox', ...NODE]);
    assert.deepEqual(deletedWith(entry(undefined, 'proxmoxve:index/pool:Pool', 'pool', using(proxmox))), NODE);
  });

  it('keeps them when the Talos secrets are gone already', () => {
    const bucket = entry(undefined, 'aws:s3/bucket:Bucket', 'photos', { parent: OURS.stack.urn });
    const resources = [OURS.stack, cluster, bucket, entry(cluster, 'aws:s3/bucket:Bucket', 'films')];
    assert.deepEqual(
      scopeOf(resources, () => undefined),
      { deleted: [], kept: [] },
    );
  });

  it('deletes those that need it, also through others', () => {
    const record = entry(undefined, 'dns:index:Record', 'record', withInputFrom(vm));
    const others = [
      entry(record, 'dns:index:Alias', 'alias'),
      entry(undefined, 'kubernetes:core/v1:ConfigMap', 'map', using(kubernetes)),
    ];
    assert.deepEqual(deletedWith(record, ...others), ['proxmox', ...NODE, 'record', 'alias', 'map']);
  });

  it('keeps a VM and what that needs, even below a node', () => {
    const snippet = entry(undefined, 'proxmoxve:index/fileLegacy:FileLegacy', 'snippet', withInputFrom(vm));
    assert.deepEqual(
      deletedWith(snippet, entry(vm, VM_TYPE, 'nas', { ...using(proxmox), ...withInputFrom(snippet) })),
      NODE,
    );
  });

  it('lists both kinds, and gives the evidence once', () => {
    const machines = [101, 102].map((vmId) => ({
      ...{ urn: '', vmId, name: `w${vmId}`, host: 'thor', template: false, ownsDisks: false },
      ...{ found: 'ours' as const, evidence: 'it has the tag' },
    }));
    const ofUser = { deleted: [entry(vm, 'dns:index:Record', 'record')], kept: [entry(vm, VM_TYPE, 'nas')] };
    const text = destroyPlanText({
      cluster: 'home',
      machines,
      deleted: 1,
      sources: [],
      deletesSecrets: false,
      ofUser,
    });
    assert.match(text, /^ALSO DELETED: your own .*: record \(Record\)\.$/m);
    assert.match(text, /^Kept: your own resources: nas \(VM\)\.$/m);
    assert.equal(text.split('it has the tag').length, 2);
  });
});
