import assert from 'node:assert/strict';
import { gzipSync } from 'node:zlib';
import {
  FIRST_CNI,
  prepareFirstRelease,
  revisionOf,
  type HelmRevision,
} from '../../../operations/src/addOns/firstRelease';

describe('before the first CNI is installed', () => {
  const ours: HelmRevision = { secret: 'v1', revision: 1, status: 'deployed', description: 'installed by prox-ops' };

  async function prepare(...found: HelmRevision[]): Promise<string[]> {
    const removed: string[] = [];
    await prepareFirstRelease(FIRST_CNI, {
      list: () => Promise.resolve(found),
      delete: (secret) => Promise.resolve(void removed.push(secret)),
    });
    return removed;
  }

  it('does nothing on a new cluster', async () => {
    assert.deepEqual(await prepare(), []);
  });

  it('removes the record of a killed or failed first build, so that Helm accepts the name again', async () => {
    assert.deepEqual(await prepare(ours), ['v1']);
    assert.deepEqual(await prepare({ ...ours, status: 'pending-install', description: 'underway' }), ['v1']);
    assert.deepEqual(await prepare({ ...ours, status: 'failed', description: 'invalid' }), ['v1']);
  });

  it('changes nothing if Flux, Argo CD or the operator has installed or upgraded Cilium', async () => {
    const upgraded = { ...ours, secret: 'v2', revision: 2, description: 'Upgrade complete' };
    await assert.rejects(prepare(ours, upgraded), /revision 2, deployed.*Set `cni: none`/);
    await assert.rejects(prepare({ ...ours, description: 'Install complete' }), /revision 1, deployed/);
  });

  it("reads Helm's own records", () => {
    const release = { version: 3, info: { status: 'deployed', description: 'Upgrade complete' } };
    const packed = Buffer.from(gzipSync(JSON.stringify(release)).toString('base64')).toString('base64');
    const found = revisionOf({ metadata: { name: 'sh.helm.release.v1.cilium.v3' }, data: { release: packed } });
    const { status, description } = release.info;
    assert.deepEqual(found, { secret: 'sh.helm.release.v1.cilium.v3', revision: 3, status, description });
  });
});
