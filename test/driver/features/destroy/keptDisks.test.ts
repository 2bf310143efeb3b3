import assert from 'node:assert/strict';
import { keptDisks, keptDisksText } from '../../../../driver/features/destroy/keptDisks';
import { cephLostWithVms } from '../../../../operations/src/systems/rook/teardown';
import { configuration } from '../../../components/support/recording';

describe('what a destroy does to kept data disks', () => {
  function lost(spec: object, withDisks: string[]): Promise<string[]> {
    const metadata = { name: 'ceph', namespace: 'rook', labels: { app: 'rook-ceph-mon' } };
    const pods = ['a', 'b', 'c'].map((nodeName) => ({ metadata, spec: { nodeName } }));
    const kubernetes = { list: async (path: string) => (path.endsWith('pods') ? pods : [{ metadata, spec }]) };
    const talos = { volumes: async () => [{ id: 'u-rook', disk: 'sdb', phase: 'ready' }] };
    return cephLostWithVms({ kubernetes, talos } as never, Object.fromEntries(withDisks.map((name) => [name, name])));
  }

  it('names Ceph unless most monitors are on data disks', async () => {
    const ceph = await lost({}, ['a', 'b', 'c']);
    assert.match(keptDisksText({ ceph, sealed: [] }, false).join(), /ALSO DELETED: .* rook\/ceph \(\/var\/lib\/rook\)/);
    assert.equal((await lost({ dataDirHostPath: '/var/mnt/rook' }, ['a'])).length, 1);
    assert.deepEqual(await lost({ dataDirHostPath: '/var/mnt/rook' }, ['a', 'b']), []);
    assert.deepEqual(await lost({ external: { enable: true } }, ['a']), []);
  });

  it('names the Talos secrets, a TPM, and Ceph if the cluster does not answer', async () => {
    const config = configuration();
    const { vmId, patches } = config.nodes['k8s-work-1']!;
    patches.push({ kind: 'UserVolumeConfig', encryption: { keys: [{ tpm: {} }] } });
    const silent = () => Promise.reject(new Error('down'));
    const disks = await keptDisks(config, [{ vmId, found: 'ours' }], silent);
    assert.match(keptDisksText(disks!, true).join(), /Without the Talos secrets.*ROOK-CEPH.*TPM of k8s-work-1/);
    assert.equal(await keptDisks(config, [], silent), undefined);
  });
});
