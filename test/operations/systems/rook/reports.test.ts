import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type AddressInfo } from 'node:net';
import { HOST, LivedIn, ownedBy } from '../../storage/livedIn';
import { KEEPS_DISK } from '../../support/preflight';
import { storageOf } from '../../support/view';

const [WARN, ERR] = ['HEALTH_WARN', 'HEALTH_ERR'];
const WAITING = /wait|nothing to do/i;
const MINUTE = 60_000;

describe('what Rook-Ceph reports', () => {
  let home: LivedIn;

  const daemon = (kind: string, node: string, name = `${kind}-${node}`, status = {}) =>
    home.world.pod(name, node, {
      metadata: { ...ownedBy('ReplicaSet', name), labels: { app: `rook-ceph-${kind}`, zone: `of-${node}` } },
      spec: { nodeSelector: { [HOST]: node } },
      status,
    });
  const stopOsd = (node: string) =>
    daemon('osd', node, undefined, { conditions: [{ type: 'Ready', status: 'False' }] });

  /** @param severities by code. */
  function reports(severities: Record<string, string>, message = '', health = Object.values(severities).sort()[0]) {
    const details = Object.fromEntries(
      Object.entries(severities).map(([code, severity]) => [code, { severity, message }]),
    );
    const ceph = { health: health ?? 'HEALTH_OK', details };
    home.put('/apis/ceph.rook.io/v1', 'cephclusters', 'ceph', { status: { ceph } });
  }

  const plan = () => home.plan(['w1'], KEEPS_DISK);

  async function rook() {
    const { systems } = await storageOf({ kubernetes: home.world.kubernetes });
    return systems.find(({ name }) => name === 'Rook-Ceph')!;
  }

  beforeEach(() => {
    home = new LivedIn();
    home.world.set({ expendableVolumes: ['default/osd.*'] });
    for (const node of ['w1', 'w2', 'w3']) for (const kind of ['osd', 'mon']) daemon(kind, node);
    reports({});
  });

  describe('a health code', () => {
    for (const [code, severity, cure] of [
      ['AUTH_INSECURE_SERVICE_KEY_TYPE', ERR, /rotate the keys/],
      ['MGR_MODULE_ERROR', ERR, /restart the manager/],
      ['OSD_SLOW_PING_TIME_BACK', WARN, /check the network/],
    ] as const)
      it(`only gets a warning with its cure: ${code}`, async () => {
        reports({ [code]: severity });
        assert.match(await plan(), /^warning - [^\n]*rook-warns[^\n]*$/);
        assert.match(await plan(), cure);
        await home.firstStep();
        await home.lastStep();
      });

    it('with the severity HEALTH_OK does not block next to a harmless warning', async () => {
      reports({ POOL_SCRUB_FLAGS: 'HEALTH_OK', RECENT_CRASH: WARN }, '', WARN);
      assert.doesNotMatch(await plan(), /blocker|POOL_SCRUB_FLAGS/);
      await home.firstStep();
    });

    it('about missing copies counts next to a harmless error, with the advice to wait', async () => {
      reports({ AUTH_INSECURE_SERVICE_TICKETS: ERR, PG_DEGRADED: WARN });
      assert.match(await plan(), /^blocker - ceph: .*HEALTH_ERR, PG_DEGRADED => Wait until/m);
    });

    for (const [severities, cure] of [
      [{ PG_DAMAGED: ERR, OSD_SCRUB_ERRORS: ERR }, /ceph pg repair/],
      [{ PG_BACKFILL_FULL: WARN, PG_DEGRADED: WARN }, /add OSDs/],
      [{ CODE_OF_TOMORROW: ERR }, /does not know this code/],
      [{ error: 'Urgent' }, /log of Rook's operator/],
    ] as const)
      it(`blocks at once, with a cure and without the advice to wait: ${Object.keys(severities)[0]}`, async () => {
        home.world.set({ acceptedCephWarnings: Object.keys(severities) });
        reports(severities, '', 'error' in severities ? ERR : undefined);
        assert.match(await plan(), /^blocker w1 .*rook-needs-repair/m);
        for (const line of (await plan()).split('\n')) assert.match(line, cure);
        assert.doesNotMatch(await plan(), WAITING);
        await assert.rejects(home.firstStep(KEEPS_DISK), cure);
      });

    for (const [code, severity] of [
      ['CODE_OF_TOMORROW', WARN],
      ['OSD_OUT_OF_ORDER_FULL', ERR],
      ['OSDMAP_FLAGS', WARN],
    ] as const)
      it(`blocks until it is accepted: ${code}`, async () => {
        reports({ [code]: severity });
        assert.match(await plan(), new RegExp(`^blocker [^\\n]*acceptedCephWarnings: \\[${code}\\]$`));
        assert.doesNotMatch(await plan(), WAITING);
        home.world.set({ acceptedCephWarnings: [code] });
        assert.equal(await plan(), '');
      });

    it('that stops clients blocks until it is muted, and is not called a lack of copies', async () => {
      home.world.set({ acceptedCephWarnings: ['OSD_FULL'] });
      reports({ OSD_FULL: ERR, AUTH_INSECURE_SERVICE_TICKETS: ERR });
      assert.match(await plan(), /^blocker - ceph: [^\n]*add OSDs.*mute OSD_FULL; ceph health mute AUTH_\w+$/m);
      reports({ OSD_FULL: ERR, RECENT_CRASH: WARN }, '', WARN);
      assert.doesNotMatch(await plan(), /blocker/);
    });

    it('that ends without help gets more time than healthTimeout after a change', async () => {
      await home.firstStep();
      reports({ MON_CLOCK_SKEW: WARN, FS_DEGRADED: WARN });
      home.world.clock.after(20 * MINUTE, () => reports({}));
      await home.lastStep();
    });

    it('does not keep the dead node that explains it from being replaced, despite a harmless error', async () => {
      home.world.ready('w1', false);
      stopOsd('w1');
      reports({ AUTH_INSECURE_SERVICE_KEY_TYPE: ERR, OSD_DOWN: WARN, OSD_HOST_DOWN: WARN, PG_DEGRADED: WARN }, '1');
      assert.doesNotMatch(await plan(), /blocker/);
    });
  });

  describe('while its budget holds the OSD of a node', () => {
    const hold = async (pod = 'osd-w1') =>
      (await rook()).drainHold?.(home.world.kubernetes.at(`/api/v1/namespaces/default/pods/${pod}`));

    beforeEach(() => {
      const spec = { maxUnavailable: 0, selector: { matchLabels: { app: 'rook-ceph-osd', zone: 'of-w1' } } };
      home.put('/apis/policy/v1', 'poddisruptionbudgets', 'rook-ceph-osd-zone-of-w1', { spec });
    });

    it('names the OSD that is down', async () => {
      stopOsd('w2');
      assert.match((await hold())!.reason, /default\/osd-w2 not Ready/);
      assert.equal((await hold())!.isCopying, false);
    });

    it('counts the objects that lack a copy', async () => {
      reports({ PG_DEGRADED: WARN }, 'Degraded data redundancy: 174/2000 objects degraded');
      const { left, isCopying } = (await hold())!;
      assert.deepEqual([Object.values(left), isCopying], [[174], true]);
    });

    it('blocks if a flag keeps Ceph from moving the data, although the flag is accepted', async () => {
      home.world.set({ acceptedCephWarnings: ['OSDMAP_FLAGS'] });
      reports({ OSDMAP_FLAGS: WARN }, 'norebalance flag(s) set');
      await home.refuses('rook-needs-repair', KEEPS_DISK, /ceph osd unset/);
    });

    it('says nothing of a movement for an OSD of another zone, or for another pod', async () => {
      assert.equal((await hold('osd-w2'))!.isCopying, false);
      assert.equal(await hold('mon-w1'), undefined);
    });

    it('counts the misplaced objects with the metrics of the active manager, while Ceph is HEALTH_OK', async () => {
      const metrics = [
        '# TYPE ceph_pg_total gauge',
        'ceph_pg_total{pool_id="1"} 1.0',
        'ceph_pg_total{pool_id="2"} 16.0',
        'ceph_pg_clean{pool_id="1"} 1.0',
        'ceph_pg_clean{pool_id="2"} 7.0',
        'ceph_num_objects_misplaced 412.0',
      ];
      const answers = ['', metrics.join('\n')];
      const server = createServer(({ url }, response) => response.end(url === '/metrics' ? answers.shift() : ''));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const asked: unknown[] = [];
      home.world.kubernetes.openPort = async (...target) => {
        asked.push(target.join(' '));
        return connect((server.address() as AddressInfo).port, '127.0.0.1');
      };
      for (const node of ['w2', 'w3']) daemon('mgr', node);
      const { reason, left, isCopying } = (await hold().finally(() => server.close()))!;
      assert.deepEqual(asked, ['default mgr-w2 9283', 'default mgr-w3 9283']);
      assert.match(reason, /moves data .*412 objects in 9 of 17 placement groups/);
      assert.deepEqual([Object.values(left), isCopying], [[412, 9], true]);
    });

    it('still knows that Ceph moves data if the manager cannot be asked', async () => {
      daemon('mgr', 'w2');
      assert.match(await plan(), /^warning w1 .*rook-recovering: Rook waits while Ceph moves data[^\n]*$/);
    });
  });

  for (const [spec, copiesPerPiece] of [
    [{ replicated: { size: 2 } }, 2],
    [{ metadataPool: { replicated: { size: 3 } }, dataPools: [{ erasureCoded: { codingChunks: 1 } }] }, 2],
    [{ replicated: { size: 3 }, failureDomain: 'osd' }, 1],
    [{ replicated: { size: 3 }, failureDomain: 'zone' }, undefined],
  ] as const)
    it(`the nodes with the copies of the pool ${JSON.stringify(spec)}`, async () => {
      daemon('osd', 'w1', 'second');
      home.put('/apis/ceph.rook.io/v1', 'cephblockpools', 'data', { spec });
      home.put('/apis/ceph.rook.io/v1', 'cephblockpools', 'own', { spec: { name: '.mgr' } });
      const found = (await rook()).volumes!().map((one) => [
        one.name,
        one.copies.map(({ node }) => node),
        one.copiesPerPiece,
      ]);
      assert.deepEqual(found, [['default/data', ['w1', 'w2', 'w3'], copiesPerPiece]]);
    });
});
