import assert from 'node:assert/strict';
import { KubernetesError } from '../../../../operations/src/clients/kubernetes';
import { leave } from '../../../../operations/src/migrations/storedProviders';
import { type LifecycleInputs } from '../../../../operations/src/runtime/contract/contract';
import { ProxmoxError } from '../../../../operations/src/clients/proxmox/client';
import { repeatLeave } from '../../../../operations/src/lifecycle/interrupted';
import { StorageWorld } from '../../../operations/storage/world';
import { expectStepError } from '../../../operations/support/expectStepError';
import { KEPT, NodeSteps } from '../../../operations/storage/nodeSteps';

const LONGHORN = '/apis/longhorn.io/v1beta2/namespaces/longhorn-system';
const NOW = '2026-11-21T12:00:00Z';

describe('a node whose data disk outlives its VM', () => {
  let world: StorageWorld;
  let w1: NodeSteps;

  beforeEach(() => {
    world = new StorageWorld();
    w1 = new NodeSteps(world, KEPT);
  });

  const inputs = (): LifecycleInputs => world.inputs('w1', KEPT);
  const change = (path: string, parts: object): void =>
    world.kubernetes.put(path, { ...world.kubernetes.at(path), ...parts });
  const boot = (bootID: string): void => {
    const { status } = world.kubernetes.at('/api/v1/nodes/w1');
    change('/api/v1/nodes/w1', { status: { ...status, nodeInfo: { ...status.nodeInfo, bootID } } });
  };
  const lease = (key: string): string | undefined => world.lease()?.metadata.annotations[`prox-ops.io/${key}`];

  describe('gets pods again only with the data that it had', () => {
    const expected = /not found on scsi1 of VM 8011 \(local-lvm:vm-9001-disk-0\)/;
    beforeEach(async () => {
      Object.assign(world.machine('w1'), { dataDisk: 'a1', userVolumes: ['data'] });
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      boot('boot-2');
    });
    const isCordoned = (): boolean => world.node('w1').spec?.unschedulable === true;

    for (const [found, disk] of [
      ['no disk', undefined],
      ['another disk', 'b1'],
    ])
      it(`not with ${found}`, async () => {
        world.machine('w1').dataDisk = disk;
        await expectStepError(w1.join('evacuation'), expected, /missing: a1; present/, /lease is still held/);
        await expectStepError(w1.join('drain'), expected);
        assert.equal(isCordoned(), true);
        world.machine('w1').dataDisk = 'a1';
        await w1.join('drain', 'turn');
        assert.equal(isCordoned(), false);
      });

    it('not while an empty directory takes the place of a volume', async () => {
      world.machine('w1').unmounted = true;
      await expectStepError(w1.join('evacuation', 'drain'), expected, /Talos has not mounted \/var\/mnt\/data/);
      assert.equal(isCordoned(), true);
    });

    it('not if Kubernetes has not noticed that its machine was off', async () => {
      boot('boot-w1');
      world.machine('w1').dataDisk = undefined;
      await expectStepError(w1.join('drain'), expected);
      assert.equal(isCordoned(), true);
    });

    it('as soon as a disk is found that arrives late', async () => {
      world.machine('w1').dataDisk = undefined;
      world.clock.after(60_000, () => (world.machine('w1').dataDisk = 'a1'));
      const start = world.clock.now();
      await w1.join('evacuation', 'drain');
      assert.ok(world.clock.now() - start >= 60_000);
      assert.equal(isCordoned(), false);
    });
  });

  it('returns although Proxmox and Talos do not answer, if its machine was never turned off', async () => {
    Object.assign(world.machine('w1'), { dataDisk: 'a1', userVolumes: ['data'] });
    await w1.leave('turn', 'drain');
    world.machine('w1').reachable = false;
    world.proxmox.vm = () => Promise.reject(new ProxmoxError('no answer within 15 s'));
    await w1.join('drain');
    assert.equal(world.node('w1').spec?.unschedulable, undefined);
  });

  it('gets an empty disk on another host, also if a killed run had planned to keep it', async () => {
    Object.assign(world.machine('w1'), { dataDisk: 'a1', userVolumes: ['data'] });
    await w1.leave('turn', 'drain');
    w1.nextRun();
    w1.run.ctx.change = { action: 'replace', next: { node: { ...inputs().node, host: 'pve2' } } };
    await w1.leave('turn', 'drain', 'evacuation', 'gate');
    world.machine('w1').dataDisk = 'b1';
    boot('boot-2');
    await w1.join('evacuation', 'drain', 'turn');
    assert.equal(world.node('w1').spec?.unschedulable, undefined);
  });

  it('is not drained if its disk would not outlive its VM, or a snapshot includes it', async () => {
    const snapshots = [{ name: 'before-upgrade' }, { name: 'current' }];
    world.proxmox.answers.set('/snapshot', snapshots);
    await expectStepError(w1.leave('turn'), /vm-9001-disk-0/, /qm delsnapshot 8011 before-upgrade/);
    world.proxmox.answers.set('/snapshot', snapshots.slice(1));
    world.proxmox.answers.set('/cluster/resources?type=vm', []);
    await expectStepError(w1.leave('turn'), /vm-9001-disk-0/, /qm create 9001 .*qm disk rescan --vmid 9001/);
    assert.deepEqual([world.proxmox.writes, lease('node')], [[], undefined]);
  });

  it('does not attach its disk to a foreign VM that has its id', async () => {
    await w1.leave('turn', 'drain', 'evacuation', 'gate');
    world.proxmox.add(8011, 'accounting');
    const before = [...world.proxmox.writes];
    await expectStepError(w1.join('drain'), /VM 8011 .*accounting/);
    assert.deepEqual(world.proxmox.writes, before);
  });

  describe('with LINSTOR', () => {
    beforeEach(() => {
      world.linstor.replica('pvc-1', 'w1', 100);
      world.linstor.replica('pvc-1', 'w2', 100);
      world.linstor.setFree('w3', 200 * 2 ** 20);
    });

    const diskState = (node: string, disk: string): void =>
      world.linstor.report(node === 'w3' ? 'pvc-2' : 'pvc-1', node, { disk });
    const held = (): unknown[] => [
      world.linstor.properties['BalanceResourcesEnabled'],
      world.linstor.find('w1').props['DrbdOptions/AutoEvictAllowEviction'],
    ];

    it('leaves with its replicas: LINSTOR neither evacuates nor evicts it', async () => {
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      assert.deepEqual(world.linstor.writes, []);
      assert.deepEqual(world.linstor.on('w1'), ['pvc-1']);
      assert.deepEqual(held(), ['false', 'false']);
      assert.match(world.log, /1 copy \(LINSTOR, 100\.0 GiB\)/);
    });

    it('returns when only the changed data was copied, and restores the properties', async () => {
      world.linstor.find('w1').props['DrbdOptions/AutoEvictAllowEviction'] = 'True';
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      diskState('w1', 'SyncTarget(99.00%)');
      await w1.join('evacuation', 'drain');
      assert.equal(world.node('w1').spec?.unschedulable, undefined, 'uncordoned before its copies are complete');
      for (const percent of [1, 2, 3, 4])
        world.clock.after(percent * 1_200_000, () =>
          diskState('w1', percent === 4 ? 'UpToDate' : `SyncTarget(99.${percent * 20}%)`),
        );
      const start = world.clock.now();
      const found = (await w1.join('turn')) as { copied: string };
      assert.ok(world.clock.now() - start >= 4_800_000, 'no time limit while data is copied');
      // One percent of the volume, with the metadata of DRBD.
      assert.equal(Number(found.copied), Math.round((100 * 2 ** 30 + 24 * 2 ** 20) / 100));
      assert.deepEqual(held(), [undefined, 'True']);
      assert.deepEqual(world.linstor.writes, []);
      assert.equal(lease('node'), undefined);
    });

    it('stops when nothing is copied any more, and is not rolled back for it', async () => {
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      diskState('w1', 'SyncTarget(50.00%)');
      await w1.join('evacuation', 'drain');
      await expectStepError(w1.join('turn'), /copies on w1 .*no progress for 1800 s/, /lease is still held/);
      assert.equal(lease('fault'), undefined);
    });

    it('waits until the other replica is complete, right before the VM is deleted', async () => {
      await w1.leave('turn', 'drain', 'evacuation');
      diskState('w2', 'SyncTarget(50.00%)');
      world.clock.after(600_000, () => diskState('w2', 'UpToDate'));
      const start = world.clock.now();
      const cause = await w1.textOf('linstor-syncing');
      await w1.leave('gate');
      assert.ok(world.clock.now() - start >= 600_000 && world.log.includes(cause));
    });

    for (const status of ['ONLINE', 'OFFLINE'])
      it(`keeps its VM while a volume is faulty that it has no copy of, if its satellite is ${status}`, async () => {
        for (const node of ['w2', 'w3']) world.linstor.replica('pvc-2', node, 100);
        await w1.leave('turn', 'drain', 'evacuation');
        world.linstor.find('w1').connection_status = status;
        diskState('w3', 'Inconsistent');
        await w1.refuses('gate', 'linstor-replica-faulty', /1800 s.*pvc-2 on w3: Inconsistent/);
        assert.deepEqual(world.proxmox.writes, []);
        diskState('w3', 'UpToDate');
        await w1.leave('gate');
      });

    it('is replaced if its machine is dead: then its replicas are faulty until it returns', async () => {
      world.linstor.find('w1').connection_status = 'OFFLINE';
      world.ready('w1', false);
      await w1.leave('turn', 'evacuation');
      assert.deepEqual(world.linstor.writes, []);
    });

    it('is refused while a pod on another node uses the only replica', async () => {
      world.linstor.forget('pvc-1', 'w2');
      world.linstor.replica('pvc-1', 'w3', 0, { flags: ['DISKLESS'], inUse: true });
      await w1.refuses('turn', 'linstor-used-remotely', /on w3 .*pvc-1/, /lease was released/);
      assert.deepEqual(held(), [undefined, undefined]);
    });

    it('is refused if DRBD would stop the IO of a volume', async () => {
      world.linstor.model.cluster.definition('pvc-1')!.props['DrbdOptions/Resource/quorum'] = 'majority';
      await w1.refuses('turn', 'linstor-quorum-lost', /1 of its 2/);
      world.linstor.replica('pvc-1', 'w3', 0, { flags: ['DISKLESS', 'TIE_BREAKER'] });
      await w1.leave('turn');
    });

    it('does not count on the vote of a diskless client', async () => {
      const { cluster } = world.linstor.model;
      cluster.definition('pvc-1')!.props['DrbdOptions/Resource/quorum'] = 'majority';
      world.linstor.replica('pvc-1', 'w3', 0, { flags: ['DISKLESS'] });
      cluster.replica('pvc-1', 'w3')!.layerFlags.push('CLIENT');
      await w1.refuses('turn', 'linstor-quorum-lost', /1 of its 2/);
    });

    it('is evacuated if its pool is a directory on the system disk, also after an interrupted reboot', async () => {
      const pools = world.linstor.pools.bind(world.linstor);
      const props = { 'StorDriver/StorPoolName': '/var/lib/piraeus-datastore/pool1' };
      world.linstor.pools = async () =>
        (await pools()).map((pool) => ({ ...pool, provider_kind: 'FILE_THIN', props: { ...pool.props, ...props } }));
      await world.clock.run(leave('turn', inputs(), { ...w1.run.ctx, change: { action: 'reboot' } }, w1.run.deps));
      await w1.leave('drain', 'evacuation');
      assert.deepEqual(world.linstor.writes, []);
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      assert.deepEqual(world.linstor.writes, ['evacuate w1']);
    });

    it('is evacuated if its VM has no data disk yet, which only its next VM gets', async () => {
      world.proxmox.answers.set('/qemu/8011/config', { virtio1: 'local-lvm:vm-8011-disk-1,size=100G' });
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      assert.deepEqual([world.linstor.on('w1'), world.proxmox.writes], [[], []]);
    });

    it('is evacuated if it leaves for good', async () => {
      await world.clock.run(repeatLeave(inputs(), { action: 'remove' }, w1.run));
      assert.deepEqual(world.linstor.writes, ['evacuate w1']);
    });

    it('keeps its empty storage pool, because the data disk is missing', async () => {
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      world.linstor.blankDisks('w1');
      await expectStepError(w1.join('evacuation'), /LINSTOR shows no capacity/, /the data disk/);
      assert.deepEqual(world.linstor.writes, []);
    });

    it('restores the properties when its drain is undone, also in the next run', async () => {
      await w1.leave('turn', 'drain');
      w1.nextRun();
      await w1.join('evacuation', 'drain', 'turn');
      assert.deepEqual(held(), [undefined, undefined]);
    });
  });

  describe('with Longhorn', () => {
    beforeEach(() => {
      world.machine('w1').userVolumes = ['longhorn'];
      const metadata = { namespace: 'longhorn-system' };
      world.kubernetes.put(`${LONGHORN}/settings/replica-replenishment-wait-interval`, { metadata, value: '600' });
      world.kubernetes.put(`${LONGHORN}/settings/node-drain-policy`, { metadata, value: 'block-for-eviction' });
      const volume = { spec: { staleReplicaTimeout: 30 }, status: { state: 'attached', currentNodeID: 'w2' } };
      world.kubernetes.put(`${LONGHORN}/volumes/pvc-1`, { metadata, ...volume });
      replica('w1');
      replica('w2');
    });

    const replica = (node: string, spec: object = {}, diskPath = '/var/mnt/longhorn'): void => {
      const times = { healthyAt: NOW, failedAt: '', lastHealthyAt: NOW };
      world.kubernetes.put(`${LONGHORN}/replicas/pvc-1-r-${node}`, {
        metadata: { namespace: 'longhorn-system' },
        spec: { volumeName: 'pvc-1', volumeSize: String(2 ** 30), nodeID: node, diskPath, ...times, ...spec },
      });
    };
    const settings = (): unknown[] => [
      world.kubernetes.at(`${LONGHORN}/settings/replica-replenishment-wait-interval`).value,
      world.kubernetes.at(`${LONGHORN}/volumes/pvc-1`).spec.staleReplicaTimeout,
      world.kubernetes.at(`${LONGHORN}/settings/node-drain-policy`).value,
    ];
    const USUAL = ['600', 30, 'block-for-eviction'];
    const status = (parts: object): void => {
      const path = `${LONGHORN}/volumes/pvc-1`;
      change(path, { status: { ...world.kubernetes.at(path).status, ...parts } });
    };
    const setting = (name: string, value: string): void => change(`${LONGHORN}/settings/${name}`, { value });

    it('waits for its failed replica, which Longhorn must neither move, replace nor delete meanwhile', async () => {
      await w1.leave('turn');
      assert.deepEqual(settings(), ['3600', 2880, 'allow-if-replica-is-stopped']);
      await w1.leave('drain', 'evacuation', 'gate');
      replica('w1', { healthyAt: '', failedAt: NOW });
      await w1.join('evacuation', 'drain');
      world.clock.after(600_000, () => replica('w1'));
      const start = world.clock.now();
      await w1.join('turn');
      assert.ok(world.clock.now() - start >= 600_000);
      assert.deepEqual(settings(), USUAL);
    });

    it('does not wait for a replica that Longhorn has replaced, because the node was away for too long', async () => {
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      replica('w1', { failedAt: NOW });
      replica('w3');
      status({ robustness: 'healthy' });
      await w1.join('evacuation', 'drain', 'turn');
      assert.deepEqual(settings(), USUAL);
    });

    it('changes nothing if its replicas are on the system disk: Longhorn must copy them again', async () => {
      replica('w1', {}, '/var/lib/longhorn');
      await w1.leave('turn');
      assert.deepEqual(settings(), USUAL);
    });

    it('is removed with a last replica on the system disk once the stack file gives it up', async () => {
      setting('node-drain-policy', 'block-if-contains-last-replica');
      replica('w1', {}, '/var/lib/longhorn');
      replica('w2', { failedAt: NOW });
      world.set({ expendableVolumes: ['longhorn-system/pvc-1@*'] });
      await world.clock.run(
        leave('turn', world.inputs('w1'), { ...w1.run.ctx, change: { action: 'remove' } }, w1.run.deps),
      );
      assert.deepEqual(settings(), ['600', 30, 'allow-if-replica-is-stopped']);
    });

    it('waits while a volume lacks another replica, and would have a single one without this node', async () => {
      status({ robustness: 'degraded' });
      replica('w3', { healthyAt: '', lastHealthyAt: '' });
      world.clock.after(600_000, () => (replica('w3'), status({ robustness: 'healthy' })));
      const start = world.clock.now();
      const cause = await w1.textOf('longhorn-degraded');
      await w1.leave('turn');
      assert.ok(world.clock.now() - start >= 600_000 && world.log.includes(cause));
    });

    it('is refused with the only good replica of an unused volume: Longhorn would return to the old data of the others', async () => {
      status({ state: 'detached', robustness: 'unknown', currentNodeID: '' });
      replica('w2', { failedAt: NOW });
      await w1.refuses('turn', 'longhorn-replicas-outdated');
      world.kubernetes.remove(`${LONGHORN}/replicas/pvc-1-r-w2`);
      await w1.leave('turn');
    });

    it('is not drained any longer if a pod has moved, and uses the last replica from another node', async () => {
      world.kubernetes.remove(`${LONGHORN}/replicas/pvc-1-r-w2`);
      status({ currentNodeID: 'w1' });
      await w1.leave('turn');
      world.pod('instance-manager', 'w1');
      world.kubernetes.onEvict = () => {
        status({ currentNodeID: 'w2' });
        throw new KubernetesError(429, 'TooManyRequests', 'Cannot evict pod', 'POST');
      };
      await w1.refuses('drain', 'longhorn-used-remotely', /on w2 .*pvc-1/);
      assert.doesNotMatch(world.log, /attempt 2 of/);
    });

    it('changes the settings again that a starting manager has restored from the values of Helm', async () => {
      const fromHelm = (): void => setting('replica-replenishment-wait-interval', '600');
      await w1.leave('turn', 'drain', 'evacuation', 'gate');
      replica('w1', { healthyAt: '', failedAt: NOW });
      fromHelm();
      await w1.join('evacuation', 'drain');
      const seen = [settings()[0]];
      world.clock.after(100_000, fromHelm);
      world.clock.after(600_000, () => (seen.push(settings()[0]), replica('w1')));
      await w1.join('turn');
      assert.deepEqual([seen, settings()], [['3600', '3600'], USUAL]);
    });

    it('keeps a value that someone else has set meanwhile', async () => {
      await w1.leave('turn', 'drain');
      setting('replica-replenishment-wait-interval', '1200');
      await w1.join('evacuation', 'drain', 'turn');
      assert.deepEqual(settings(), ['1200', ...USUAL.slice(1)]);
    });
  });
});
