import assert from 'node:assert/strict';
import { goneMachines, staleRecords } from '../../../../driver/features/orphans/dnsRecords';
import type { Leftover, LeftoverSurvey } from '../../../../driver/features/orphans/leftover';
import { stalePci } from '../../../../driver/features/orphans/pciMappings';
import { evidence, guest, OWN } from '../../../support/orphans';

const lines = ({ leftovers }: LeftoverSurvey) =>
  leftovers.map((one) => `${one.verdict} ${one.kind} ${one.name} (${one.where})`);

describe('leftovers that people have created', () => {
  it('include PCI mappings that are unused or broken, and devices without a mapping', async () => {
    const get = async <T>(path: string) =>
      ['planned', 'used', 'unused', 'broken'].map((id) => ({
        id,
        map: ['id=10de:2231,node=thor,path=0000:01:00.0'],
        checks:
          id === 'broken' && path.endsWith('check-node=thor') ? [{ severity: 'error', message: 'not found' }] : [],
      })) as T;
    const found = evidence({ machines: [guest(100, { pci: { hostpci0: 'used', hostpci1: 'missing' } })] });
    assert.deepEqual(lines(await stalePci({ get }, found, ['planned', 'broken'])), [
      'stale PCI mapping unused (thor)',
      'stale PCI mapping broken (thor)',
      'stale PCI device hostpci1 of 100 vm-100 (thor)',
    ]);
  });

  it('include DNS records of nodes that are gone, which no public server is asked for', async () => {
    const member = { name: 'w3', where: '10.0.0.3', verdict: 'orphan' } as Leftover;
    const gone = goneMachines([member], ['w1', 'w3'], evidence(), OWN);
    const object = {
      metadata: { namespace: 'web', name: 'nas' },
      spec: { endpoints: [{ dnsName: 'w3.example.net' }, { dnsName: 'w1.example.net' }] },
      endpoints: [{ addresses: ['10.0.0.3'] }],
    };
    const found = await staleRecords(gone, {
      kubernetes: async () => ({ list: async <T>() => [object as T] }),
      nameservers: ['192.0.2.53', '10.0.0.53'],
      query: async (_server, asked) => (asked === 'w3' ? ['10.0.0.3'] : []),
    });
    assert.deepEqual(lines(found), [
      'stale DNS record w3.example.net (DNSEndpoint web/nas)',
      'stale DNS record nas.web.svc (EndpointSlice web/nas)',
      'stale DNS record w3 (DNS server 10.0.0.53)',
    ]);
  });
});
