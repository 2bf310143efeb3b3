import assert from 'node:assert/strict';
import { parseSpecs } from '../../../operations/src/clients/talosOutput.js';
import { parseServices } from '../../../operations/src/clients/talosServices.js';
import { Site } from './site.js';

describe('talos: what a machine reports about itself', () => {
  let site: Site;
  before(async () => {
    site = await Site.open();
    await site.cluster(0, 1);
  });
  after(() => site?.close());

  const output = async (...args: string[]) => (await site.ok(...args, '-n', site.address(1))).stdout;

  it('lists its services', async () => {
    const etcd = parseServices(await output('service')).find(({ name }) => name === 'etcd');
    assert.deepEqual([etcd?.state, etcd?.isUnhealthy], ['Running', false]);
  });

  it('has the status of each static pod', async () => {
    type Status = { containerStatuses: { name: string }[] };
    const statuses = parseSpecs<Status>(await output('get', 'staticpodstatuses', '-o', 'json'));
    assert.deepEqual(
      statuses.map(({ containerStatuses }) => containerStatuses[0]?.name),
      ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'],
    );
  });

  it('has its memory, and the logs of the kernel, containerd and etcd', async () => {
    assert.match(await output('read', '/proc/meminfo'), /^MemAvailable: +\d+ kB$/m);
    for (const log of ['kernel', 'cri', 'etcd']) assert.equal(await output('logs', log, '--tail', '1000'), '');
  });
});
