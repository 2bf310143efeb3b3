import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import { methodOf } from '../../../config/planner/differences';
import { removedVolumes } from '../../../driver/plan/rules/removedVolumes';
import { riskyChanges } from '../../../operations/src/methods/settings/differences';

const volume = (name: string, kind = 'UserVolumeConfig') => stringify({ kind, name, mount: { secure: true } });
const differencesOf = (before: string, after: string) =>
  riskyChanges(before, after).map((one) => ({ kind: 'setting' as const, ...one }));

function blocked(before: string, after: string, path: string): unknown[] {
  const copies = (node: string) => (node === 'w1' ? [{ volume: 'photos', bytes: 0, place: { path } }] : []);
  const nodes = ['w1', 'w2'].map((name) => ({ name, differences: differencesOf(before, after) }));
  const found = removedVolumes(nodes, [{ name: 'any', copies, lastCopies: () => [] }]);
  return found.flatMap(({ severity, code, node }) => [severity, code, node]);
}

describe('a volume of Talos that the stack file removes', () => {
  it('is unmounted only after a drain', () => {
    assert.deepEqual(differencesOf(volume('data'), '').map(methodOf), ['drain']);
    assert.deepEqual(differencesOf('', volume('data')).map(methodOf), ['apply']);
  });

  it('blocks the nodes that have data in it, also if it is renamed or was not made by Talos', () => {
    for (const [before, after] of [
      [volume('data'), ''],
      [volume('data'), volume('store')],
      [volume('data', 'ExistingVolumeConfig'), ''],
    ] as const)
      assert.deepEqual(blocked(before, after, '/var/mnt/data/longhorn'), ['blocker', 'volume-in-use', 'w1']);
  });

  it('does not block for data in another one', () => {
    assert.deepEqual(blocked(volume('data'), '', '/var/mnt/data2/a'), []);
  });
});
