import assert from 'node:assert/strict';
import type { V1NodeList } from '@kubernetes/client-node';
import { NEWEST as NEW, PREVIOUS } from '../../../lab/real/site';
import { MINUTE, RealLab } from '../harness';

describe('real Talos nodes with several edits at once', function () {
  this.timeout(25 * MINUTE);
  let lab: RealLab;

  before(async () => {
    lab = await RealLab.startWith(PREVIOUS, 'test-together', 1, 3);
    lab.set('roles.worker.memory', 8192);
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
  });
  after(() => lab?.close());

  it('get a release and a setting, and lose a worker, in one rollout', async () => {
    await lab.proxOps('release', NEW.talos, '--kubernetes', NEW.kubernetes);
    lab.set('talos.kubelet.extraArgs', { 'max-pods': '120' });
    lab.set('nodes.lab-work-3', undefined);

    const { requests } = await lab.watching(() => lab.proxOps('roll', '--yes'));

    const { items } = await lab.get<V1NodeList>('nodes');
    assert.deepEqual(
      items.map(({ metadata, status }) => [metadata?.name, status?.nodeInfo?.osImage, status?.capacity?.['pods']]),
      ['lab-ctrl-1', 'lab-work-1', 'lab-work-2'].map((name) => [name, `Talos (${NEW.talos})`, '120']),
    );
    assert.deepEqual([requests.counts.service.failed, requests.counts.dns.failed], [0, 0]);
    const { differences, unread } = JSON.parse(await lab.succeeds('run', 'prox-ops', 'status', '--json'));
    assert.deepEqual([differences, unread], [[], []]);
  });
});
