import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join, KubernetesError, leave, type LifecycleInputs, type LifecycleStep } from '../../../operations/src/index';
import { ProxmoxError } from '../../../operations/src/clients/proxmox/client';
import { repeatLeave } from '../../../operations/src/lifecycle/interrupted';
import { StorageWorld } from '../storage/world';
import { expectStepError } from '../support/expectStepError';
import type { Run } from '../support/world';

const LONGHORN = '/apis/longhorn.io/v1beta2/namespaces/longhorn-system';
const NOW = '2026-11-21T12:00:00Z';

describe('a node whose data disk outlives its VM', () => {
  let world: StorageWorld;
  let run: Run;

  beforeEach(() => {
    world = new StorageWorld();
    run = world.run('run-1');
  });

  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  const inputs = (): LifecycleInputs => world.inputs('w1', { keepsDataDisk: true });
  const leaveBy = async (...steps: LifecycleStep[]): Promise<void> => {
    for (const step of steps) await world.clock.run(leave(step, inputs(), run.ctx, run.deps));
  };
  const joinBy = async (...steps: LifecycleStep[]): Promise<unknown> => {
    let found: unknown;
    for (const step of steps) found = await world.clock.run(join(step, inputs(), run.ctx, run.deps));
    return found;
  };
  const boot = (bootID: string): void => {
    const path = '/api/v1/nodes/w1';
    const { status, ...node } = world.kubernetes.at(path);
    world.kubernetes.put(path, { ...node, status: { ...status, nodeInfo: { ...status.nodeInfo, bootID } } });
  };
  const lease = (key: string): string | undefined => world.lease()?.metadata.annotations[`prox-ops.io/${key}`];

  describe('gets pods again only with the data that it had', () => {
    const expected = /The data of w1 was not found on scsi1 of VM 8011 \(local-lvm:vm-9001-disk-0\)/;
    beforeEach(async () => {
      Object.assign(world.machine('w1'), { dataDisk: 'a1', userVolumes: ['data'] });
      await leaveBy('turn', 'drain', 'evacuation', 'gate');
      boot('boot-2');
    });
    const isCordoned = (): boolean => world.node('w1').spec?.unschedulable === true;

    for (const [found, disk] of [
      ['no disk', undefined],
      ['another disk', 'b1'],
    ])
      it(`not with ${found}`, async () => {
        world.machine('w1').dataDisk = disk;
        await expectStepError(
          joinBy('evacuation'),
          expected,
          /its data disk lacks the UUIDs that it had \(missing: a1; present/,
          /lease is still held/,
        );
        await expectStepError(joinBy('drain'), expected);
        assert.equal(isCordoned(), true);
        world.machine('w1').dataDisk = 'a1';
        await joinBy('drain', 'turn');
        assert.equal(isCordoned(), false);
      });

    it('not while an empty directory takes the place of a volume', async () => {
      world.machine('w1').unmounted = true;
      await expectStepError(joinBy('evacuation', 'drain'), expected, /Talos has not mounted \/var\/mnt\/data/);
      assert.equal(isCordoned(), true);
    });

    it('not if Kubernetes has not noticed that its machine was off', async () => {
      boot('boot-w1');
      world.machine('w1').dataDisk = undefined;
      await expectStepError(joinBy('drain'), expected);
      assert.equal(isCordoned(), true);
    });

    it('as soon as a disk is found that arrives late', async () => {
      world.machine('w1').dataDisk = undefined;
      world.clock.after(60_000, () => (world.machine('w1').dataDisk = 'a1'));
      const start = world.clock.now();
      await joinBy('evacuation', 'drain');
      assert.ok(world.clock.now() - start >= 60_000);
      assert.equal(isCordoned(), false);
    });
  });

  it('returns although Proxmox and Talos do not answer, if its machine was never turned off', async () => {
    Object.assign(world.machine('w1'), { dataDisk: 'a1', userVolumes: ['data'] });
    await leaveBy('turn', 'drain');
    world.machine('w1').reachable = false;
    world.proxmox.vm = () => Promise.reject(new ProxmoxError('no answer within 15 s'));
    await joinBy('drain');
    assert.equal(world.node('w1').spec?.unschedulable, undefined);
  });

  it('gets an empty disk on another host, also if a killed run had planned to keep it', async () => {
    Object.assign(world.machine('w1'), { dataDisk: 'a1', userVolumes: ['data'] });
    await leaveBy('turn', 'drain');
    world.proofs.set('run-1', true);
    run = world.run('run-2');
    run.ctx.successor = { ...inputs().node, host: 'pve2' };
    await leaveBy('turn', 'drain', 'evacuation', 'gate');
    world.machine('w1').dataDisk = 'b1';
    boot('boot-2');
    await joinBy('evacuation', 'drain', 'turn');
    assert.equal(world.node('w1').spec?.unschedulable, undefined);
  });

  it('is not drained if its disk would not outlive its VM, or a snapshot includes it', async () => {
    const snapshots = [{ name: 'before-upgrade' }, { name: 'current' }];
    world.proxmox.answers.set('/snapshot', snapshots);
    const included = /VM 8011 has 1 snapshot of the data disk of w1 \(local-lvm:vm-9001-disk-0\)/;
    await expectStepError(leaveBy('turn'), included, /before-upgrade/, /qm delsnapshot 8011 before-upgrade/);
    world.proxmox.answers.set('/snapshot', snapshots.slice(1));
    world.proxmox.answers.set('/cluster/resources?type=vm', []);
    await expectStepError(
      leaveBy('turn'),
      /local-lvm:vm-9001-disk-0/,
      /that keeps it does not exist/,
      /qm disk rescan --vmid 9001/,
    );
    assert.deepEqual([world.proxmox.writes, lease('node')], [[], undefined]);
  });

  it('does not attach its disk to a foreign VM that has its id', async () => {
    await leaveBy('turn', 'drain', 'evacuation', 'gate');
    world.proxmox.vms.set(8011, { vmid: 8011, name: 'accounting', host: 'pve1', uuid: '' });
    const before = [...world.proxmox.writes];
    await expectStepError(
      joinBy('drain'),
      /VM 8011 is another machine: it is accounting/,
      /find out whose machine it is/,
    );
    assert.deepEqual(world.proxmox.writes, before);
  });

  describe('with LINSTOR', () => {
    beforeEach(() => {
      world.linstor.replica('pvc-1', 'w1', 100);
      world.linstor.replica('pvc-1', 'w2', 100);
    });

    const diskState = (node: string, disk_state: string): void => {
      const replica = world.linstor.list.find(({ node_name }) => node_name === node);
      Object.assign(replica?.volumes?.[0] ?? {}, { state: { disk_state } });
    };
    const held = (): unknown[] => [
      world.linstor.properties['BalanceResourcesEnabled'],
      world.linstor.find('w1').props?.['DrbdOptions/AutoEvictAllowEviction'],
    ];

    it('leaves with its replicas: LINSTOR neither evacuates nor evicts it', async () => {
      await leaveBy('turn', 'drain', 'evacuation', 'gate');
      assert.deepEqual(world.linstor.writes, []);
      assert.deepEqual(world.linstor.on('w1'), ['pvc-1']);
      assert.deepEqual(held(), ['false', 'false']);
      assert.match(world.log, /its data disk keeps 1 copy \(LINSTOR, 100\.0 GiB\)/);
    });

    it('returns when only the changed data was copied, and restores the properties', async () => {
      world.linstor.find('w1').props = { 'DrbdOptions/AutoEvictAllowEviction': 'True' };
      await leaveBy('turn', 'drain', 'evacuation', 'gate');
      diskState('w1', 'SyncTarget(99.00%)');
      await joinBy('evacuation', 'drain');
      assert.equal(world.node('w1').spec?.unschedulable, undefined, 'uncordoned before its copies are complete');
      for (const percent of [1, 2, 3, 4])
        world.clock.after(percent * 1_200_000, () =>
          diskState('w1', percent === 4 ? 'UpToDate' : `SyncTarget(99.${percent * 20}%)`),
        );
      const start = world.clock.now();
      const found = (await joinBy('turn')) as { copied: string };
      assert.ok(world.clock.now() - start >= 4_800_000, 'no time limit while data is copied');
      assert.equal(Number(found.copied), Math.round(2 ** 30));
      assert.deepEqual(held(), [undefined, 'True']);
      assert.deepEqual(world.linstor.writes, []);
      assert.equal(lease('node'), undefined);
    });

    it('stops when nothing is copied any more, and is not rolled back for it', async () => {
      await leaveBy('turn', 'drain', 'evacuation', 'gate');
      diskState('w1', 'SyncTarget(50.00%)');
      await joinBy('evacuation', 'drain');
      await expectStepError(
        joinBy('turn'),
        /The copies on w1 are not complete/,
        /no progress for 1800 s/,
        /lease is still held/,
      );
      assert.equal(lease('fault'), undefined);
    });

    it('waits until the other replica is complete, right before the VM is deleted', async () => {
      await leaveBy('turn', 'drain', 'evacuation');
      diskState('w2', 'SyncTarget(50.00%)');
      world.clock.after(600_000, () => diskState('w2', 'UpToDate'));
      const start = world.clock.now();
      await leaveBy('gate');
      assert.ok(world.clock.now() - start >= 600_000);
      assert.match(world.log, /its replicas on other nodes are not UpToDate/);
    });

    it('keeps its VM while another volume is faulty, which it has no copy of', async () => {
      world.linstor.replica('pvc-2', 'w2', 100);
      world.linstor.replica('pvc-2', 'w3', 100);
      await leaveBy('turn', 'drain', 'evacuation');
      diskState('w3', 'Inconsistent');
      await expectStepError(leaveBy('gate'), /no progress for 1800 s/, /pvc-2 on w3: Inconsistent/);
      assert.deepEqual(world.proxmox.writes, []);
      diskState('w3', 'UpToDate');
      await leaveBy('gate');
    });

    it('is replaced if its machine is dead: then its replicas are faulty until it returns', async () => {
      const [dead, alive] = world.linstor.list;
      delete dead?.state;
      Object.assign(alive ?? {}, {
        layer_object: { type: 'DRBD', drbd: { connections: { w1: { connected: false, message: 'Connecting' } } } },
      });
      world.linstor.find('w1').connection_status = 'OFFLINE';
      world.ready('w1', false);
      await leaveBy('turn', 'evacuation');
      assert.deepEqual(world.linstor.writes, []);
    });

    it('keeps its VM while another volume is faulty, also if its own machine is off', async () => {
      world.linstor.replica('pvc-2', 'w2', 100);
      world.linstor.replica('pvc-2', 'w3', 100);
      await leaveBy('turn', 'drain', 'evacuation');
      world.linstor.find('w1').connection_status = 'OFFLINE';
      diskState('w3', 'Inconsistent');
      await expectStepError(leaveBy('gate'), /pvc-2 on w3: Inconsistent/);
      assert.deepEqual(world.proxmox.writes, []);
    });

    it('is refused while a pod on another node uses the only replica', async () => {
      world.linstor.list = world.linstor.list.filter(({ node_name }) => node_name === 'w1');
      world.linstor.replica('pvc-1', 'w3', 0, { flags: ['DISKLESS'], state: { in_use: true } });
      await expectStepError(
        leaveBy('turn'),
        /A pod on w3 would lose access .* its only replica is on w1/,
        /rollout lease was released/,
      );
      assert.deepEqual(held(), [undefined, undefined]);
    });

    it('is refused if DRBD would stop the IO of a volume', async () => {
      const definitions = world.linstor.definitions.bind(world.linstor);
      world.linstor.definitions = async () =>
        (await definitions()).map((one) => ({ ...one, props: { 'DrbdOptions/Resource/quorum': 'majority' } }));
      await expectStepError(leaveBy('turn'), /1 of its 2 replicas would stay connected, which is no quorum/);
      world.linstor.replica('pvc-1', 'w3', 0, { flags: ['DISKLESS', 'TIE_BREAKER'] });
      const breaker = world.linstor.list.at(-1)?.volumes?.[0];
      Object.assign(breaker ?? {}, { state: { disk_state: 'Diskless' } });
      await leaveBy('turn');
    });

    it('is evacuated if its pool is a directory on the system disk, also after an interrupted reboot', async () => {
      const pools = world.linstor.pools.bind(world.linstor);
      const props = { 'StorDriver/StorPoolName': '/var/lib/piraeus-datastore/pool1' };
      world.linstor.pools = async () =>
        (await pools()).map((pool) => ({ ...pool, provider_kind: 'FILE_THIN', props: { ...pool.props, ...props } }));
      await world.clock.run(leave('turn', inputs(), { ...run.ctx, keepsVm: true }, run.deps));
      await leaveBy('drain', 'evacuation');
      assert.deepEqual(world.linstor.writes, []);
      await leaveBy('turn', 'drain', 'evacuation', 'gate');
      assert.deepEqual(world.linstor.writes, ['evacuate w1']);
    });

    it('is evacuated if its VM has no data disk yet, which only its next VM gets', async () => {
      world.proxmox.answers.set('/qemu/8011/config', { virtio1: 'local-lvm:vm-8011-disk-1,size=100G' });
      await leaveBy('turn', 'drain', 'evacuation', 'gate');
      assert.deepEqual([world.linstor.on('w1'), world.proxmox.writes], [[], []]);
    });

    it('is evacuated if it leaves for good', async () => {
      const { ctx, deps } = run;
      await world.clock.run(repeatLeave(inputs(), { ctx, deps }));
      assert.deepEqual(world.linstor.writes, ['evacuate w1']);
    });

    it('keeps its empty storage pool, because the data disk is missing', async () => {
      await leaveBy('turn', 'drain', 'evacuation', 'gate');
      world.linstor.blankDisks.add('w1');
      await expectStepError(joinBy('evacuation'), /LINSTOR shows no capacity/, /the data disk/);
      assert.deepEqual(world.linstor.writes, []);
    });

    it('restores the properties when its drain is undone, also in the next run', async () => {
      await leaveBy('turn', 'drain');
      world.proofs.set('run-1', true);
      run = world.run('run-2');
      await joinBy('evacuation', 'drain', 'turn');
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
    const status = (robustness: string): void => {
      const path = `${LONGHORN}/volumes/pvc-1`;
      const volume = world.kubernetes.at(path);
      world.kubernetes.put(path, { ...volume, status: { ...volume.status, robustness } });
    };

    it('waits for its failed replica, which Longhorn must neither move, replace nor delete meanwhile', async () => {
      await leaveBy('turn');
      assert.deepEqual(settings(), ['3600', 2880, 'allow-if-replica-is-stopped']);
      await leaveBy('drain', 'evacuation', 'gate');
      replica('w1', { healthyAt: '', failedAt: NOW });
      await joinBy('evacuation', 'drain');
      world.clock.after(600_000, () => replica('w1'));
      const start = world.clock.now();
      await joinBy('turn');
      assert.ok(world.clock.now() - start >= 600_000);
      assert.deepEqual(settings(), USUAL);
    });

    it('does not wait for a replica that Longhorn has replaced, because the node was away for too long', async () => {
      await leaveBy('turn', 'drain', 'evacuation', 'gate');
      replica('w1', { failedAt: NOW });
      replica('w3');
      status('healthy');
      await joinBy('evacuation', 'drain', 'turn');
      assert.deepEqual(settings(), USUAL);
    });

    it('changes nothing if its replicas are on the system disk: Longhorn must copy them again', async () => {
      replica('w1', {}, '/var/lib/longhorn');
      await leaveBy('turn');
      assert.deepEqual(settings(), USUAL);
    });

    it('is removed with a last replica on the system disk once the stack file gives it up', async () => {
      const path = `${LONGHORN}/settings/node-drain-policy`;
      world.kubernetes.put(path, { ...world.kubernetes.at(path), value: 'block-if-contains-last-replica' });
      replica('w1', {}, '/var/lib/longhorn');
      replica('w2', { failedAt: NOW });
      world.set({ expendableVolumes: ['longhorn-system/pvc-1'] });
      await world.clock.run(leave('turn', world.inputs('w1'), { ...run.ctx, successor: null }, run.deps));
      assert.deepEqual(settings(), ['600', 30, 'allow-if-replica-is-stopped']);
    });

    it('waits while a volume lacks another replica, and would have a single one without this node', async () => {
      status('degraded');
      replica('w3', { healthyAt: '', lastHealthyAt: '' });
      world.clock.after(600_000, () => (replica('w3'), status('healthy')));
      const start = world.clock.now();
      await leaveBy('turn');
      assert.ok(world.clock.now() - start >= 600_000);
      assert.match(world.log, /pvc-1: a replica is missing, and only one is healthy on other nodes/);
    });

    it('is refused with the only good replica of an unused volume: Longhorn would return to the old data of the others', async () => {
      const path = `${LONGHORN}/volumes/pvc-1`;
      world.kubernetes.put(path, {
        ...world.kubernetes.at(path),
        status: { state: 'detached', robustness: 'unknown' },
      });
      replica('w2', { failedAt: NOW });
      await expectStepError(leaveBy('turn'), /while w1 is away, because Longhorn would use its outdated replicas/);
      world.kubernetes.remove(`${LONGHORN}/replicas/pvc-1-r-w2`);
      await leaveBy('turn');
    });

    it('is not drained any longer if a pod has moved, and uses the last replica from another node', async () => {
      const path = `${LONGHORN}/volumes/pvc-1`;
      const useFrom = (node: string): void =>
        world.kubernetes.put(path, {
          ...world.kubernetes.at(path),
          status: { state: 'attached', currentNodeID: node },
        });
      world.kubernetes.remove(`${LONGHORN}/replicas/pvc-1-r-w2`);
      useFrom('w1');
      await leaveBy('turn');
      world.pod('instance-manager', 'w1');
      world.kubernetes.onEvict = () => {
        useFrom('w2');
        throw new KubernetesError(429, 'TooManyRequests', 'Cannot evict pod', 'POST');
      };
      await expectStepError(
        leaveBy('drain'),
        /A pod on w2 would lose access .*pvc-1, because its only replica is on w1/,
        /Stop its workload/,
      );
      assert.doesNotMatch(world.log, /attempt 2 of/);
    });

    it('changes the settings again that a starting manager has restored from the values of Helm', async () => {
      const fromHelm = (): void => {
        const path = `${LONGHORN}/settings/replica-replenishment-wait-interval`;
        world.kubernetes.put(path, { ...world.kubernetes.at(path), value: '600' });
      };
      await leaveBy('turn', 'drain', 'evacuation', 'gate');
      replica('w1', { healthyAt: '', failedAt: NOW });
      fromHelm();
      await joinBy('evacuation', 'drain');
      const seen = [settings()[0]];
      world.clock.after(100_000, fromHelm);
      world.clock.after(600_000, () => (seen.push(settings()[0]), replica('w1')));
      await joinBy('turn');
      assert.deepEqual([seen, settings()], [['3600', '3600'], USUAL]);
    });

    it('keeps a value that someone else has set meanwhile', async () => {
      await leaveBy('turn', 'drain');
      const path = `${LONGHORN}/settings/replica-replenishment-wait-interval`;
      world.kubernetes.put(path, { ...world.kubernetes.at(path), value: '1200' });
      await joinBy('evacuation', 'drain', 'turn');
      assert.deepEqual(settings(), ['1200', ...USUAL.slice(1)]);
    });
  });
});
