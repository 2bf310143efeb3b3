import assert from 'node:assert/strict';
import type { V1NodeList } from '@kubernetes/client-node';
import { NEWEST, OLDEST, PREVIOUS } from '../../../lab/real/site';
import { eventually, inPhotos, MINUTE, RealLab, startPhotos } from '../harness';

const [PLANE, WORKER] = ['lab-ctrl-1', 'lab-work-1'];

/** Each test continues with the cluster of the one before it. */
describe(`a cluster of real nodes that was built with Talos ${OLDEST.talos}`, function () {
  this.timeout(20 * MINUTE);
  this.bail(true);
  let lab: RealLab;

  before(async function () {
    // A new machine compiles each release first.
    this.timeout(60 * MINUTE);
    lab = await RealLab.startWith(OLDEST, 'test-upgrade', 1, 1);
    lab.set(`nodes.${WORKER}.hardware.dataDisk`, 10);
    await lab.proxOps('up');
    await lab.proxOps('kubeconfig', lab.target.directory.kubeconfig, '--overwrite');
    await startPhotos(lab, WORKER);
  });
  after(() => lab?.close());

  async function assertRuns(plane: string, worker: string): Promise<void> {
    const { items } = await lab.get<V1NodeList>('nodes');
    assert.deepEqual(
      items.map(({ spec, status }) => [status?.nodeInfo?.osImage, spec?.unschedulable]),
      [plane, worker].map((talos) => [`Talos (${talos})`, undefined]),
    );
    await eventually(async () => assert.equal(await inPhotos(lab, 'cat /photos/first'), 'beach\n'));
  }

  for (const { talos } of [PREVIOUS, NEWEST])
    it(`gets ${talos}`, async () => {
      await lab.proxOps('release', talos, '--kubernetes', OLDEST.kubernetes);
      await lab.proxOps('roll', '--yes');
      await assertRuns(talos, talos);
    });

  it('rolls the worker back', async () => {
    await lab.proxOps('rollback', WORKER, '--yes');
    await assertRuns(NEWEST.talos, PREVIOUS.talos);
  });

  it('rolls the control plane back', async () => {
    await lab.proxOps('rollback', PLANE, '--yes');
    await assertRuns(PREVIOUS.talos, PREVIOUS.talos);
  });
});
