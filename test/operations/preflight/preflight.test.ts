import assert from 'node:assert/strict';
import { onlyOn } from '../storage/world';
import { DEFAULT_SETTINGS } from '../../../operations/src/runtime/contract/settings';
import { findProblems } from '../../../operations/src/guards/findProblems';
import type { Finding } from '../../../operations/src/runtime/findings/finding';
import { valueOf } from '../../../operations/src/runtime/read';
import {
  NODES,
  cluster,
  change,
  preflight,
  assertBlocks,
  blockers,
  budget,
  codes,
  CONTROL_PLANES,
  snapshotOf,
  KEEPS_DISK,
  moveToSecondHost,
} from '../support/preflight';
import { addressOf, type World } from '../support/world';

describe('preflight of a rollout', () => {
  let world: World;

  const web = { metadata: { labels: { app: 'web' } } };

  const plan = (...names: string[]) =>
    preflight(
      world,
      names.map((name) => change(world, name)),
    );

  beforeEach(() => {
    world = cluster();
  });

  it('finds nothing in a healthy cluster', async () => {
    world.pod('web', 'w1', web);
    assert.deepEqual(await plan(...NODES), []);
  });

  it('blocks only the node with the pods of a budget that never allows an eviction', async () => {
    world.pod('web', 'w1', web);
    budget(world, 'web', { disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1 });
    const found = await plan('w1', 'w2');
    assertBlocks(found, 'budget-never-allows', 'default/web', 'minAvailable 1,', ' 1 pod.');
    assert.deepEqual([found.length, found[0]?.node], [1, 'w1']);
    assert.deepEqual(await plan('w2'), []);
  });

  it('accepts the budgets of Longhorn and Ceph, which change when the node is cordoned', async () => {
    const never = { disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1 };
    const labels = { 'longhorn.io/component': 'instance-manager', 'longhorn.io/node': 'w1' };
    world.pod('instance-manager-1', 'w1', { metadata: { labels } });
    budget(world, 'instance-manager-1', never, { minAvailable: 1, selector: { matchLabels: labels } });
    for (const osd of ['0', '1'])
      world.pod(`rook-ceph-osd-${osd}`, 'w1', {
        metadata: { labels: { app: 'rook-ceph-osd' } },
        spec: { nodeSelector: { 'kubernetes.io/hostname': 'w1' } },
      });
    const selector = { matchLabels: { app: 'rook-ceph-osd' } };
    const one = { disruptionsAllowed: 1, currentHealthy: 6, desiredHealthy: 5, expectedPods: 6 };
    budget(world, 'rook-ceph-osd', one, { maxUnavailable: 1, selector });
    assert.deepEqual(blockers(await plan('w1')), []);
  });

  it('warns if a budget allows no eviction now, and blocks if one of its pods is broken', async () => {
    world.pod('web', 'w1', web);
    world.pod('other', 'w2', { ...web, status: { conditions: [] } });
    budget(world, 'web', { disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 2 });
    const waiting = await plan('w1');
    assert.deepEqual([codes(waiting), blockers(waiting)], [['budget-waits'], []]);
    const containerStatuses = [{ name: 'main', state: { waiting: { reason: 'CrashLoopBackOff' } } }];
    world.pod('other', 'w2', { ...web, status: { conditions: [], containerStatuses } });
    assertBlocks(await plan('w1'), 'budget-pods-broken', 'CrashLoopBackOff');
  });

  it('blocks a pod with two budgets, because the API never evicts it', async () => {
    world.pod('web', 'w1', web);
    for (const name of ['a', 'b']) budget(world, name, { disruptionsAllowed: 1, desiredHealthy: 0, expectedPods: 1 });
    assertBlocks(await plan('w1'), 'budgets-overlap', 'pod default/web', 'default/a and default/b');
  });

  it('warns about a pod that cannot run on other nodes, and blocks if the drain would never end because of its budget', async () => {
    const pinned = { ...web, spec: { nodeSelector: { 'kubernetes.io/hostname': 'w1' } } };
    world.pod('one', 'w1', pinned);
    const [alone, ...others] = await plan('w1');
    assert.deepEqual(
      [alone?.severity, alone?.code, alone?.object, others],
      ['warning', 'workload-down', 'pod default/one', []],
    );
    world.pod('two', 'w1', pinned);
    budget(world, 'web', { disruptionsAllowed: 1, currentHealthy: 2, desiredHealthy: 1, expectedPods: 2 });
    assertBlocks(await plan('w1'), 'budget-without-room', '1 of 2', '2 new pods');
  });

  it('blocks if the LINSTOR controller cannot run on another node', async () => {
    world.pod('controller', 'w1', {
      metadata: { labels: { app: 'linstor' } },
      spec: { nodeSelector: { disk: 'none' } },
    });
    const linstorController = { namespace: 'default', selector: 'app=linstor' };
    const found = await preflight(world, [change(world, 'w1')], { linstorController });
    assertBlocks(found, 'linstor-controller-down', 'default/controller');
  });

  it('ignores the pod of a network probe', async () => {
    world.pod('probe', 'w1', {
      metadata: { labels: { 'prox-ops.io/probe': 'network' }, ownerReferences: [] },
      spec: { nodeName: 'w1', tolerations: [{ operator: 'Exists' }], nodeSelector: { nowhere: 'else' } },
    });
    assert.deepEqual(await plan('w1'), []);
    world.kubernetes.at('/api/v1/namespaces/default/pods/probe').metadata.labels = {};
    assert.deepEqual(codes(await plan('w1'), 'blocker'), ['pod-not-evictable']);
  });

  it('blocks pods that the settings do not allow to evict', async () => {
    world.pod('bare', 'w1', { metadata: { ownerReferences: [] } });
    world.pod('cache', 'w1', { spec: { volumes: [{ name: 'x', emptyDir: {} }] } });
    assertBlocks(await plan('w1'), 'pod-not-evictable', 'default/bare');
    const allowed = { ...DEFAULT_SETTINGS, evictUnmanagedPods: true };
    const warnings = await preflight(world, [change(world, 'w1')], { settings: allowed });
    assert.deepEqual([codes(warnings), blockers(warnings)], [['unmanaged-pod-lost'], []]);
  });

  it('blocks a node with the last copy of a volume, unless the loss is accepted or the VM is kept', async () => {
    world.kubernetes.put('/api/v1/persistentvolumes/pv-1', {
      spec: { local: { path: '/var/mnt/data' }, claimRef: { namespace: 'data', name: 'db-0' }, ...onlyOn('w1') },
      status: { phase: 'Bound' },
    });
    const [found, ...others] = await plan('w1', 'w2');
    assert.deepEqual([found?.severity, found?.code, found?.node, others], ['blocker', 'last-copy', 'w1', []]);
    assert.equal(found?.object, 'data/db-0 (PersistentVolume pv-1, no pod uses it now)');
    assert.match(found.next?.text ?? '', /expendableVolumes: \['data\/db-0@\w{8}'\]/);
    const settings = { ...DEFAULT_SETTINGS, expendableVolumes: found.lost ?? [] };
    const accepted = await preflight(world, [change(world, 'w1')], { settings });
    assert.deepEqual([codes(accepted), blockers(accepted)], [['last-copy-accepted'], []]);
    assert.deepEqual(await preflight(world, [change(world, 'w1', { action: 'upgrade' })]), []);
  });

  it('warns if LINSTOR gives other nodes a copy while a node with its data disk is away', async () => {
    const kept = change(world, 'w1', KEEPS_DISK);
    assert.deepEqual(await preflight(world, [kept]), []);
    world.linstor.properties['DrbdOptions/auto-diskful'] = '5';
    const [found, ...others] = await preflight(world, [kept]);
    assert.deepEqual([found?.severity, found?.found, others], ['warning', '5 minutes for the controller', []]);
    assert.deepEqual(await plan('w1'), []);
  });

  it('does not block a dead node for its own replicas, if they return with its data disk', async () => {
    world.linstor.replica('pvc-1', 'w1');
    world.linstor.replica('pvc-1', 'w2');
    world.linstor.find('w1').connection_status = 'OFFLINE';
    const kept = change(world, 'w1', KEEPS_DISK);
    assert.deepEqual(blockers(await preflight(world, [kept])), []);
    assert.match(blockers(await preflight(world, [change(world, 'w2'), kept])).join(), /pvc-1 on w1: unknown/);
    assert.match(blockers(await plan('w1')).join(), /pvc-1 on w1: unknown/);
  });

  it('warns if there is room for each pod, but not for all of them', async () => {
    const big = { spec: { containers: [{ name: 'main', resources: { requests: { cpu: '3' } } }] } };
    for (const name of ['a', 'b', 'c']) world.pod(name, 'w1', big);
    const found = await plan('w1');
    assert.deepEqual([codes(found), blockers(found), found[0]?.object], [['nodes-crowded'], [], '3 pods']);
  });

  it('blocks the other nodes if a node is not Ready, unless it is replaced first', async () => {
    world.ready('w2', false);
    assertBlocks(await plan('w1', 'w2'), 'node-unhealthy', 'node w2', 'not Ready');
    assert.deepEqual(blockers(await plan('w2', 'w1')), []);
  });

  it('warns about a node that is not Ready if there is nothing to replace, and names its VM if that is off', async () => {
    world.ready('w2', false);
    const advice = async () =>
      (await preflight(world, [])).map(({ severity, next }) => `${severity}: ${next?.text ?? 'nothing to do'}`);
    assert.match(
      (await advice()).join(),
      /^warning: The cause is not known\. To read its logs: npx prox-ops health w2$/m,
    );
    world.proxmox.off.add(8012);
    assert.match((await advice()).join(), /^warning: To start it: npx prox-ops start$/);
  });

  it('blocks the other nodes if a node is under pressure', async () => {
    world.fillDisk('w2');
    assertBlocks(await plan('w1'), 'node-unhealthy', 'node w2', 'DiskPressure');
  });

  it('blocks if etcd would have no quorum, or if a member does not answer', async () => {
    world.machine('c2').reachable = false;
    const found = await plan('c1');
    assertBlocks(found, 'etcd-member-needed', '1 of 2');
    assertBlocks(found, 'etcd-member-unhealthy', 'c2 is not healthy');
  });

  it('warns that the Kubernetes API stops while the only control plane is away, and blocks its removal', async () => {
    for (const name of ['c2', 'c3']) world.machine(name).remove();
    const findings = async (how: Parameters<typeof change>[2]) =>
      (await preflight(world, [change(world, 'c1', how)]))
        .filter(({ node }) => node === 'c1')
        .map(
          ({ severity, code, object, message, next }) =>
            `${severity} ${code}: ${object}: ${message} ${next?.text ?? 'nothing to do'}`,
        )
        .join();
    assert.match(
      await findings({ action: 'upgrade' }),
      /^warning only-control-plane: the Kubernetes API: .*c1 is back/,
    );
    assert.match(await findings({}), /^warning only-control-plane: the Kubernetes API: .*restored etcd/);
    assert.match(await findings({ action: 'remove' }), /^blocker etcd-member-needed: etcd: .*add another one/);
  });

  it('ignores control planes that are added by this rollout', async () => {
    for (const name of ['c2', 'c3']) {
      world.kubernetes.remove(`/api/v1/nodes/${name}`);
      world.machine(name).remove();
      world.proxmox.vms.delete(world.inputs(name).node.vmId);
    }
    const added = ['c2', 'c3'].map((name) => change(world, name, { action: 'add' }));
    assert.deepEqual(blockers(await preflight(world, added)), []);
    const found = await plan('w1');
    for (const name of ['c2', 'c3']) assertBlocks(found, 'etcd-member-unhealthy', addressOf(name));
  });

  it('blocks the other nodes if prox-ops did not cordon a cordoned node', async () => {
    const node = world.kubernetes.at('/api/v1/nodes/w2');
    world.kubernetes.put('/api/v1/nodes/w2', { ...node, spec: { unschedulable: true } });
    for (const names of [['w1'], ['w2', 'w1']])
      assertBlocks(await plan(...names), 'cordoned-by-others', 'kubectl uncordon w2');
    assert.deepEqual(blockers(await plan('w2')), []);
    const added = await preflight(world, [change(world, 'w1', { action: 'add' })]);
    assert.equal(added.find(({ code }) => code === 'cordoned-by-others')?.severity, 'warning');
  });

  it('blocks if the LINSTOR guard would not work: wrong pool, wrong controller or no linstor section', async () => {
    const handle = { csi: { driver: 'linstor.csi.linbit.com', volumeHandle: 'pvc-9' } };
    world.kubernetes.put('/api/v1/persistentvolumes/pvc-9', { spec: handle });
    const settings = { ...DEFAULT_SETTINGS, linstorStoragePool: 'lvm-thik' };
    const found = await preflight(world, [change(world, 'w1')], { settings });
    for (const fact of ['PersistentVolume pvc-9', 'storage pool lvm-thik'])
      assertBlocks(found, 'linstor-mismatch', fact);
    world.withoutLinstor = true;
    assertBlocks(await plan('w1'), 'linstor-not-configured', '1 PersistentVolume');
  });

  it('blocks the last copy of a volume in an unguarded pool if LINSTOR cannot move it', async () => {
    world.linstor.replica('photos', 'w1', 1, { drbd: false, pool: 'second' });
    assertBlocks(await plan('w1'), 'linstor-no-target', 'resource photos', 'not replicated by DRBD');
  });

  it('reports LINSTOR snapshots that only the replaced node has', async () => {
    world.linstor.stored.list = [{ name: 'daily', resource_name: 'db', snapshots: [{ node_name: 'w1' }] }];
    world.linstor.replica('db', 'w1', 1);
    assertBlocks(await plan('w1'), 'linstor-snapshot-at-risk', 'db/daily');
    world.linstor.rest = '1.26.0';
    assertBlocks(await plan('w1'), 'linstor-only-snapshot', 'db/daily');
  });

  it('asks beforehand about a LINSTOR snapshot whose other copy the same run deletes', async () => {
    const snapshots = [{ node_name: 'w1' }, { node_name: 'w2' }];
    world.linstor.stored.list = [{ name: 'daily', resource_name: 'db', snapshots }];
    for (const { node_name: node } of snapshots) world.linstor.replica('db', node, 1);
    assert.ok((await plan('w2')).every(({ code }) => code !== 'linstor-snapshot-at-risk'));
    assertBlocks(await plan('w1', 'w2'), 'linstor-snapshot-at-risk', 'w2', 'db/daily');
  });

  it('reports LINSTOR problems: single replica, no space, foreign flag, no answer', async () => {
    world.linstor.replica('db', 'w1', 1);
    const single = await plan('w1');
    assert.ok(single.some(({ severity, code }) => severity === 'warning' && code === 'linstor-only-replica'));
    world.linstor.replica('big', 'w1', 500);
    world.linstor.replica('big', 'w2', 500);
    world.linstor.find('w1').flags = ['EVACUATE'];
    const found = await plan('w1');
    assertBlocks(found, 'linstor-satellite-flagged', 'node w1', 'EVACUATE');
    // With the metadata of DRBD.
    assertBlocks(found, 'linstor-no-target', 'resource big', '500.1 GiB');
    world.linstor.down = true;
    assertBlocks(await plan('w1'), 'unreachable', "LINSTOR's controller");
  });

  it('accepts an adopted VM with another name', async () => {
    const own = change(world, 'w1');
    world.proxmox.add(own.vmId, 'Talos-Worker.01');
    assertBlocks(await preflight(world, [own]), 'vm-id-reused', 'Talos-Worker.01 on pve1');
    assert.deepEqual(blockers(await preflight(world, [{ ...own, vm: { name: 'Talos-Worker.01' } }])), []);
  });

  it('lets a node be replaced whose VM was deleted by hand, but not be changed in place', async () => {
    const [own, inPlace] = [change(world, 'w1'), change(world, 'w1', { action: 'upgrade' })];
    world.proxmox.vms.delete(own.vmId);
    assert.deepEqual(blockers(await preflight(world, [own])), []);
    assertBlocks(await preflight(world, [inPlace]), 'vm-missing-in-place', 'VM 8011');
  });

  it('blocks a VM that Proxmox has locked, unless that is for a backup', async () => {
    const snapshot = await snapshotOf(world);
    const found = (lock: string) => {
      Object.assign(
        valueOf(snapshot.proxmox)!.guests.find(({ name }) => name === 'w1')!,
        { lock },
      );
      const request = { changes: [change(world, 'w1')], prepare: [], settings: DEFAULT_SETTINGS };
      return findProblems(snapshot, request, CONTROL_PLANES).findings;
    };
    assertBlocks(found('clone'), 'vm-locked', 'qm unlock 8011');
    assert.deepEqual(blockers(found('backup')), []);
  });

  it('does not block a VM that was migrated to another host', async () => {
    assert.deepEqual(blockers(await preflight(world, [change(world, 'w1', { vm: { host: 'pve2' } })])), []);
  });

  it('offers a migrated VM to stay where it is, if its old host is offline', async () => {
    moveToSecondHost(world, NODES);
    world.proxmox.datacenter.hosts[0]!.online = false;
    const migration: Finding = {
      ...{ code: 'vm-moved', severity: 'warning', topic: 'proxmox', node: 'w1', object: 'host', message: 'Migrated.' },
      difference: { node: 'w1', of: 'host', setting: 'host', found: 'pve2', wanted: 'pve1' },
      ways: { keep: { text: 'Keep it.' }, undo: { text: 'Undo it.' } },
    };
    const request = {
      changes: [change(world, 'w1', { vm: { host: 'pve2' } })],
      prepare: [],
      settings: DEFAULT_SETTINGS,
    };
    const { findings } = findProblems(await snapshotOf(world), request, CONTROL_PLANES, undefined, {
      compared: [migration],
    });
    assertBlocks(findings, 'host-unavailable', 'Migrated.', 'Keep it.', 'Switch that host on');
  });

  it('does not advise to start the satellites of a batch that a run has left without VMs', async () => {
    const out = ['w1', 'w2'];
    for (const name of out) {
      world.ready(name, false);
      world.linstor.replica(`pvc-${name}`, name);
      world.linstor.find(name).connection_status = 'OFFLINE';
      world.proxmox.vms.delete(change(world, name).vmId);
    }
    const advice = async (halfReplaced: string[]) => {
      const changes = halfReplaced.map((name) => change(world, name, { action: 'finish' }));
      return (await preflight(world, changes, { halfReplaced })).map((one) => one.advice).join('\n');
    };
    assert.doesNotMatch(await advice(out), /Start the machine/);
    assert.match(await advice(['w1']), /Start the machine of .*w2/);
  });

  it('reports Proxmox problems: host, VM, template, storage, cores, memory, bridge and PCI mapping', async () => {
    const wrong = change(world, 'w1', {
      template: { vmId: 9001, name: 'talos-x', host: 'pve1' },
      hardware: {
        cores: 128,
        memory: 512 * 1024,
        disks: [{ storage: 'missing', size: 10 }],
        bridges: ['vmbr0', 'vmbr7', 'vmbr7'],
      },
      pci: ['gpu0'],
    });
    world.proxmox.add(wrong.vmId, 'other-vm');
    const found = await preflight(world, [wrong]);
    assertBlocks(found, 'vm-id-reused', `VM ${wrong.vmId}`);
    assertBlocks(found, 'template-missing', 'template 9001');
    assertBlocks(found, 'storage-unusable', 'storage missing on pve1');
    assertBlocks(found, 'too-few-cores', 'pve1: 64');
    assertBlocks(found, 'memory-too-small', 'pve1');
    assertBlocks(found, 'bridge-missing', 'vmbr7 on pve1', 'only vmbr0');
    assertBlocks(found, 'mapping-missing', 'PCI mapping gpu0');
    const disk = { storage: 'ceph', size: 10 };
    const taken = await preflight(world, [], {
      prepare: [{ vmId: 8011, name: 'talos-y', host: 'pve1', disk, imageStorage: 'ceph' }],
    });
    assertBlocks(taken, 'template-id-in-use', 'template 8011', 'other-vm');
    assertBlocks(taken, 'storage-unusable', 'ceph on pve1', "'import'");
    Object.assign(world.proxmox.datacenter, { quorate: false, hosts: [{ name: 'pve1', online: false }] });
    // Nothing is known about the template on a host that is offline.
    const down = await preflight(world, [
      change(world, 'w2', { template: { vmId: 8011, name: 'talos-x', host: 'pve1' } }),
    ]);
    assert.deepEqual(codes(down, 'blocker'), ['proxmox-quorum-lost', 'host-unavailable']);
    assertBlocks(down, 'host-unavailable', 'pve1', 'offline');
  });

  it('warns about a storage for images that several hosts share', async () => {
    const disk = { storage: 'ceph', size: 10 };
    const prepare = [{ vmId: 9010, name: 'talos-y', host: 'pve1', disk, imageStorage: 'ceph' }];
    const warnings = async (hosts: string[]) => {
      const online = hosts.map((name) => ({ name, online: true }));
      world.proxmox.datacenter = { ...world.proxmox.datacenter, hosts: online };
      return (await preflight(world, [], { prepare })).filter(({ code }) => code === 'image-storage-shared');
    };
    assert.deepEqual(await warnings(['pve1']), []);
    assert.equal((await warnings(['pve1', 'pve2'])).length, 1);
  });
});
