import assert from 'node:assert/strict';
import type { EtcdMember, EtcdStatus } from '@prox-ops/operations/clients/talosOutput';
import type { Node as KubernetesNode } from '@prox-ops/operations/clients/kubernetesObjects';
import type { LinstorResource } from '@prox-ops/operations/systems/linstor/client/types';
import type { ClusterEvidence } from '../../../../driver/features/orphans/clusterEvidence';
import { judgeMembers, type MemberEvidence } from '../../../../driver/features/orphans/judgeMembers';
import type { Leftover } from '../../../../driver/features/orphans/leftover';
import { evidence, guest, OWN } from '../../../support/orphans';

const ADDRESS = '10.0.0.9';

function node(name: string, uuid = OWN.uuidOf(name), ready = 'Unknown'): KubernetesNode {
  return {
    metadata: { name, creationTimestamp: '2026-01-01T00:00:00Z' },
    status: {
      addresses: [{ type: 'InternalIP', address: ADDRESS }],
      conditions: [{ type: 'Ready', status: ready }],
      nodeInfo: { systemUUID: uuid.toUpperCase(), kubeletVersion: 'v1.34.1' },
    },
  };
}

function replica(name: string, on: string, disk?: string): LinstorResource {
  const volume = { volume_number: 0, storage_pool_name: 'p', provider_kind: 'LVM' };
  return { name, node_name: on, volumes: [{ ...volume, ...(disk !== undefined && { state: { disk_state: disk } }) }] };
}

const satellite = (name: string, status = 'OFFLINE') => ({ name, type: 'SATELLITE', connection_status: status });

function cluster(more: Partial<ClusterEvidence> = {}): ClusterEvidence {
  return { answering: new Map(), unknown: [], ...more };
}

function judge(more: Partial<ClusterEvidence>, rest: Partial<Omit<MemberEvidence, 'cluster'>> = {}): Leftover[] {
  return judgeMembers({ proxmox: evidence(), own: OWN, history: new Map(), ...rest, cluster: cluster(more) });
}

const verdicts = (...given: Parameters<typeof judge>) => judge(...given).map(({ verdict }) => verdict);

describe('orphans: a Kubernetes node that is not in the stack file', () => {
  it('is an orphan if this stack created its machine, and no host has it', () => {
    const [found] = judge({ nodes: [node('w1', 'other', 'True'), node('w9')] });
    assert.deepEqual([found?.name, found?.verdict, found?.created], ['w9', 'orphan', Date.UTC(2026, 0) / 1000]);
    assert.match(found?.evidence ?? '', /no guest .*UUID uuid-of-w9/);
  });

  const kept: [string, string, Parameters<typeof judge>][] = [
    [
      'a host has a machine with its name',
      'foreign',
      [{ nodes: [node('w9')] }, { proxmox: evidence({ machines: [guest(1, { name: 'w9' })] }) }],
    ],
    [
      'a host has its machine under another name',
      'foreign',
      [{ nodes: [node('w9')] }, { proxmox: evidence({ machines: [guest(1, { uuid: 'uuid-of-w9' })] }) }],
    ],
    ['its kubelet still reports', 'foreign', [{ nodes: [node('w9', OWN.uuidOf('w9'), 'True')] }]],
    ['a host does not answer', 'unknown', [{ nodes: [node('w9')] }, { proxmox: evidence({ unknown: ['thor'] }) }]],
    [
      'this stack did not create its machine, although an earlier run had a node with this name',
      'stale',
      [{ nodes: [node('w9', 'theirs')] }, { history: new Map([['w9', 'r']]) }],
    ],
    [
      'it is still in the state',
      'stale',
      [{ nodes: [node('w9')] }, { own: { ...OWN, nodesInState: new Set(['w9']) } }],
    ],
  ];
  for (const [why, verdict, given] of kept)
    it(`is reported, but not deleted, if ${why}`, () => {
      const [found] = judge(...given);
      assert.equal(found?.verdict, verdict);
      assert.equal(found?.target, undefined);
    });
});

