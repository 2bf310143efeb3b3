import assert from 'node:assert/strict';
import { parse } from 'yaml';
import { withKeptSettings } from '../../../../driver/features/adopt/write';
import { stackDocument } from '../../../../driver/features/adopt/stackDocument';

describe('an adoption that overwrites a stack file', () => {
  const nodes = { w1: { vmId: 111 }, w2: { vmId: 112 } };
  const adopted = stackDocument({ cluster: { name: 'home', cni: 'none' }, nodes });
  const own = {
    'prox-ops:cilium': { version: '1.20.1' },
    'prox-ops:rollout': { expendableVolumes: ['default/cache'] },
    'home:motto': 'first line\n\nlast line\n',
  };
  const secret = { 'prox-ops:gitopsKey': { secure: 'v1:AAAA' } };
  const earlier = (name: string) => ({
    config: {
      'prox-ops:cluster': { name, cni: 'cilium' },
      'prox-ops:nodes': { w1: { vmId: 111 } },
      'prox-ops:linstor': { pools: ['gone'] },
      ...own,
      ...secret,
    },
  });
  const fromCluster = { 'prox-ops:cluster': { name: 'home', cni: 'cilium' }, 'prox-ops:nodes': nodes };

  it('keeps the settings that no machine shows, and takes the others from the cluster', () => {
    const { text, keys } = withKeptSettings(adopted, earlier('home'), true);
    assert.deepEqual(parse(text), { config: { ...fromCluster, ...own, ...secret } });
    assert.deepEqual(keys, ['cilium', 'rollout', 'home:motto', 'gitopsKey']);
  });

  it('leaves out the secrets of a lost passphrase', () =>
    assert.deepEqual(parse(withKeptSettings(adopted, earlier('home'), false).text), {
      config: { ...fromCluster, ...own },
    }));

  it('keeps nothing of another cluster', () =>
    assert.deepEqual(withKeptSettings(adopted, earlier('office'), true), { text: adopted, keys: [] }));
});
