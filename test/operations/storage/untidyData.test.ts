import assert from 'node:assert/strict';
import { rollout } from '../../../config/shapes/rollout';
import { admitting, claiming, HOST, LivedIn, ownedBy, writing } from './livedIn';
import { KEEPS_DISK } from '../support/preflight';

describe('data on the disks of a node', () => {
  let home: LivedIn;
  const pinned = { nodeSelector: { [HOST]: 'w1' } };
  const local = { local: { path: '/var/albums' } };
  const blocked = async () =>
    (await home.plan(['w1', 'w2', 'w3'])).match(/(?<=^blocker )\w+(?= .*: last-copy: )/gm)?.join() ?? '';
  const cronJob = (spec: object) =>
    home.put('/apis/batch/v1', 'cronjobs', 'export', { spec: { jobTemplate: { spec: { template: { spec } } } } });
  const daemon = (name: string, spec: object) =>
    home.world.pod(name, 'w1', { metadata: ownedBy('DaemonSet', name), spec });
  const usedOnW1 = (volume: object) => {
    home.volume('albums', volume);
    home.world.pod('viewer', 'w1', { spec: claiming('albums') });
  };

  beforeEach(() => {
    home = new LivedIn();
  });

  const found: [string, () => void, string][] = [
    ['a local volume that admits two nodes', () => usedOnW1({ ...local, ...admitting('w1', 'w2') }), 'w1'],
    ['a hostPath volume that admits all nodes', () => usedOnW1({ hostPath: local.local, ...admitting() }), 'w1'],
    [
      'an unused volume that admits two nodes',
      () => home.volume('albums', { ...local, ...admitting('w1', 'w3') }),
      'w1,w3',
    ],
    ['a volume of local-path', () => usedOnW1({ hostPath: { path: '/opt/local-path/a' }, ...admitting('w1') }), 'w1'],
    [
      'a local volume of democratic-csi',
      () => usedOnW1({ csi: { driver: 'org.democratic-csi.local-hostpath' }, ...admitting('w1') }),
      'w1',
    ],
    [
      'a volume of an unknown driver on two nodes',
      () => usedOnW1({ csi: { driver: 'x.example.com' }, ...admitting('w1', 'w2') }),
      'w1,w2',
    ],
    [
      'the directory of an application',
      () => home.world.pod('hub', 'w1', { spec: writing('/var/hub', '/run/dbus') }),
      'w1',
    ],
    [
      'the directory of a pod that has failed',
      () => home.world.pod('hub', 'w1', { spec: writing('/var/hub'), status: { phase: 'Failed' } }),
      'w1',
    ],
    ['the directory of a CronJob without pods', () => cronJob({ ...writing('/var/exports'), ...pinned }), 'w1'],
    ['the directory of a CronJob with a nodeName', () => cronJob({ ...writing('/var/exports'), nodeName: 'w1' }), 'w1'],
    ['the directory of a CronJob that runs anywhere', () => cronJob(writing('/var/exports')), 'w1,w2,w3'],
    [
      'the directory of an Argo Rollout that is scaled to zero',
      () =>
        home.put('/apis/argoproj.io/v1alpha1', 'rollouts', 'wiki', {
          spec: { replicas: 0, template: { spec: { ...writing('/var/wiki'), ...pinned } } },
        }),
      'w1',
    ],
    ['the directory of a DaemonSet', () => daemon('objects', writing('/var/lib/objects')), 'w1'],
    ['the database of a DaemonSet that also mounts /proc', () => daemon('meter', writing('/proc', '/var/lib/x')), 'w1'],
    ['data of a DaemonSet among the logs', () => daemon('syslog', writing('/var/log', '/var/log/archive')), 'w1'],
    ["data in the kubelet's directory", () => daemon('objects', writing('/var/lib/kubelet/objects')), 'w1'],
    ['a name that begins like that of an agent', () => daemon('search', writing('/var/lib/vector-db')), 'w1'],
    [
      'an application in the directory of an agent',
      () => home.world.pod('search', 'w1', { spec: writing('/var/lib/vector') }),
      'w1',
    ],
    [
      'a subPath of the root directory',
      () => {
        const volumeMounts = [{ name: 'v0', mountPath: '/data', subPath: 'var/lib/objects' }];
        daemon('objects', { ...writing('/'), containers: [{ name: 'app', volumeMounts }] });
      },
      'w1',
    ],
    [
      'files that a DaemonSet only serves',
      () => {
        const volumeMounts = [{ name: 'v0', mountPath: '/srv', readOnly: true }];
        daemon('gallery', { ...writing('/var/photos'), containers: [{ name: 'app', volumeMounts }] });
      },
      'w1',
    ],
  ];
  for (const [title, prepare, nodes] of found)
    it(`blocks the plan and the step for ${title}, until the proposed entry accepts it`, async () => {
      prepare();
      assert.equal(await blocked(), nodes);
      await assert.rejects(home.firstStep(), /(would|may) be lost with the VM of w1/);
      const line = /expendableVolumes: \['(.+)'\]/.exec(await home.plan(['w1', 'w2', 'w3']))?.[1];
      home.world.set({
        expendableVolumes: rollout.parse({ expendableVolumes: line?.split("', '") }).expendableVolumes,
      });
      assert.doesNotMatch(await home.plan(['w1', 'w2', 'w3']), /^blocker/m);
      await home.firstStep();
    });

  it('blocks a change in place if the pod would start on another node without its data', async () => {
    usedOnW1({ ...local, ...admitting('w1', 'w2') });
    assert.match(await home.plan(['w1'], { action: 'upgrade' }), /^blocker .*pod-leaves-volume/);
  });

  it('does not count the directory of a CronJob as lost if it is on the data disk', async () => {
    home.world.machine('w1').userVolumes = ['data'];
    cronJob({ ...writing('/var/mnt/data/exports'), ...pinned });
    assert.doesNotMatch(await home.plan(['w1'], KEEPS_DISK), /blocker/);
  });

  it('proposes an exception for one run if a dead machine cannot confirm its data disk', async () => {
    home.world.machine('w1').reachable = false;
    home.world.proxmox.off.add(8011);
    usedOnW1({ local: { path: '/var/mnt/data/albums' }, ...admitting('w1') });
    const advice = /--set rollout.expendableVolumes=default\/albums/;
    assert.match(await home.plan(['w1'], KEEPS_DISK), advice);
    await assert.rejects(home.firstStep(KEEPS_DISK), advice);
  });

  it('does not block for the directory of a DaemonSet if the node keeps its VM, or the directory is on its data disk', async () => {
    home.world.machine('w1').userVolumes = ['data'];
    daemon('objects', writing('/var/mnt/data/objects'));
    assert.doesNotMatch(await home.plan(['w1'], KEEPS_DISK), /blocker/);
    daemon('resolver', writing('/var/lib/resolver'));
    assert.equal(await home.plan(['w1'], { action: 'upgrade' }), '');
    assert.match(await home.plan(['w1'], KEEPS_DISK), /^blocker w1 default:\/var\/lib\/resolver/);
  });

  it('does not block the repair of a node for the directory of a DaemonSet that was lost with its VM', async () => {
    daemon('resolver', writing('/var/lib/resolver'));
    home.world.set({ goneNodes: ['w1'] });
    assert.match(await home.plan(), /^warning w1 default:\/var\/lib\/resolver .* was lost with the VM/m);
    assert.doesNotMatch(await home.plan(), /last-copy:/);
  });

  it('lets a pod that writes its logs below /var/log move to another node', async () => {
    home.world.pod('proxy', 'w1', { spec: writing('/var/log/proxy') });
    assert.equal(await home.plan(['w1'], { action: 'upgrade' }), '');
    assert.equal(await blocked(), 'w1');
  });

  it('reports nothing about agents of the node, storage systems and remote volumes', async () => {
    daemon('flannel', writing('/run/flannel', '/etc/cni/net.d'));
    daemon('kube-proxy', writing('/lib/modules', '/run/xtables.lock'));
    daemon('cilium', writing('/sys/fs/bpf', '/var/run/cilium', '/opt/cni/bin'));
    daemon('calico', writing('/var/lib/calico', '/opt/cni/bin'));
    daemon('vector', writing('/var/log/', '/var/lib/vector'));
    daemon('iscsi', { ...writing('/var/lib/kubelet/plugins', '/var/lib/iscsi'), ...pinned });
    const labels = { app: 'rook-ceph.rbd.csi.ceph.com-ctrlplugin' };
    home.world.pod('rbd', 'w1', { metadata: { labels }, spec: writing('/var/lib/cephcsi/log') });
    home.volume('a', { csi: { driver: 'csi.proxmox.sinextra.dev' }, ...admitting('w1') });
    home.volume('b', { csi: { driver: 'org.democratic-csi.nfs' } });
    home.volume('c', { nfs: { server: 'nas', path: '/c' }, ...admitting('w1') });
    assert.equal(await home.plan(), '');
  });

  it('warns once about the caches of VolSync, and blocks for a volume that it has restored', async () => {
    const spec = { ...local, ...admitting('w1') };
    for (const app of ['mail', 'notes'])
      home.volume(`volsync-src-${app}-cache`, spec, ownedBy('ReplicationSource', app));
    assert.match(await home.plan(), /^warning w1 2 volumes[^\n]*$/);
    home.volume('volsync-mail-dest', spec, ownedBy('ReplicationDestination', 'mail'));
    assert.equal(await blocked(), 'w1');
  });

  for (const [entry, left] of [
    ['*/tmp-*', 'default/albums default:/var/a.b/c'],
    ['*/*', 'default:/var/a.b/c'],
    ['storageClass:scratch', 'default/albums default:/var/a.b/c'],
    ['default:/var/a.b/*', 'default/tmp-1 default/albums'],
    ['*:/var/a.b/c/', 'default/tmp-1 default/albums'],
    ['default/albums@*', 'default/tmp-1 default:/var/a.b/c'],
    ['default/albums', 'default/tmp-1 default/albums default:/var/a.b/c'],
    ['default:/var/a.b/c', 'default/tmp-1 default/albums default:/var/a.b/c'],
    ['default/tmp.1@*', 'default/tmp-1 default/albums default:/var/a.b/c'],
  ])
    it(`accepts only what ${entry} names`, async () => {
      home.volume('tmp-1', { ...local, ...admitting('w1'), storageClassName: 'scratch' });
      home.volume('albums', { ...local, ...admitting('w1'), storageClassName: 'scratch-not' });
      home.world.pod('hub', 'w1', { spec: writing('/var/a.b/c') });
      home.world.set({ expendableVolumes: rollout.parse({ expendableVolumes: [entry] }).expendableVolumes });
      assert.equal((await home.plan()).match(/(?<=^blocker w1 )\S+/gm)?.join(' '), left);
    });
});
