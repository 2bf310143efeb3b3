import assert from 'node:assert/strict';
import { stringify } from 'yaml';
import { settingsDigest } from '../../../lab/talos/configuration-changes.js';
import type { MachineConfiguration } from '../../../lab/talos/configuration.js';

function digestWith(cni?: object) {
  const text = stringify({ cluster: { network: { dnsDomain: 'cluster.local', cni } } });
  return settingsDigest({ text } as MachineConfiguration);
}

describe('talos: the settings that the monitor compares', () => {
  it('stay the same when the default CNI is written down', () => {
    assert.equal(digestWith({ name: 'flannel' }), digestWith());
  });

  it('change with another CNI, or with a setting of flannel', () => {
    const others = [{ name: 'none' }, { name: 'flannel', flannel: { extraArgs: ['--iface=eth1'] } }];
    for (const cni of others) {
      assert.notEqual(digestWith(cni), digestWith());
      assert.notEqual(digestWith(cni), digestWith({ name: 'flannel' }));
    }
  });
});
