import assert from 'node:assert/strict';
import { eventually, inPhotos, MINUTE, RealLab, startPhotos } from '../harness';

const WORKER = 'lab-work-1';

describe('a real worker that returns to service', function () {
  this.timeout(25 * MINUTE);
  this.bail(true);
  let lab: RealLab;

  before(async function () {
    this.timeout(45 * MINUTE);
    lab = await RealLab.start('test-returned', 1, 2);
    lab.set(`nodes.${WORKER}.hardware.dataDisk`, 10);
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
    await startPhotos(lab, WORKER);
  });
  after(() => lab?.close());

  const assertPhotos = () => eventually(async () => assert.equal(await inPhotos(lab, 'cat /photos/first'), 'beach\n'));

  it('keeps its VM after Ctrl-C in its drain', async () => {
    const { replaced } = await lab.watching(() => lab.stopsAt(/pods? to evict/, 'roll', '--yes', '--replace', WORKER));
    assert.deepEqual(replaced, []);
    await assertPhotos();
  });

  it('joins with its next VM and its data', async () => {
    const { replaced } = await lab.watching(() => lab.proxOps('roll', '--yes', '--replace', WORKER));
    assert.deepEqual(replaced, [WORKER]);
    await assertPhotos();
  });

  it('is registered again by start, after its Node was deleted', async () => {
    await lab.kubectl('delete', 'node', WORKER);
    assert.match(await lab.proxOps('status'), /prox-ops start/);
    await lab.proxOps('start');
    await assertPhotos();
  });
});
