import assert from 'node:assert/strict';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { ProxmoxError } from '../../../operations/src/clients/proxmox/client';
import { expectStepError } from '../support/expectStepError';
import { CONTROL_PLANES, LEASE, RELEASE, World, WORKERS, type Run } from '../support/world';

describe('gate', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World();
    run = world.run('run-1');
  });

  /** Simulates the previous steps. */
  const drained = async (): Promise<void> => {
    await world.opened('w1', run);
    world.node('w1').spec = { unschedulable: true };
  };

  const vm = () => world.proxmox.vms.get(8011) ?? assert.fail();

  describe('the last check before the VM is deleted (I5)', () => {
    beforeEach(drained);

    const check = (): Promise<void> => world.clock.run(leave('gate', world.inputs('w1'), run.ctx, run.deps));

    it('accepts the planned machine', async () => {
      await check();
      assert.match(world.log, /\[w1\] last check: .* can be deleted/);
    });

    it('stops if the data disk that should stay has no holder', async () => {
      const inputs = world.inputs('w1', { keepsDataDisk: true });
      world.proxmox.answers.set('/cluster/resources?type=vm', []);
      world.proxmox.answers.set('/qemu/8011/config', { scsi1: 'local-lvm:vm-1008011-disk-0,size=20G' });
      const deleted = world.clock.run(leave('gate', inputs, run.ctx, run.deps));
      await expectStepError(deleted, /vm-1008011-disk-0.*w1-data.* does not exist/, /qm create 1008011 --name w1-data/);
      assert.deepEqual(world.proxmox.writes, []);
    });

    it('stops if the VM owns a data disk that it cannot give to a holder', async () => {
      const volume = 'local-lvm:vm-8011-disk-1';
      world.proxmox.answers.set('/storage', [{ storage: 'local-lvm' }]);
      world.proxmox.answers.set('/snapshot', [{ name: 'monday' }]);
      world.proxmox.answers.set('/qemu/8011/config', { scsi1: `${volume},size=20G` });
      await expectStepError(check(), /cannot give scsi1 to another VM/, /qm delsnapshot 8011 monday/);
      assert.deepEqual(world.proxmox.writes, []);
    });

    it('stops a direct update at a snapshot, until the stack file names it, and at the next one of that name', async () => {
      world.proxmox.answers.set('/snapshot', [{ name: 'monday', snaptime: 1000 }]);
      const { message } = await expectStepError(check(), /snapshot monday would be deleted/);
      const inputs = world.inputs('w1');
      const settings = { ...inputs.settings, expendableVolumes: [/vmSnapshot:w1\/monday@\w+/.exec(message)![0]] };
      const accepting = () => world.clock.run(leave('gate', { ...inputs, settings }, run.ctx, run.deps));
      await accepting();
      world.proxmox.answers.set('/snapshot', [{ name: 'monday', snaptime: 2000 }]);
      await expectStepError(accepting(), /snapshot monday would be deleted/, /with the id of other data/);
    });

    it('stops if a disk was detached from the VM, whose data nothing in the cluster shows', async () => {
      const detached = 'local-lvm:vm-8011-disk-1';
      world.proxmox.answers.set('/qemu/8011/config', { scsi0: 'local-lvm:vm-8011-disk-0', unused0: detached });
      await expectStepError(check(), /1 detached disk/, /unused0 \(local-lvm:vm-8011-disk-1\)/);
      // Proxmox deletes only disks that belong to the VM.
      world.proxmox.answers.set('/qemu/8011/config', { unused0: 'local-lvm:vm-300-disk-1' });
      await check();
    });

    it('only shuts down a node that leaves for good, so that its data disk gets the last writes', async () => {
      const inputs = world.inputs('w1', { keepsDataDisk: true });
      await world.clock.run(leave('gate', inputs, { ...run.ctx, change: { action: 'remove' } }, run.deps));
      assert.deepEqual(world.proxmox.writes, ['POST /nodes/pve1/qemu/8011/status/shutdown?timeout=120&forceStop=1']);
    });

    it('ignores the case of a UUID', async () => {
      await world.clock.run(leave('gate', world.inputs('w1', { uuid: vm().uuid.toUpperCase() }), run.ctx, run.deps));
    });

    for (const [what, change] of [
      ['name', { name: 'database' }],
      ['UUID', { uuid: 'ffffffff-0000-4000-8000-000000000000' }],
      ['UUID (none)', { uuid: '' }],
    ] as const) {
      it(`refuses a VM with the same id, but another ${what}`, async () => {
        Object.assign(vm(), change);
        await expectStepError(check(), /VM 8011 is another machine than w1: it /, /prox-ops status/);
      });
    }

    it('refuses a stranger with the id, unless its caller lets the state forget the VM', async () => {
      Object.assign(vm(), { name: 'database', uuid: 'ffffffff-0000-4000-8000-000000000000' });
      await expectStepError(check(), /VM 8011 is another machine than w1: it is database/, /prox-ops status/);
      await world.clock.run(
        leave(
          'gate',
          world.inputs('w1'),
          { ...run.ctx, change: { action: 'replace', forgetsTakenId: true } },
          run.deps,
        ),
      );
      assert.deepEqual(world.proxmox.writes, []);
    });

    it('refuses a VM that was moved to another host, and reports the right host', async () => {
      Object.assign(vm(), { host: 'pve2' });
      await expectStepError(check(), /VM 8011 \(w1\).* from pve1 to pve2/, /prox-ops roll\n.* on pve2/);
    });

    it('does not delete the VM of a node that was restored', async () => {
      world.node('w1').spec = {};
      await expectStepError(check(), /w1 is not cordoned/, /abort w1/);
    });

    it('evicts a pod that returned to the cordoned node', async () => {
      world.pod('web', 'w1');
      await check();
      assert.deepEqual(
        world.kubernetes.writes.filter((line) => line.endsWith('/eviction')),
        ['POST /api/v1/namespaces/default/pods/web/eviction'],
      );
    });

    it('does not delete a VM with a pod that must not be evicted', async () => {
      world.pod('alone', 'w1', { metadata: { ownerReferences: [] } });
      await expectStepError(check(), /1 pod must not be evicted/, /default\/alone/);
    });

    it('does not delete the VM if another run took the lease during the check', async () => {
      const { memberships } = world.proxmox;
      memberships.of.set(8011, { ha: { sid: 'vm:8011' } });
      memberships.managed.add(8011);
      world.clock.after(20_000, () => world.kubernetes.remove(LEASE));
      world.clock.after(30_000, () => void memberships.managed.delete(8011));
      await expectStepError(check(), /the lease is free/);
    });

    it('refuses if the Kubernetes node runs on another machine', async () => {
      const node = world.kubernetes.at('/api/v1/nodes/w1');
      node.status.nodeInfo.systemUUID = 'ffffffff-0000-4000-8000-000000000000';
      await expectStepError(check(), /it runs on ffffffff/);
    });

    it('does not delete a machine with a guarded replica (I3)', async () => {
      world.linstor.replica('pvc-1', 'w1');
      world.linstor.replica('pvc-1', 'w2');
      await expectStepError(check(), /w1 still has a replica of pvc-1/, /prox-ops roll/);
    });

    it('fails if LINSTOR does not answer', async () => {
      world.linstor.down = true;
      await expectStepError(check(), /the LINSTOR controller has not answered/);
    });

    it('accepts a VM that is already deleted, and reports it', async () => {
      world.proxmox.vms.delete(8011);
      await check();
      assert.match(world.log, /its VM is already gone/);
    });

    it('fails if the VM is not listed and its host is offline', async () => {
      world.proxmox.vms.delete(8011);
      world.proxmox.offline.add('pve1');
      await expectStepError(check(), /pve1 is offline.*\nNext: start pve1.*docs\/outages/);
    });

    it('fails if the host does not answer', async () => {
      world.proxmox.vm = () =>
        Promise.reject(new ProxmoxError('GET /nodes/pve1/qemu/8011/config: 595 No route to host'));
      await expectStepError(check(), /595 No route to host/);
    });

    it('names the command that stores the current API token if Proxmox does not know the old one', async () => {
      world.proxmox.vm = () => Promise.reject(new ProxmoxError('GET /cluster/resources: 401 no such token', 401));
      await expectStepError(check(), /401 no such token.*\nNext: .*token: npx prox-ops up\n/);
    });
  });

  describe('join', () => {
    const joinNode = (node = 'w1'): Promise<unknown> =>
      world.clock.run(join('gate', world.inputs(node), run.ctx, run.deps));
    const left = async (): Promise<void> => {
      await drained();
      await world.clock.run(leave('gate', world.inputs('w1'), run.ctx, run.deps));
    };
    const BOOTING = { stage: 'booting' };
    const machine = (): ReturnType<World['machine']> => world.machine('w1');

    it('succeeds if Talos runs, the versions match and the node is Ready', async () => {
      assert.deepEqual(await joinNode(), { talos: 'v1.13.0', kubelet: 'v1.36.3' });
      assert.deepEqual(world.kubernetes.writes, []);
    });

    it('reports what it waits for', async () => {
      machine().reachable = false;
      world.ready('w1', false);
      world.clock.after(10_000, () => Object.assign(machine(), { reachable: true, status: BOOTING }));
      world.clock.after(20_000, () => (machine().status = {}));
      world.clock.after(30_000, () => world.ready('w1', true));
      await joinNode();
      for (const line of [
        'its Talos API does not answer',
        'Talos is booting',
        'the node is not Ready yet (kubelet is down)',
      ]) {
        assert.ok(world.log.includes(line), line);
      }
      assert.doesNotMatch(world.log, /connection refused/);
    });

    it('has the error of talosctl after a timeout, and does not deny that the VM was created', async () => {
      machine().reachable = false;
      await assert.rejects(joinNode(), /connection refused[^]*Its machine is kept/);
    });

    it('ignores a Node object that still describes the old machine', async () => {
      machine().vm.bootId = 'new-boot';
      const node = world.kubernetes.at('/api/v1/nodes/w1');
      world.clock.after(40_000, () => {
        node.status.nodeInfo.bootID = 'new-boot';
        world.kubernetes.put('/api/v1/nodes/w1', node);
      });
      const start = world.clock.now();
      await joinNode();
      assert.ok(world.clock.now() - start >= 40_000);
      assert.match(world.log, /its new kubelet has not reported yet/);
    });

    it('fails immediately for another Talos version, schematic or kubelet', async () => {
      const start = world.clock.now();
      machine().version = 'v1.12.0';
      await expectStepError(joinNode(), /runs Talos v1\.12\.0 instead of v1\.13\.0/, /run the same command again/);
      machine().vm.release = { ...RELEASE, schematic: 'other' };
      await expectStepError(joinNode(), /instead of abc123/, /other/);
      machine().vm.release = RELEASE;
      world.kubernetes.at('/api/v1/nodes/w1').status.nodeInfo.kubeletVersion = 'v1.35.0';
      await expectStepError(joinNode(), /runs kubelet v1\.35\.0 instead of v1\.36\.3/);
      assert.ok(world.clock.now() - start < 5_000);
    });

    it('fails soon if the machine stays in maintenance mode, and names where to look', async () => {
      machine().vm.stage = 'maintenance';
      const start = world.clock.now();
      await expectStepError(joinNode(), /stays in maintenance mode.*console/);
      assert.ok(world.clock.now() - start <= 15_000);
    });

    it('waits for a machine that is about to leave maintenance mode', async () => {
      machine().vm.stage = 'maintenance';
      world.clock.after(5_000, () => (machine().vm.stage = 'running'));
      const start = world.clock.now();
      await joinNode();
      assert.ok(world.clock.now() - start >= 5_000);
      assert.deepEqual(world.talos.writes, []);
    });

    it('reboots a stalled machine through Talos', async () => {
      await left();
      machine().status = BOOTING;
      world.talos.onReboot = () => world.clock.after(20_000, () => (machine().status = {}));
      await joinNode();
      assert.deepEqual(world.talos.writes, ['reboot 10.0.1.1 powercycle']);
      assert.match(world.log, /Talos is booting.*reboot 1 of 2, mode powercycle/);
    });

    it('fails after maxRemediations reboots, within nodeReadyTimeout', async () => {
      await left();
      machine().status = BOOTING;
      const start = world.clock.now();
      await expectStepError(joinNode(), /600 s.* 2 reboots: Talos is booting/, /prox-ops rollback/);
      assert.equal(world.talos.writes.length, 2);
      assert.ok(world.clock.now() - start <= 610_000);
      // Only then the driver may roll it back.
      const { annotations } = world.lease()?.metadata ?? {};
      assert.match(annotations?.['prox-ops.io/fault'] ?? '', /Talos is booting/);
    });

    it('does not reboot a machine whose API does not answer', async () => {
      await left();
      machine().reachable = false;
      await expectStepError(joinNode(), /connection refused/);
      assert.deepEqual(world.talos.writes, []);
      assert.match(world.log, /cannot be rebooted through Talos/);
    });

    it('never reboots a node that prox-ops has not drained', async () => {
      machine().status = BOOTING;
      await expectStepError(joinNode(), /600 s \(rollout\.nodeReadyTimeout\): Talos/);
      assert.deepEqual(world.talos.writes, []);
    });

    describe('if the operator installs the network (cni: none)', () => {
      const NO_CNI =
        'container runtime network not ready: reason:NetworkPluginNotReady message:cni plugin not initialized';
      const joinWith = (ownCni: boolean): Promise<unknown> =>
        world.clock.run(join('gate', { ...world.inputs('w1'), ownCni }, run.ctx, run.deps));

      beforeEach(() => {
        for (const node of [...CONTROL_PLANES, ...WORKERS]) world.ready(node, false, NO_CNI);
        machine().status = { ready: false, unmet: ['nodeReady: node "w1" is not ready'] };
      });

      it('does not wait until nodes are Ready in a first build, and reports the next step', async () => {
        const found = (await joinWith(true)) as { network?: string };
        assert.equal(found.network, 'waiting for your CNI');
        assert.match(world.log, /waiting for your CNI/);
      });

      it('waits in any other cluster', async () => {
        await expectStepError(joinWith(false), /600 s \(rollout\.nodeReadyTimeout\)/);
      });

      it('waits if the cluster already has a network', async () => {
        world.ready('c1', true);
        await expectStepError(joinWith(true), /600 s \(rollout\.nodeReadyTimeout\)/);
      });

      it('waits for a replaced node', async () => {
        await left();
        await expectStepError(joinWith(true), /600 s \(rollout\.nodeReadyTimeout\)/);
      });
    });

    it('tolerates a Kubernetes API that does not answer for a while', async () => {
      await left();
      world.clock.after(1, () => void (world.kubernetes.down = true));
      machine().status = BOOTING;
      world.clock.after(30_000, () => (machine().status = {}));
      world.clock.after(60_000, () => void (world.kubernetes.down = false));
      await joinNode();
    });
  });
});
