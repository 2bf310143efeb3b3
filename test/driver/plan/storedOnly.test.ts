import assert from 'node:assert/strict';
import { storedOnly } from '../../../driver/plan/rules/storedOnly';

const said = (role: 'controlplane' | 'worker', ...names: string[]) =>
  storedOnly([
    { role, differences: names.map((name) => ({ kind: 'setting', name, effect: 'at once', because: '' })) },
  ]).map(({ message, next }) => `${message} ${next?.text ?? 'nothing to do'}`);

describe('a setting that Talos stores, and does not bring to an existing object', () => {
  it('is named with what stays, and how to change that', () => {
    assert.match(said('controlplane', 'cluster.coreDNS.disabled').join(), /keeps running.*delete deployment coredns/);
    assert.match(said('controlplane', 'cluster.inlineManifests').join(), /stay as they are/);
  });

  it('is no image or flag, which a rollout applies, nor a setting of a worker', () => {
    assert.deepEqual(
      [
        said('controlplane', 'cluster.proxy.image', 'cluster.proxy.extraArgs'),
        said('worker', 'cluster.proxy.disabled'),
      ],
      [[], []],
    );
  });
});
