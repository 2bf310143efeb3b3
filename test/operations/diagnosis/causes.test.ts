import assert from 'node:assert/strict';
import { parseEtcdStatus } from '../../../operations/src/clients/talosOutput';
import { causesOf } from '../../../operations/src/diagnosis/causes';
import type { DiagnosisFacts, NodeFacts } from '../../../operations/src/diagnosis/facts';
import { causeFindings } from '../../../operations/src/diagnosis/gates';
import { gatedChanges } from '../../../operations/src/preflight/causes';
import type { PreflightRequest } from '../../../operations/src/preflight/request';
import { valueOf } from '../../../operations/src/runtime/read';
import { manualChange } from '../../../driver/plan/drift/manualChange';

const ETCD = { id: 'a1', leader: 'a1', raftIndex: 1, raftAppliedIndex: 1, raftTerm: 2, learner: false, errors: '' };
const NAMES = ['c1', 'w1', 'w2'];

/** Each node has its own host. @param conditions those that are true, by node. Default: Ready. */
function factsOf(more: Record<string, Partial<NodeFacts>>, conditions: Record<string, string[]> = {}): DiagnosisFacts {
  const guests = NAMES.map((name, vmid) => ({ vmid, name, host: name, running: true, template: false, memory: 0 }));
  const hosts = NAMES.map((name) => ({ name, online: true }));
  const listed = NAMES.map((name) => ({
    metadata: { name },
    status: { conditions: (conditions[name] ?? ['Ready']).map((type) => ({ type, status: 'True' })) },
  }));
  return {
    proxmox: { value: { quorate: true, hosts, guests, storages: [], mappings: undefined } },
    kubernetes: { value: listed },
    nodes: NAMES.map((name, vmId) => ({
      member: {
        name,
        role: vmId === 0 ? 'controlplane' : 'worker',
        address: `10.0.0.${vmId}`,
        vm: { vmId, host: name },
      },
      ...(vmId === 0 && { etcd: { value: ETCD } }),
      ...more[name],
    })),
  };
}

const kinds = (facts: DiagnosisFacts) => causesOf(facts).map(({ cause: { kind, node = 'all' } }) => `${node}: ${kind}`);
const withEtcd = (more: object) => factsOf({ c1: { etcd: { value: { ...ETCD, ...more } } } });

describe('the causes of a cluster', () => {
  it('are none while it works', () => assert.deepEqual(kinds(factsOf({})), []));

  it('leave out what follows from another, but hide no second one', () => {
    const obstacle = manualChange({ node: 'w1', of: 'disk', setting: 'scsi1' }, { undo: { text: '' } });
    const facts = factsOf(
      {
        c1: { etcd: { value: { ...ETCD, errors: 'alarm:NOSPACE' } } },
        w1: { vm: { value: { guestState: 'paused' } }, obstacles: [obstacle] },
      },
      { w1: [], w2: ['Ready', 'DiskPressure'] },
    );
    assert.deepEqual(kinds(facts), ['w1: disk changed', 'w1: vm paused', 'all: etcd full', 'w2: pressure']);
  });

  it('advise to eject a missing ISO before a stopped VM is started', () => {
    const unavailableVolume = { key: 'ide0', volume: 'nas:iso/rescue.iso', is: 'medium', why: 'deleted' } as const;
    const facts = factsOf({ w1: { vm: { value: { unavailableVolume } } } }, { w1: [], w2: [] });
    for (const guest of valueOf(facts.proxmox)!.guests) guest.running = guest.name === 'c1';
    const [withIso, other] = causesOf(facts).filter(({ cause }) => cause.kind === 'vm stopped');
    assert.deepEqual(withIso?.next.first, [['qm', 'set', '1', '--ide0', 'none,media=cdrom']]);
    assert.deepEqual([withIso.next.host, withIso.next.command], ['w1', ['prox-ops', 'start']]);
    assert.match(withIso.next.text, /rescue\.iso.*To eject it.*\nTo start/);
    assert.doesNotMatch(other?.next.text ?? assert.fail('w2 is not stopped'), /eject/);
  });

  it('blame no machine if nothing answers this one', () => {
    const silent = { machine: { machine: 'silent', why: 'no route' } } as const;
    const unknown = { trouble: 'no route' };
    const facts = { ...factsOf({ c1: { ...silent, etcd: unknown }, w1: silent, w2: silent }), kubernetes: unknown };
    assert.deepEqual(kinds({ ...facts, proxmox: unknown }), ['all: proxmox silent', 'all: api silent']);
  });

  it('advise the planned change for a node under pressure only if that gives it more room', () => {
    const advised = (gains: ('disk' | 'memory')[]) => {
      const facts = factsOf({}, { w2: ['Ready', 'DiskPressure'] });
      facts.nodes[2]!.member.gains = gains;
      return causesOf(facts)[0]?.next.command?.join(' ');
    };
    assert.deepEqual([advised(['disk']), advised(['memory'])], ['prox-ops roll --nodes w2', 'prox-ops health w2']);
  });
});

describe('a broken node that the run replaces', () => {
  it('is promised a new VM only if no earlier run has begun its change', () => {
    const causes = causesOf(factsOf({}, { w1: [] }));
    const said = (unfinished: string[]) => {
      const request = { changes: [{ name: 'w1', action: 'replace', wanted: 'unchanged', vm: {} }] } as PreflightRequest;
      const changes = gatedChanges(request, { trouble: 'not asked' }, unfinished);
      return causeFindings(causes, { command: 'roll', changes })[0]?.message ?? '';
    };
    assert.match(said([]), /This run gives the node a new VM\.$/);
    assert.match(said(['w1']), /This run finishes the node and returns it to service\.$/);
  });
});

describe('the size of etcd', () => {
  const codes = (facts: DiagnosisFacts) =>
    causeFindings(causesOf(facts), { command: 'roll', changes: [{ name: 'w1' }] }).map(
      ({ severity, code }) => `${severity} ${code}`,
    );

  it('is read from the table of talosctl', () => {
    const row = (...cells: string[]) => cells.map((cell) => cell.padEnd(22)).join('');
    const table = [
      row(
        'MEMBER',
        'DB SIZE',
        'IN USE',
        'LEADER',
        'RAFT INDEX',
        'RAFT TERM',
        'RAFT APPLIED INDEX',
        'LEARNER',
        'ERRORS',
      ),
      row('a1', '2.1 GB', '210 MB (9.78%)', 'a1', '1', '2', '1', 'false', ''),
    ].join('\n');
    assert.deepEqual(parseEtcdStatus(table), { ...ETCD, size: 2.1e9, used: 2.1e8 });
  });

  it('blocks at the alarm, and warns near the quota of the stack file', () => {
    const near = withEtcd({ size: 1.8e9, used: 2e8 });
    assert.deepEqual(codes(withEtcd({ errors: 'alarm:NOSPACE' })), ['blocker etcd-full']);
    assert.deepEqual([codes(near), codes({ ...near, etcdQuota: 4e9 })], [['warning etcd-nearly-full'], []]);
  });

  it('is cured by a defragmentation, unless most of it is in use', () => {
    const [little, most] = [2e8, 2e9].map(
      (used) => causesOf(withEtcd({ errors: 'NOSPACE', size: 2.1e9, used }))[0]!.next,
    );
    assert.deepEqual(
      [...little!.first!, little!.command!].map((words) => words.join(' ')),
      ['talosctl --nodes 10.0.0.0 etcd defrag', 'talosctl --nodes 10.0.0.0 etcd alarm disarm'],
    );
    assert.match(most!.text, /quota-backend-bytes/);
  });
});
