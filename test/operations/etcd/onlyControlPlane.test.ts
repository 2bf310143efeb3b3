import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join as joinPath } from 'node:path';
import { TalosError } from '../../../operations/src/clients/talos';
import { join } from '../../../operations/src/lifecycle/steps';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { runEnvironment } from '../../../operations/src/runtime/contract/runContext';
import { type LifecycleStep } from '../../../operations/src/runtime/contract/contract';
import { expectStepError } from '../support/expectStepError';
import { snapshotBytes } from '../support/talos';
import { World, type Run } from '../support/world';

const LEAVING: LifecycleStep[] = ['turn', 'drain', 'etcd', 'gate'];

describe('replacing the only control plane', () => {
  let world: World;
  let run: Run;

  beforeEach(() => {
    world = new World(['c1']);
    world.withoutLinstor = true;
    world.env = runEnvironment({ update: { steps: { settings: world.inputs('c1').settings } } });
    run = world.run('run-1');
  });

  afterEach(() => rmSync(world.snapshots, { recursive: true, force: true }));

  const take = (step: LifecycleStep): Promise<void> =>
    world.clock.run(leave(step, world.inputs('c1'), run.ctx, run.deps));
  const takeAll = async (): Promise<void> => {
    for (const step of LEAVING) await take(step);
  };
  const restore = (): Promise<unknown> => world.clock.run(join('gate', world.inputs('c1'), run.ctx, run.deps));
  const saved = (): string => joinPath(world.snapshots, 'etcd-test-c1-for-next-vm.db');

  /** The engine has deleted the VM and created the next one, which has no etcd. */
  const recreateVm = (): void => {
    world.machine('c1').loseMember();
  };

  it('saves etcd in the last step before its VM is deleted, and does not leave etcd', async () => {
    for (const step of ['turn', 'drain', 'etcd'] as const) await take(step);
    assert.throws(() => readdirSync(world.snapshots), /ENOENT/);
    await take('gate');
    assert.deepEqual(readdirSync(world.snapshots), ['etcd-test-c1-for-next-vm.db']);
    assert.deepEqual(world.talos.writes, []);
  });

  it('saves etcd before its VM is shut down to keep its data disk', async () => {
    const { answers, writer } = world.proxmox;
    answers.set('/cluster/resources?type=vm', [
      { vmid: 9001, node: 'pve1', type: 'qemu', tags: 'prox-ops;test;data-of-c1' },
    ]);
    const { task } = writer;
    writer.task = (host, method, path) => {
      if (path.includes('/status/shutdown')) {
        world.machine('c1').reachable = false;
        world.kubernetes.down = true;
      }
      return task(host, method, path);
    };
    const inputs = world.inputs('c1', { keepsDataDisk: true });
    for (const step of LEAVING) await world.clock.run(leave(step, inputs, run.ctx, run.deps));
    assert.equal(world.kubernetes.down, true);
    assert.deepEqual(readdirSync(world.snapshots), ['etcd-test-c1-for-next-vm.db']);
  });

  describe('after the restore', () => {
    const rejoin = async (): Promise<void> => {
      for (const step of ['etcd', 'drain'] as const)
        await world.clock.run(join(step, world.inputs('c1'), run.ctx, run.deps));
    };
    const evicted: [string, number][] = [];

    beforeEach(async () => {
      evicted.length = 0;
      for (const app of ['kube-proxy', 'kube-dns', 'web'])
        for (const node of ['w1', 'w2'])
          world.pod(`${app}-${node}`, node, { metadata: { labels: { 'k8s-app': app } } });
      world.kubernetes.onEvict = ({ metadata: { name, labels }, spec }) => {
        evicted.push([name, world.clock.elapsed()]);
        world.clock.after(9_000, () => world.pod(`${name}-new`, spec.nodeName, { metadata: { labels } }));
      };
      await takeAll();
    });

    it('restarts the kubelets, kube-proxy and CoreDNS of the workers once, one at a time', async () => {
      world.machine('c1').vm.bootId = 'next VM';
      await rejoin();
      await rejoin();
      assert.deepEqual(
        world.talos.writes,
        [1, 2, 3].map((host) => `restart kubelet 10.0.1.${host}`),
      );
      assert.deepEqual(
        evicted.map(([name]) => name),
        ['kube-proxy-w1', 'kube-proxy-w2', 'kube-dns-w1', 'kube-dns-w2'],
      );
      assert.ok(evicted[3]![1] - evicted[2]![1] >= 9_000);
      assert.match(world.log, /other controllers on workers may remember/);
    });

    it('moves one CoreDNS pod again if all new ones have landed on one node', async () => {
      const places = ['w1', 'w1', 'w2'];
      world.kubernetes.onEvict = ({ metadata: { name, labels }, spec }) => {
        assert.deepEqual(world.talos.writes, []);
        world.pod(`${name}-new`, name.startsWith('kube-dns') ? places.shift()! : spec.nodeName, {
          metadata: { labels },
        });
      };
      world.machine('c1').vm.bootId = 'next VM';
      await rejoin();
      assert.deepEqual(places, []);
    });

    it('moves a CoreDNS pod to the control plane before a kubelet restarts, if only one worker takes them', async () => {
      const places: string[] = [];
      const spec = () => world.node('c1').spec as { unschedulable?: boolean; taints: object[] };
      Object.assign(spec(), { taints: [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }] });
      world.clock.after(15_000, () => Object.assign(spec(), { taints: [] }));
      world.kubernetes.onEvict = ({ metadata: { name, labels }, spec: { nodeName } }) => {
        assert.deepEqual(world.talos.writes, []);
        const isDns = name.startsWith('kube-dns');
        if (isDns) places.push(spec().unschedulable || spec().taints.length > 0 ? 'w1' : 'c1');
        world.pod(`${name}-new`, isDns ? places.at(-1)! : nodeName, { metadata: { labels } });
      };
      world.machine('c1').vm.bootId = 'next VM';
      await rejoin();
      assert.deepEqual(places, ['w1', 'w1', 'c1']);
      assert.equal(world.talos.writes.length, 3);
      assert.doesNotMatch(world.log, /was not restarted/);
    });

    it('restarts the next kubelet only when the pods of the previous one are Ready again', async () => {
      const setReady = (status: string) =>
        world.pod('probed', 'w1', {
          spec: { containers: [{ name: 'web', readinessProbe: {} }] },
          status: { conditions: [{ type: 'Ready', status }] },
        });
      const restarts: number[] = [];
      world.talos.restartKubelet = async () => {
        if (restarts.push(world.clock.elapsed()) > 1) return;
        world.clock.after(3_000, () => setReady('False'));
        world.clock.after(40_000, () => setReady('True'));
      };
      setReady('True');
      world.machine('c1').vm.bootId = 'next VM';
      await rejoin();
      assert.ok(restarts[1]! - restarts[0]! >= 40_000, restarts.join());
    });

    it('restarts nothing if the old VM returns to service', async () => {
      await rejoin();
      assert.deepEqual([world.talos.writes, evicted], [[], []]);
    });
  });

  it('does not pass the last step without a complete snapshot', async () => {
    for (const step of ['turn', 'drain', 'etcd'] as const) await take(step);
    world.talos.snapshot = world.talos.snapshot.subarray(0, 4096);
    await expectStepError(take('gate'), /a complete etcd snapshot/);
    assert.deepEqual(readdirSync(world.snapshots), []);
  });

  it('is refused in an update without prox-ops, which could not resume it', async () => {
    run = { ...run, deps: { ...run.deps, env: {} } };
    await expectStepError(take('turn'), /no other voter/);
  });

  it('is refused in a CI job and in a pod, which could lose the snapshot', async () => {
    const { env } = world;
    for (const [variable, found] of [
      ['CI', 'a CI job'],
      ['KUBERNETES_SERVICE_HOST', 'a pod'],
    ] as const) {
      run = { ...run, deps: { ...run.deps, env: { ...env, [variable]: '1' } } };
      await expectStepError(take('turn'), new RegExp(`from ${found}.* lease was released`), /your own machine/);
    }
  });

  it('is refused if the node leaves for good', async () => {
    run.ctx.change = { action: 'remove' };
    await expectStepError(take('turn'), /no other voter/);
  });

  it('restores exactly this snapshot before the new node joins, and keeps the file', async () => {
    await takeAll();
    recreateVm();
    await restore();
    assert.deepEqual(world.talos.writes, [`recover 10.0.0.1 ${saved()}`]);
    const [file, ...others] = readdirSync(world.snapshots);
    assert.match(file ?? '', /^etcd-test-c1-\d{4}-.*\.db$/);
    assert.deepEqual(others, []);
  });

  it('keeps the snapshot for the next attempt if the new machine refuses it', async () => {
    await takeAll();
    recreateVm();
    world.talos.recoverEtcd = () => Promise.reject(new TalosError('other', 'no space left on device'));
    await expectStepError(restore(), /no space left on device/, /its data is in .*for-next-vm\.db/, /prox-ops roll/);
    assert.deepEqual(readdirSync(world.snapshots), ['etcd-test-c1-for-next-vm.db']);
  });

  it('does not restore etcd if the old VM still exists', async () => {
    await takeAll();
    await restore();
    assert.deepEqual(world.talos.writes, []);
    assert.match(world.log, /already has etcd data/);
  });

  it('does not leave the snapshot for a much later VM if the old VM returns to service', async () => {
    await takeAll();
    for (const step of ['drain', 'turn'] as const)
      await world.clock.run(join(step, world.inputs('c1'), run.ctx, run.deps));
    assert.match(readdirSync(world.snapshots).join(), /^etcd-test-c1-\d{4}-[^,]*\.db$/);
  });

  it('does not delete a later VM whose etcd does not answer, and names the snapshot', async () => {
    await takeAll();
    recreateVm();
    await expectStepError(take('turn'), /etcd service is not running.*for-next-vm\.db/, /Next: start VM 8001/);
  });

  it('does not create the next VM without a snapshot, and shows where to put one', async () => {
    world.proxmox.vms.clear();
    await expectStepError(take('turn'), /snapshot .*for-next-vm\.db/, /Next: .*copy/);
  });

  it('does not count as deleted while its host is offline', async () => {
    // Its machine still runs, so the Kubernetes API answers.
    world.proxmox.vm = () => Promise.resolve(undefined);
    world.proxmox.offline.add('pve1');
    await expectStepError(take('turn'), /VM 8001 .*pve1 is offline/);
  });

  it('does not repeat the leave steps after its VM was deleted, when no cluster answers', async () => {
    await takeAll();
    world.proxmox.vms.clear();
    run = { ...run, deps: { ...run.deps, connect: () => Promise.reject(new Error('no cluster')) } };
    await takeAll();
    assert.match(world.log, /\[c1\] drain: skipped/);
  });

  describe('ignores its snapshot if the cluster has more control planes by now', () => {
    beforeEach(() => {
      world = new World();
      world.withoutLinstor = true;
      run = world.run('run-1');
      mkdirSync(world.snapshots);
      writeFileSync(saved(), snapshotBytes());
    });

    it('and does not start a second etcd with old data on the next VM', async () => {
      await takeAll();
      assert.equal(world.machine('c1').member, undefined);
      await restore();
      assert.deepEqual(world.talos.writes, [
        'forfeit 10.0.0.1',
        'stop kube-system/kube-apiserver-c1:kube-apiserver',
        'leave 10.0.0.1',
      ]);
    });

    it('also while they do not answer', async () => {
      world.env = runEnvironment({ found: { controlPlanes: { c1: '10.0.0.1', c2: '10.0.0.2', c3: '10.0.0.3' } } });
      run = world.run('run-1');
      recreateVm();
      for (const name of ['c2', 'c3']) world.machine(name).reachable = false;
      await expectStepError(restore(), /c2 does not answer/);
      assert.deepEqual(world.talos.writes, []);
    });

    it('and takes all leave steps of a node whose VM was deleted by hand', async () => {
      world.proxmox.vms.delete(8001);
      world.machine('c1').reachable = false;
      await takeAll();
      assert.deepEqual(world.talos.writes, ['remove a1']);
    });
  });
});
