import assert from 'node:assert/strict';
import { rollout } from '../../../../config/shapes/rollout';
import { LivedIn, ownedBy } from '../livedIn';

describe('data in an emptyDir', () => {
  let home: LivedIn;
  const CODE = 'empty-dir-data-lost';
  const CLAIM = { persistentVolumeClaim: { claimName: 'main' } };
  type Mount = [name: string, mountPath: string, source?: object];

  const run = (kind: string, mounts: Mount[], spec: object = {}, labels: object = {}): void => {
    const volumes = mounts.map(([name, , source = { emptyDir: {} }]) => ({ name, ...source }));
    const containers = [{ name: 'app', volumeMounts: mounts.map(([name, mountPath]) => ({ name, mountPath })) }];
    const metadata = { ...ownedBy(kind, 'shop'), labels };
    home.world.pod('shop-0', 'w1', { metadata, spec: { volumes, containers, ...spec } });
  };
  const losses = async () => (await home.findings()).filter(({ code }) => code === CODE);

  beforeEach(() => {
    home = new LivedIn();
  });

  const data: [string, string, Mount[]][] = [
    ['a StatefulSet without a claim', 'StatefulSet', [['files', '/srv']]],
    [
      'a StatefulSet whose claim is for something else',
      'StatefulSet',
      [
        ['data', '/data'],
        ['backups', '/backups', CLAIM],
      ],
    ],
    ['a StatefulSet with its data in memory', 'StatefulSet', [['data', '/data', { emptyDir: { medium: 'Memory' } }]]],
    ['a pod that an operator owns', 'EtcdCluster', [['member', '/member']]],
    ['the files of a Deployment', 'ReplicaSet', [['files', '/srv']]],
    ['the files of a DaemonSet', 'DaemonSet', [['home', '/home/node']]],
    [
      'the settings of a Deployment whose claim has only its media',
      'ReplicaSet',
      [
        ['config', '/config'],
        ['media', '/media', CLAIM],
      ],
    ],
    ['a database in a Deployment', 'ReplicaSet', [['files', '/var/lib/mysql']]],
    ['a database in a DaemonSet, which stops with its node', 'DaemonSet', [['files', '/var/lib/postgresql/data']]],
  ];
  for (const [title, kind, mounts] of data)
    it(`blocks a reboot for ${title}, until the stack file names the workload`, async () => {
      run(kind, mounts);
      await home.refuses(CODE, { action: 'upgrade' }, /--set rollout.expendableVolumes=emptyDir:default\/shop/);
      home.world.set({ expendableVolumes: ['*/*', 'emptyDir:default/other'] });
      assert.equal((await losses())[0]?.severity, 'blocker');
      const { expendableVolumes } = rollout.parse({ expendableVolumes: ['emptyDir:default/shop'] });
      home.world.set({ expendableVolumes });
      assert.equal((await losses())[0]?.severity, 'warning');
      await home.firstStep({ action: 'upgrade' });
    });

  const noData: [string, string, Mount[], object?][] = [
    ['the cache of a Deployment', 'ReplicaSet', [['cache', '/data']]],
    [
      'temporary files of a StatefulSet',
      'StatefulSet',
      [
        ['tmp', '/work'],
        ['a', '/var/cache/a'],
        ['b', '/etc/shop'],
      ],
    ],
    ['the volumes of a service mesh', 'StatefulSet', [['istio-data', '/var/lib/istio/data']]],
    [
      'the parent directory of a claim',
      'StatefulSet',
      [
        ['home', '/var/lib/postgresql'],
        ['db', '/var/lib/postgresql/data', CLAIM],
      ],
    ],
    ['the workspace of a pipeline', 'TaskRun', [['data', '/workspace']], { restartPolicy: 'Never' }],
    ['the database of a Job', 'Job', [['db', '/var/lib/mysql']]],
  ];
  for (const [title, kind, mounts, spec] of noData)
    it(`reports no loss for ${title}`, async () => {
      run(kind, mounts, spec);
      assert.deepEqual(
        (await home.findings()).filter(({ effect }) => effect === 'data loss'),
        [],
      );
    });

  it('blocks for a database whose chart has the name of a log collector', async () => {
    run('StatefulSet', [['data', '/var/lib/postgresql/data']], {}, { 'app.kubernetes.io/name': 'vector' });
    assert.equal((await losses()).length, 1);
  });

  it('reports no loss for what an init container prepares, unless it is called data', async () => {
    const prepared = (name: string) => ({
      initContainers: [{ name: 'init', volumeMounts: [{ name, mountPath: '/to' }] }],
    });
    run('ReplicaSet', [['themes', '/app/themes']], prepared('themes'));
    assert.deepEqual(await losses(), []);
    run('ReplicaSet', [['data', '/app/themes']], prepared('data'));
    assert.equal((await losses()).length, 1);
  });

  it('blocks for a pod that tolerates all taints', async () => {
    run('StatefulSet', [['data', '/data']], { tolerations: [{ operator: 'Exists' }] });
    assert.deepEqual(
      (await losses()).map(({ severity, effect }) => [severity, effect]),
      [['blocker', 'data loss']],
    );
  });

  it('does not block the repair of an unreachable node', async () => {
    run('StatefulSet', [['data', '/data']]);
    home.world.kubernetes.at('/api/v1/nodes/w1').status.conditions = [{ type: 'Ready', status: 'Unknown' }];
    assert.deepEqual(await losses(), []);
  });
});