describe('orphans: a LINSTOR node that is not in the stack file', () => {
  const history = new Map([['w9', 'run-1']]);
  const others = [satellite('w1', 'ONLINE'), satellite('W9')];

  it('is an orphan if all of its data has another good copy', () => {
    const resources = [replica('a', 'w9'), replica('a', 'W1', 'UpToDate')];
    const [found] = judge({ satellites: others, resources }, { history });
    assert.deepEqual([found?.name, found?.verdict], ['w9', 'orphan']);
    assert.match(found?.evidence ?? '', /run run-1 .*; OFFLINE; 1 replica/);
  });

  const copies: [string, LinstorResource[]][] = [
    ['no copy', []],
    ['a copy that is still synchronising', [replica('a', 'w1', 'SyncTarget(90.00%)')]],
    ['a copy on an offline satellite', [replica('a', 'w2', 'UpToDate')]],
    ['a copy without a reported state', [replica('a', 'w1')]],
    ['a diskless client', [{ ...replica('a', 'w1', 'UpToDate'), flags: ['DISKLESS'] }]],
  ];
  for (const [what, resources] of copies)
    it(`is not deleted with the last copy: other nodes have only ${what}`, () => {
      const satellites = [...others, satellite('w2')];
      const found = judge({ satellites, resources: [replica('a', 'w9'), ...resources] }, { history });
      assert.deepEqual(
        found.map(({ verdict }) => verdict),
        ['stale'],
      );
      assert.match(found[0]?.evidence ?? '', /last UpToDate copy of a/);
      assert.match(found[0]?.remedy ?? '', /restore/);
    });

  it('gets no advice to remove it while a host does not answer, because its machine may be there', () => {
    const [found] = judge({ satellites: others }, { history, proxmox: evidence({ unknown: ['thor'] }) });
    assert.deepEqual([found?.verdict, found?.remedy], ['unknown', undefined]);
  });

  it('is not deleted while its satellite is online, or without proof that it belonged to this stack', () => {
    assert.deepEqual(verdicts({ satellites: [satellite('w9', 'ONLINE')] }, { history }), ['foreign']);
    assert.deepEqual(verdicts({ satellites: [satellite('w9')] }), ['stale']);
  });
});

describe('orphans: an etcd member that is not in the stack file', () => {
  const member = (id: string, hostname: string, address: string): EtcdMember => ({
    id,
    hostname,
    peerUrls: [`https://${address}:2380`],
    learner: false,
  });
  const status = (id: string): EtcdStatus => ({
    id,
    leader: 'a',
    raftIndex: 1,
    raftAppliedIndex: 1,
    raftTerm: 2,
    learner: false,
    errors: '',
  });
  const etcd = (members: EtcdMember[], live: string[]) => ({
    members,
    live: new Map(live.map((id) => [id, { address: id, status: status(id) }])),
    troubles: [],
  });
  const three = [member('a', 'w1', '10.0.0.1'), member('b', 'w2', '10.0.0.2'), member('c', 'c9', ADDRESS)];

  it('is an orphan if it does not answer, and the others have a quorum', () => {
    const [found] = judge({ etcd: etcd(three, ['a', 'b']) });
    assert.equal(found?.verdict, 'orphan');
    assert.deepEqual(found?.target, {
      kind: 'node',
      what: 'etcd member',
      id: 'c',
      machine: { name: 'c9', uuid: '', address: ADDRESS },
    });
  });

  it('is not deleted if it answers, or if the others have no quorum', () => {
    assert.deepEqual(verdicts({ etcd: etcd(three, ['a', 'b']), answering: new Map([['c', 'it answers']]) }), [
      'foreign',
    ]);
    const [found] = judge({ etcd: etcd(three, ['a']) });
    assert.equal(found?.verdict, 'stale');
    assert.match(found?.evidence ?? '', /needs 2 .*1 of 2/);
    assert.match(found?.remedy ?? '', /talosctl --nodes a etcd remove-member c$/);
  });
});
