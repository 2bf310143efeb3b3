import assert from 'node:assert/strict';
import { readPlaceCount } from '../../../../driver/features/adopt/liveLinstor';
import { readImage } from '../../../../driver/plan/machines/image';

describe('what adopt reads', () => {
  const group = (name: string, count: number) => ({ name, select_filter: { place_count: count } });
  const replica = (name: string, node: string, ...flags: string[]) => ({ name, node_name: node, flags });
  const linstor = (resources: ReturnType<typeof replica>[], ...groups: ReturnType<typeof group>[]) => ({
    resources: () => Promise.resolve(resources),
    groups: () => Promise.resolve([group('DfltRscGrp', 2), ...groups]),
  });

  it('counts the replicas that hold data', async () => {
    const resources = [replica('a', 'w1'), replica('b', 'w1'), replica('b', 'w2'), replica('b', 'w3', 'TIE_BREAKER')];
    assert.equal(await readPlaceCount(linstor(resources, group('sc', 3)), 3), 2);
  });

  it('takes the count of a storage class if there is no volume, but not that of the default group', async () => {
    assert.equal(await readPlaceCount(linstor([]), 3), 1);
    assert.equal(await readPlaceCount(linstor([], group('sc', 3)), 3), 3);
    assert.equal(await readPlaceCount(linstor([], group('sc', 3)), 2), 2);
  });

  it('knows an official extension whose author is a person, in an image without a schematic', async () => {
    const layers = ['spin', 'tailscale', 'mine'].map((name) => ({ metadata: { name, author: 'A contributor' } }));
    const specs = (_: string, kind: string) => Promise.resolve(kind === 'extensionstatuses' ? layers : []);
    const { extensions } = await readImage({ specs }, '192.0.2.1');
    assert.deepEqual(extensions, ['mine', 'siderolabs/spin', 'siderolabs/tailscale']);
  });
});
