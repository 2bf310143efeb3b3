import assert from 'node:assert/strict';
import { causesOf } from '../../../operations/src/diagnosis/causes';
import type { DiagnosisFacts, NodeFacts } from '../../../operations/src/diagnosis/facts';

const UNKNOWN = { trouble: 'no route' };
const RESTORED: Partial<NodeFacts> = { vm: { value: { wasReset: 'restore' } } };

type Vm = 'gone' | 'stopped' | 'running';

/** Control planes whose Kubernetes API does not answer. */
function factsOf(...nodes: [Vm, Partial<NodeFacts>?][]): DiagnosisFacts {
  const guests = nodes.flatMap(([vm], vmid) =>
    vm === 'gone' ? [] : { vmid, name: `c${vmid}`, host: 'pve', running: vm === 'running', template: false, memory: 0 },
  );
  const hosts = [{ name: 'pve', online: true }];
  return {
    proxmox: { value: { quorate: true, hosts, guests, storages: [], mappings: undefined } },
    kubernetes: UNKNOWN,
    nodes: nodes.map(([, more], vmId) => ({
      member: { name: `c${vmId}`, role: 'controlplane', address: `10.0.0.${vmId}`, vm: { vmId, host: 'pve' } },
      ...more,
    })),
  };
}

const kinds = (facts: DiagnosisFacts) => causesOf(facts).map(({ cause: { kind, node = 'all' } }) => `${node}: ${kind}`);

describe('a cluster without a quorum', () => {
  it('starts a stopped control plane before it replaces a missing one', () => {
    const [first] = causesOf(factsOf(['gone'], ['stopped'], ['running']));
    assert.deepEqual([first?.cause.kind, first?.next.command], ['etcd quorum lost', ['prox-ops', 'start']]);
  });

  it('starts a restored control plane only if the others are too few', () => {
    assert.ok(kinds(factsOf(['stopped', RESTORED], ['gone'], ['running'])).includes('c0: vm stopped'));
    assert.ok(kinds(factsOf(['stopped', RESTORED], ['stopped'], ['stopped'])).includes('c0: etcd too old'));
  });

  it('is rebuilt from the latest snapshot if its disks are gone, and gets no command that needs the API', () => {
    const etcdSnapshot = { path: '/my files/etcd.db', at: Date.UTC(2027, 0, 2) };
    const causes = causesOf({ ...factsOf(['gone']), etcdSnapshot });
    assert.equal(causes[0]?.code, 'etcd-lost');
    assert.match(
      causes[0].next.text,
      /destroy\n.* 2027-01-02: npx prox-ops rebuild --snapshot '\/my files\/etcd\.db'$/,
    );
    assert.ok(causes.every(({ next }) => next.command === undefined));
  });

  it('gets no advice to rebuild with an empty etcd', () => {
    assert.doesNotMatch(causesOf(factsOf(['gone']))[0]!.next.text, /prox-ops rebuild/);
  });
});

describe('a clock that is a year ahead', () => {
  it('is not taken for expired certificates, whose successors would not be valid yet', () => {
    const why = 'x509: certificate has expired or is not yet valid: current time 2028-01-01 is after 2027-01-02';
    const facts = factsOf(['running', { etcd: UNKNOWN, machine: { machine: 'silent', why } }]);
    assert.deepEqual(kinds({ ...facts, expiredOn: '2027-12-01' }), ['all: clock wrong']);
  });
});

describe('a machine that does not answer after an upgrade', () => {
  const upgraded = (status: string) => {
    const facts = factsOf(['running', { installed: 'v1.12.5', machine: { machine: 'silent', why: 'no route' } }]);
    const node = { metadata: { name: 'c0' }, status: { conditions: [{ type: 'Ready', status }] } };
    return kinds({ ...facts, kubernetes: { value: [node] } });
  };

  it('has not booted, unless its node is Ready', () => {
    assert.deepEqual([upgraded('Unknown'), upgraded('True')], [['c0: release does not boot'], ['c0: talos silent']]);
  });
});
