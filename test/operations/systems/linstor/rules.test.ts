import assert from 'node:assert/strict';
import type { LinstorResource, LinstorVolume } from '../../../../operations/src/systems/linstor/client/types';
import {
  faults,
  guardedReplicas,
  isDrbd,
  nodeFaults,
  receivedShare,
  sizeOf,
  runningSyncs,
  unsettled,
} from '../../../../operations/src/systems/linstor/rules';
import { diskful } from '../../support/linstor';

/** A healthy DRBD replica with changes. */
function replica(change: Partial<LinstorResource> = {}, volume: Partial<LinstorVolume> = {}): LinstorResource {
  const base = diskful('db-1', 'alpha', 1024, 'UpToDate');
  return { ...base, volumes: [{ ...(base.volumes?.[0] as LinstorVolume), ...volume }], ...change };
}

const connected = (connections: Record<string, { connected: boolean; message: string }>): Partial<LinstorResource> => ({
  layer_object: { type: 'DRBD', drbd: { connections } },
});

describe('LINSTOR faults (like `linstor resource list --faulty`)', () => {
  const faulty: [string, LinstorResource, RegExp][] = [
    [
      'a connection that is down',
      replica(connected({ bravo: { connected: false, message: 'StandAlone' } })),
      /StandAlone to bravo/,
    ],
    ['a replica being deleted', replica({ flags: ['DELETE'] }), /DELETING/],
    ['a DRBD delete', replica({ flags: ['DRBD_DELETE'] }), /DELETING/],
    ['an inactive one', replica({ flags: ['INACTIVE'] }), /INACTIVE/],
    ['an evicted one', replica({ flags: ['INACTIVE', 'EVICTED'] }), /INACTIVE/],
    ['Inconsistent', replica({}, { state: { disk_state: 'Inconsistent' } }), /Inconsistent/],
    ['Failed', replica({}, { state: { disk_state: 'Failed' } }), /Failed/],
    ['DUnknown', replica({}, { state: { disk_state: 'DUnknown' } }), /DUnknown/],
    ['Outdated', replica({}, { state: { disk_state: 'Outdated' } }), /Outdated/],
    ['an unknown state', replica({}, { state: { disk_state: 'Sideways' } }), /Sideways/],
    ['a replica that synchronises', replica({}, { state: { disk_state: 'SyncTarget(32.91%)' } }), /SyncTarget/],
    ['a DRBD volume without a state', replica({}, { state: {} }), /no disk state/],
    ['Diskless without the flag: it lost its disk', replica({}, { state: { disk_state: 'Diskless' } }), /Diskless/],
    ['a skipped disk', replica({ effective_props: { 'DrbdOptions/SkipDisk': { value: 'True' } } }), /SkipDisk/],
  ];
  for (const [what, resource, pattern] of faulty) {
    it(`${what} is faulty`, () => assert.match(faults([resource]).join(), pattern));
  }

  it('a replica without a state is faulty, because its satellite is offline (152)', () => {
    const silent = replica();
    delete silent.state;
    delete silent.volumes?.[0]?.state;
    assert.deepEqual(faults([silent]), ['db-1 on alpha: unknown, because its satellite does not report']);
  });

  const sound: [string, LinstorResource][] = [
    ['UpToDate', replica(connected({ bravo: { connected: true, message: 'Connected' } }))],
    ['a diskless client', replica({ flags: ['DISKLESS', 'DRBD_DISKLESS'] }, { state: { disk_state: 'Diskless' } })],
    [
      'a tie breaker',
      replica({ flags: ['DISKLESS', 'DRBD_DISKLESS', 'TIE_BREAKER'] }, { state: { disk_state: 'Diskless' } }),
    ],
    ['a volume without DRBD', replica({ state: {}, layer_object: { type: 'STORAGE' } }, { state: {} })],
    ['a replica with only the evacuation flag', replica({ flags: ['EVACUATE'] })],
  ];
  for (const [what, resource] of sound) {
    it(`${what} is not faulty`, () => assert.deepEqual(faults([resource]), []));
  }

  it('replicas are not settled while they connect, synchronise or are deleted', () => {
    assert.match(
      unsettled([replica(connected({ b: { connected: false, message: 'Connecting' } }))]).join(),
      /Connecting to b/,
    );
    assert.match(unsettled([replica({ flags: ['DELETE'] })]).join(), /DELETING/);
    for (const replication_state of [
      'SyncSource',
      'SyncTarget',
      'PausedSyncT',
      'WFBitMapS',
      'StartingSyncS',
      'Ahead',
    ]) {
      const state = { disk_state: 'UpToDate', replication_states: { b: { replication_state } } };
      assert.match(unsettled([replica({}, { state })]).join(), new RegExp(`${replication_state} with b`));
    }
    const atRest = {
      disk_state: 'UpToDate',
      replication_states: { b: { replication_state: 'Established' }, c: { replication_state: 'VerifyS' } },
    };
    assert.deepEqual(unsettled([replica({}, { state: atRest })]), []);
    assert.deepEqual(unsettled([replica(connected({ b: { connected: false, message: 'StandAlone' } }))]), []);
  });

  it('finds DRBD and its faults below another layer', () => {
    const drbd = { type: 'DRBD', drbd: { connections: { bravo: { connected: false, message: 'StandAlone' } } } };
    const cached = replica({ layer_object: { type: 'CACHE', children: [drbd] } });
    assert.match(faults([cached]).join(), /StandAlone to bravo/);
    assert.ok(isDrbd(cached));
  });

  it('guarded replicas are diskful replicas in the pool, and the case of names is ignored', () => {
    const all = [
      replica(),
      replica({ node_name: 'ALPHA' }),
      replica({ node_name: 'bravo' }),
      replica({ flags: ['DISKLESS', 'DRBD_DISKLESS', 'TIE_BREAKER'] }),
      replica({}, { storage_pool_name: 'other' }),
    ];
    assert.equal(guardedReplicas(all, 'alpha', ['LVM-THICK']).length, 2);
  });

  it('reads the progress from the disk state of the replica that receives data', () => {
    assert.equal(receivedShare(replica({}, { state: { disk_state: 'SyncTarget(25.00%)' } })), 0.25);
    assert.equal(receivedShare(replica()), undefined);
    assert.deepEqual(runningSyncs(replica()), []);
  });

  it('uses the allocated size, or the size in the layers', () => {
    assert.equal(sizeOf(replica()), 1024 * 1024);
    const layers = { allocated_size_kib: 0, layer_data_list: [{ type: 'STORAGE', data: { usable_size_kib: 8 } }] };
    assert.equal(sizeOf(replica({}, layers)), 8192);
  });

  it('reports satellites that are not ONLINE or have flags, and ignores other kinds of nodes', () => {
    const nodes = [
      { name: 'a', type: 'SATELLITE', connection_status: 'ONLINE' },
      { name: 'b', type: 'Satellite', connection_status: 'FULL_SYNC_FAILED' },
      { name: 'c', type: 'COMBINED', connection_status: 'ONLINE', flags: ['DELETE', 'EVICTED'] },
      { name: 'd', type: 'CONTROLLER', connection_status: 'OFFLINE' },
      { name: 'e', type: 'SATELLITE', connection_status: 'OFFLINE' },
    ];
    const resources = ['b', 'e'].map((node_name) => replica({ node_name }));
    assert.deepEqual(nodeFaults({ nodes, resources, snapshots: [] }, ['E']), [
      'satellite b: FULL_SYNC_FAILED',
      'satellite c: DELETE, EVICTED',
    ]);
  });

  it('ignores a satellite that is not ONLINE and holds nothing, also an evicted one, but not one with a snapshot', () => {
    const nodes = ['a', 'b'].map((name) => ({
      name,
      type: 'SATELLITE',
      connection_status: 'EVICTED',
      flags: ['EVICTED'],
    }));
    const snapshots = [{ name: 'nightly', resource_name: 'pvc-1', snapshots: [{ node_name: 'B' }] }];
    assert.match(nodeFaults({ nodes, resources: [], snapshots }).join('\n'), /^satellite b: [^\n]*$/);
  });
});
