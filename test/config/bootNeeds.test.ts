import assert from 'node:assert/strict';
import { bootNeeds } from '../../config/machines/bootNeeds';
import type { StackConfig } from '../../config/schema';
import { production } from '../support/stack-files';

describe('what the machines of a stack file need to boot', () => {
  function needs(what: string, talos: Partial<StackConfig['talos']>, worker: object[] = []) {
    const base = production();
    const cluster = { ...base.cluster, nameservers: ['fd00:0:0::53'], timeServers: ['time.lan'] };
    const patches = { ...base.talos.patches, worker } as StackConfig['talos']['patches'];
    return bootNeeds({ ...base, cluster, talos: { ...base.talos, registryMirrors: {}, ...talos, patches } })
      .filter((need) => need.what === what)
      .map(({ servers, nodes, hasFallback }) => [
        servers.map(({ host, port }) => `${host} ${port}`).join(),
        nodes.length,
        hasFallback === true,
      ]);
  }

  it('has the name servers that a patch adds, for the nodes of that patch', () => {
    assert.deepEqual(needs('names', {}, [{ machine: { network: { nameservers: ['10.0.0.1'] } } }]), [
      ['fd00::53 53', 3, false],
      ['fd00::53 53,10.0.0.1 53', 12, false],
    ]);
  });

  it('has no time server for a node that does not set its clock', () => {
    assert.deepEqual(needs('time', {}, [{ machine: { time: { disabled: true } } }]), [['time.lan 123', 3, false]]);
  });

  it('has only mirrors with images of the system, and knows whether Talos falls back to the registry', () => {
    const registryMirrors = { 'ghcr.io': ['http://10.0.0.5:5000'], 'example.com': ['https://apps.lan'] };
    assert.deepEqual(needs('images', { registryMirrors }), [['10.0.0.5 5000', 15, true]]);
    const only = {
      kind: 'RegistryMirrorConfig',
      name: '*',
      endpoints: [{ url: 'https://all.lan' }],
      skipFallback: true,
    };
    assert.deepEqual(needs('images', {}, [only]), [['all.lan 443', 12, false]]);
  });
});
