import assert from 'node:assert/strict';
import { leave } from '../../../operations/src/migrations/storedProviders';
import { claim, deploy, PODS } from '../support/controllers';
import { change, cluster, preflight } from '../support/preflight';
import type { World } from '../support/world';

describe('a pod that serves volumes to other pods', () => {
  const nfs = (server: string): object => ({ volumes: [{ name: 'data', nfs: { server, path: '/' } }] });
  let world: World;

  function server(name: string, address: string, spec: object = {}): void {
    deploy(world, 'StatefulSet', name, ['w1'], spec);
    world.kubernetes.put(`/api/v1/namespaces/default/services/${name}`, {
      metadata: { namespace: 'default' },
      spec: { clusterIPs: [address], selector: { app: name }, ports: [{ port: 2049 }, { port: 445 }, { port: 3261 }] },
    });
  }

  /** @returns whether the client's pod still existed when the server was evicted. */
  async function leavesWithClient(): Promise<boolean | undefined> {
    let together: boolean | undefined;
    world.kubernetes.onEvict = ({ metadata: { name } }) => {
      if (name === 'files-0') together = world.kubernetes.at(`${PODS}/photos-0`) !== undefined;
    };
    const { ctx, deps } = world.run('run-1');
    await world.clock.run(leave('drain', world.inputs('w1'), { ...ctx, change: { action: 'reboot' } }, deps));
    return together;
  }

  beforeEach(() => {
    world = cluster();
    server('files', '10.43.0.49');
  });

  for (const [title, spec] of Object.entries({
    NFS: { nfs: { server: '10.43.0.49' } },
    'the CSI driver for NFS': {
      csi: { driver: 'nfs.csi.k8s.io', volumeAttributes: { server: 'files.default.svc.cluster.local' } },
    },
    SMB: { csi: { driver: 'smb.csi.k8s.io', volumeAttributes: { source: '//files.default/share' } } },
    iSCSI: { iscsi: { targetPortal: '10.43.0.49:3261' } },
  }))
    it(`is evicted only when its client is gone, with ${title}`, async () => {
      deploy(world, 'StatefulSet', 'photos', ['w1'], claim(world, 'share'));
      const { volumeName } = world.kubernetes.at('/api/v1/namespaces/default/persistentvolumeclaims/share').spec;
      world.kubernetes.put(`/api/v1/persistentvolumes/${volumeName}`, { spec });
      assert.equal(await leavesWithClient(), false);
    });

  const label = (pod: string, labels: object, more: object = {}): void => {
    const found = world.kubernetes.at(`${PODS}/${pod}`);
    world.kubernetes.put(`${PODS}/${pod}`, { ...found, metadata: { ...found.metadata, labels, ...more } });
  };

  function cephClient(node: string, driver: string): void {
    deploy(world, 'StatefulSet', 'photos', [node], claim(world, 'share'));
    const csi = { driver: `default.${driver}.csi.ceph.com`, volumeAttributes: { clusterID: 'default' } };
    world.kubernetes.put('/api/v1/persistentvolumes/pv-share', { spec: { csi } });
  }

  for (const [daemon, driver] of Object.entries({ osd: 'rbd', mon: 'rbd', mds: 'cephfs' }))
    it(`is evicted only when its client is gone, if it is Ceph's ${daemon}`, async () => {
      label('files-0', { app: `rook-ceph-${daemon}` });
      cephClient('w1', driver);
      assert.equal(await leavesWithClient(), false);
    });

  it("gets a warning for the clients on other nodes, if it is Ceph's only OSD", async () => {
    label('files-0', { app: 'rook-ceph-osd' });
    cephClient('w2', 'rbd');
    assert.ok((await preflight(world, [change(world, 'w1')])).some(({ code }) => code === 'volume-server-down'));
  });

  for (const helper of ['plugin', 'operator'])
    it(`is evicted only when the primary is gone, if it is the ${helper} of CloudNativePG`, async () => {
      const service = '/api/v1/namespaces/default/services/files';
      const metadata = { namespace: 'default', labels: { 'cnpg.io/pluginName': 'barman' } };
      if (helper === 'plugin') world.kubernetes.put(service, { ...world.kubernetes.at(service), metadata });
      else label('files-0', { 'app.kubernetes.io/name': 'cloudnative-pg' });
      world.pod('photos-0', 'w1');
      const ownerReferences = [{ kind: 'Cluster', name: 'photos', controller: true }];
      label('photos-0', { 'cnpg.io/cluster': 'photos', 'cnpg.io/instanceRole': 'primary' }, { ownerReferences });
      assert.equal(await leavesWithClient(), false);
    });

  it('does not wait for the client of another server', async () => {
    deploy(world, 'StatefulSet', 'photos', ['w1'], nfs('192.0.2.9'));
    assert.equal(await leavesWithClient(), true);
  });

  it('does not wait for a client that is also its server', async () => {
    server('files', '10.43.0.49', nfs('10.43.0.50'));
    server('photos', '10.43.0.50', nfs('10.43.0.49'));
    assert.equal(await leavesWithClient(), true);
  });

  it('gets a warning for its clients on other nodes, unless a second server stays', async () => {
    const plan = async (): Promise<string> =>
      (await preflight(world, [change(world, 'w1')])).map(({ code, message }) => `${code}: ${message}`).join('\n');
    deploy(world, 'StatefulSet', 'photos', ['w2'], nfs('10.43.0.49'));
    assert.match(await plan(), /volume-server-down: .*default\/photos-0 .*default\/files-0/);
    deploy(world, 'StatefulSet', 'files', ['w1', 'w3']);
    assert.doesNotMatch(await plan(), /volume-server-down/);
  });
});
