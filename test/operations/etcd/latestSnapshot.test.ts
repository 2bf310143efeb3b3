import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { latestSnapshot } from '../../../operations/src/etcd/snapshot';

const STAMP = '2027-01-06T07-26-20-024Z';

describe('the latest etcd snapshot in a folder that several clusters share', () => {
  let folder: string;

  beforeEach(() => (folder = mkdtempSync(join(tmpdir(), 'snapshots-'))));
  afterEach(() => rmSync(folder, { recursive: true }));

  /** @param files from the oldest to the newest. */
  async function latestOf(...files: string[]) {
    for (const [index, file] of files.entries()) {
      writeFileSync(join(folder, file), '');
      utimesSync(join(folder, file), index + 1, index + 1);
    }
    const latest = await latestSnapshot(folder, 'home', ['home-ctrl-1']);
    return latest && basename(latest.path);
  }

  for (const own of [STAMP, `home-ctrl-1-${STAMP}`, 'home-ctrl-1-for-next-vm', `first-build-${STAMP}`])
    it(`is etcd-home-${own}.db, although a cluster with a longer name has newer ones`, async () => {
      const others = [`etcd-home-lab-${STAMP}.db`, `etcd-home-2-${STAMP}.db`, `etcd-home-lab-ctrl-1-${STAMP}.db`];
      assert.equal(await latestOf(`etcd-home-${own}.db`, ...others), `etcd-home-${own}.db`);
    });

  it('is none if only the other cluster has one', async () => {
    assert.equal(await latestOf(`etcd-home-lab-${STAMP}.db`), undefined);
  });
});
