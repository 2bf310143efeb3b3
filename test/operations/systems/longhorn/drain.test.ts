import assert from 'node:assert/strict';
import { longhornCheck } from '../../../../operations/src/systems/longhorn/check';
import { departureOf } from '../../../../operations/src/storage/departure';
import { StorageWorld } from '../../storage/world';
import { newRound } from '../../../../operations/src/cluster/check';
import { storageOf } from '../../support/view';

const API = '/apis/longhorn.io/v1beta2/namespaces/longhorn-system';
const [ALL, LAST] = ['block-for-eviction', 'block-for-eviction-if-contains-last-replica'];
const leaving = (isInPlace: boolean, isDiskKept: boolean) =>
  departureOf({ action: isInPlace ? 'reboot' : 'replace', isDiskKept }, { paths: ['/var/mnt/data'] });
const [IN_PLACE, HOST, NEW_VM, NEW_VM_WITH_DISK] = [
  leaving(true, false),
  leaving(true, true),
  leaving(false, false),
  leaving(false, true),
];

describe('the drain of a node with Longhorn', () => {
  let world: StorageWorld;
  const put = (path: string, object: object) =>
    world.kubernetes.put(`${API}/${path}`, { metadata: { namespace: 'longhorn-system' }, ...object });
  const set = (name: string, value: string) => put(`settings/${name}`, { value });
  const node = (name: string, { spec = {}, disk = {}, space = {}, zone = '' } = {}) => {
    const conditions = [{ type: 'Ready', status: 'True' }];
    const status = { diskUUID: name, storageMaximum: 100, storageAvailable: 90, conditions, ...space };
    put(`nodes/${name}`, { spec: { ...spec, disks: { main: disk } }, status: { zone, diskStatus: { main: status } } });
  };
  /** Its replicas are on the system disk. */
  const volume = (nodes: string[], spec = {}, status = {}) => {
    for (const nodeID of nodes)
      put(`replicas/r-${nodeID}`, {
        spec: { volumeName: 'v', nodeID, diskID: nodeID, diskPath: '/var/lib/longhorn', healthyAt: 'then' },
      });
    put('volumes/v', {
      spec: { numberOfReplicas: nodes.length, size: '20', staleReplicaTimeout: 2880, ...spec },
      status: { state: 'detached', ...status },
    });
  };
  const on = (currentNodeID: string) => ({ state: 'attached', robustness: 'healthy', currentNodeID });
  const ticket = (type: string, nodeID = 'w1') =>
    put('volumeattachments/v', { spec: { attachmentTickets: { a: { type, nodeID } } } });
  const cordon = (name: string) =>
    world.kubernetes.put(`/api/v1/nodes/${name}`, { ...world.node(name), spec: { unschedulable: true } });
  const longhorn = async () => {
    const { systems } = await storageOf({ kubernetes: world.kubernetes });
    return systems.find(({ name }) => name === 'Longhorn')!;
  };
  const refusals = async (how = IN_PLACE) =>
    (await longhorn()).refusals!('w1', how)
      .map(({ code, message }) => `${code}: ${message}`)
      .join('\n');
  const held = async (how = IN_PLACE) =>
    (await longhorn()).settings!('w1', how.isDiskKept, how).map(({ away }) => away);
  const lastCopy = async (how = IN_PLACE) => (await longhorn()).lastCopies('w1', [], undefined, how)[0]!;
  const hold = async () => {
    const metadata = { name: 'manager', labels: { 'longhorn.io/component': 'instance-manager' } };
    return (await longhorn()).drainHold!({ metadata, spec: { nodeName: 'w1' } })!;
  };

  for (const [staleReplicaTimeout, away] of [
    [30, ['2880']],
    [10_000, []],
    [0, []],
    [undefined, []],
  ] as const)
    it(`never shortens the time for which failed replicas are kept: ${staleReplicaTimeout}`, async () => {
      volume(['w1', 'w2'], { staleReplicaTimeout });
      assert.deepEqual(await held(HOST), away);
    });

  beforeEach(() => {
    world = new StorageWorld();
    world.volume('db', { csi: { driver: 'driver.longhorn.io', volumeHandle: 'v' } });
    for (const name of ['w1', 'w2', 'w3']) node(name);
  });

  for (const policy of [ALL, LAST])
    describe(`with ${policy}`, () => {
      beforeEach(() => set('node-drain-policy', policy));

      it('moves a last replica, so its pod may move too, but not in the drain of a host', async () => {
        volume(['w1'], {}, on('w1'));
        assert.deepEqual([await held(), (await lastCopy()).remote], [[], undefined]);
        assert.deepEqual([await held(HOST), (await lastCopy(HOST)).remote], [['allow-if-replica-is-stopped'], true]);
      });

      it('holds another policy for a strict-local volume, unless its disk is deleted', async () => {
        volume(['w1'], { dataLocality: 'strict-local' }, on('w1'));
        assert.deepEqual([await held(), await refusals()], [['allow-if-replica-is-stopped'], '']);
        assert.deepEqual(await held(NEW_VM), []);
        assert.match(await refusals(NEW_VM), /data\/db cannot move \(dataLocality: strict-local\)/);
        assert.equal((await lastCopy(NEW_VM)).mustBeDeleted, true);
      });

      it('needs a target if the node keeps a data disk that does not have the replica', async () => {
        volume(['w1'], { nodeSelector: ['fast'] });
        assert.match(await refusals(NEW_VM_WITH_DISK), /no other node can take/);
      });

      const others = (how: Parameters<typeof node>[1]) => () => ['w2', 'w3'].forEach((name) => node(name, how));
      const useless: [title: string, prepare: () => void, spec?: object][] = [
        ['lack a tag', others({ spec: { tags: ['slow'] } }), { nodeSelector: ['slow', 'big'] }],
        ['have disks without a tag', () => undefined, { diskSelector: ['ssd'] }],
        [
          'are reserved by a tag',
          () => (others({ spec: { tags: ['db'] } })(), set('allow-empty-node-selector-volume', 'false')),
        ],
        ['are being emptied', others({ spec: { evictionRequested: true } })],
        ['have only block devices', others({ disk: { diskType: 'block' } })],
        ['have promised their space', others({ space: { storageScheduled: 81 } })],
        ['have reserved their space', others({ disk: { storageReserved: 81 } })],
        ['would be too full', others({ space: { storageAvailable: 35 } })],
        ['are cordoned', () => ['w2', 'w3'].forEach(cordon)],
      ];
      for (const [title, prepare, spec] of useless)
        it(`is refused if the other nodes ${title}`, async () => {
          volume(['w1'], {}, { actualSize: 10 });
          assert.equal(await refusals(), '');
          volume(['w1'], spec, { actualSize: 10 });
          prepare();
          assert.match(await refusals(), /no other node can take the replica of data\/db/);
        });
    });

  it('moves a replica only into a zone without one, if zones are strict', async () => {
    set('node-drain-policy', ALL);
    volume(['w1', 'w2'], { replicaZoneSoftAntiAffinity: 'disabled' });
    for (const [name, zone] of Object.entries({ w1: 'a', w2: 'b', w3: 'b' })) node(name, { zone });
    assert.match(await refusals(), /no other node/);
    node('w3', { zone: 'a' });
    assert.equal(await refusals(), '');
  });

  it('keeps a pod with its only replica in the drain of a host, even with always-allow', async () => {
    set('node-drain-policy', 'always-allow');
    volume(['w1'], {}, on('w1'));
    assert.deepEqual([await held(HOST), (await lastCopy(HOST)).remote], [[], true]);
  });

  it('does not count a replica on a cordoned node', async () => {
    set('node-drain-policy', 'block-if-contains-last-replica');
    volume(['w1', 'w2']);
    assert.deepEqual(await held(), []);
    cordon('w2');
    assert.deepEqual([await held(), await refusals()], [['allow-if-replica-is-stopped'], '']);
    volume(['w1', 'w2'], {}, on('w3'));
    assert.match(await refusals(), /longhorn-replicas-cordoned: .*does not count its replicas on cordoned nodes/);
  });

  it('counts a replica on a node that an interrupted run has cordoned, and finishes first', async () => {
    set('node-drain-policy', LAST);
    volume(['w1', 'w2']);
    node('w3', { spec: { allowScheduling: false } });
    cordon('w2');
    assert.match(await refusals(), /longhorn-no-target/);
    world.kubernetes.at('/api/v1/nodes/w2').metadata.annotations = { 'prox-ops.io/cordoned-by': 'run-1' };
    assert.equal(await refusals(), '');
  });

  it('is refused for a standby volume, but not for a restore', async () => {
    volume(['w1', 'w2'], {}, on('w1'));
    ticket('volume-restore-controller');
    assert.deepEqual([await refusals(), (await hold()).isCopying], ['', true]);
    volume(['w1', 'w2'], { Standby: true }, on('w1'));
    assert.match(await refusals(), /longhorn-standby-volume: .*as a standby volume/);
    assert.equal((await hold()).isCopying, false);
  });

  it('is not refused for a manual ticket that Longhorn deletes, or that is for another node', async () => {
    volume(['w1', 'w2'], {}, on('w1'));
    ticket('longhorn-api', 'w2');
    assert.equal(await refusals(), '');
    ticket('longhorn-api');
    assert.match(await refusals(), /attached there manually/);
    set('detach-manually-attached-volumes-when-cordoned', 'true');
    assert.equal(await refusals(), '');
  });

  it('names a ticket of an unknown type, and does not wait longer for it', async () => {
    volume(['w1', 'w2'], {}, on('w1'));
    ticket('future-controller');
    const { reason, isCopying } = await hold();
    assert.deepEqual([reason, isCopying], ['Longhorn has data/db attached for future-controller', false]);
  });

  it('reports how much of a moving replica is left', async () => {
    set('node-drain-policy', LAST);
    volume(['w1'], {}, on('w1'));
    put('engines/e', {
      spec: { volumeName: 'v' },
      status: { rebuildStatus: { a: { isRebuilding: true, progress: 40 } } },
    });
    const { reason, left, isCopying } = await hold();
    assert.deepEqual(
      [reason, left, isCopying],
      ['Longhorn is moving the replica of data/db: 40 %', { 'Longhorn v': 60 }, true],
    );
  });

  describe('with values in its chart', () => {
    const chart = (text: string) =>
      world.kubernetes.put('/api/v1/namespaces/longhorn-system/configmaps/longhorn-default-setting', {
        data: { 'default-setting.yaml': text },
      });
    const warned = async (how = HOST) =>
      (await longhorn()).notices!('w1', how)
        .filter(({ code }) => code === 'longhorn-value-from-helm')
        .map(({ object }) => object);
    const INTERVAL = 'replica-replenishment-wait-interval';

    beforeEach(() => {
      set('node-drain-policy', ALL);
      volume(['w1', 'w2']);
    });

    it('warns of those that make Longhorn copy data while prox-ops holds another value', async () => {
      chart(`${INTERVAL}: "600"\r\nnode-drain-policy: ${ALL}\r\n`);
      assert.deepEqual(await warned(), [`Longhorn setting ${INTERVAL}`, 'Longhorn setting node-drain-policy']);
      assert.deepEqual(await warned(IN_PLACE), []);
    });

    for (const text of [`${INTERVAL}: 3600`, `${INTERVAL}:`, 'node-drain-policy: always-allow', '', '{ not YAML'])
      it(`does not warn of ${JSON.stringify(text)}`, async () => {
        chart(text);
        assert.deepEqual(await warned(), []);
      });
  });

  describe('is followed by a health check that', () => {
    const outcome = async () =>
      (await longhornCheck.run(newRound({ session: { kubernetes: world.kubernetes }, access: {} } as never))).outcome;

    it('waits for a volume that is being attached', async () => {
      volume(['w1', 'w2'], {}, { state: 'attaching', robustness: 'unknown' });
      assert.equal(await outcome(), 'fail');
    });

    it('accepts a disk whose conditions are null', async () => {
      volume(['w1', 'w2']);
      node('w1', { space: { conditions: null } });
      assert.equal(await outcome(), 'pass');
    });

    it('waits for the disks of a node that is back, but not of one that is down', async () => {
      volume(['w1', 'w2']);
      const conditions = [{ type: 'Ready', status: 'False', reason: 'NodeNotReady' }];
      node('w1', { space: { conditions, storageScheduled: 20 } });
      assert.equal(await outcome(), 'fail');
      world.ready('w1', false);
      assert.equal(await outcome(), 'pass');
    });
  });
});
