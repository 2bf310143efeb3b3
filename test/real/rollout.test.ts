import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { clientOf } from '../../lab/cli/context';
import { NEWEST } from '../../lab/real/site';
import { keptServing } from '../../lab/real/tally';
import type { Node } from '../../operations/src/clients/kubernetesObjects';
import { manualMetadataOf } from '../../operations/src/node/manualMetadata';
import { isAlive } from '../../lab/daemon/alive';
import { eventually, inPhotos, MINUTE, RealLab, startPhotos } from './harness';
import { hostState, processesOf } from './host';

/** The only node on its host. */
const LOST = 'lab-ctrl-3';
const REPLACED = ['lab-ctrl-2', 'lab-work-1'];
const MANUAL = {
  labels: { zigbee: 'true' },
  annotations: { note: 'attic' },
  taints: [{ key: 'dedicated', effect: 'PreferNoSchedule' }],
};

/**
 * Each test continues with the cluster of the one before it. There is only one cluster: two of them need more than two
 * cores, and then requests fail because an API server waits for the CPU.
 */
describe('a cluster of real Talos nodes', function () {
  this.timeout(25 * MINUTE);
  this.bail(true);
  const host = hostState();
  let lab: RealLab;

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.start('test-rollout', 3, 2);
  });
  after(() => lab?.close());

  it('is built from what init has written, and runs an application on a data disk', async () => {
    lab.set('nodes.lab-work-1.hardware.dataDisk', 10);
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
    await startPhotos(lab, 'lab-work-1');
    assert.deepEqual(await lab.apiServers(), ['ok', 'ok', 'ok']);
  });

  it('loses a host for good, and gets its control plane back with one edit and one roll', async () => {
    const machines = await lab.machines();
    const hostOf = (name: string) => machines.find(({ node }) => node === name)!.host;
    await clientOf(lab.target).ask('POST', '/lost-host', { host: hostOf(LOST) });
    await eventually(() => lab.kubectl('wait', '--for=condition=Ready=Unknown', '--timeout=5s', `node/${LOST}`));
    lab.set(`nodes.${LOST}.host`, hostOf('lab-ctrl-1'));
    await lab.proxOps('roll', '--yes');
    assert.deepEqual(await lab.apiServers(), ['ok', 'ok', 'ok']);
  });

  it('gets new VMs for a control plane and a worker, and loses no request and no data', async () => {
    const { taints, ...metadata } = MANUAL;
    await lab.kubectl('patch', 'node', 'lab-work-1', '-p', JSON.stringify({ metadata, spec: { taints } }));
    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes', '--replace', ...REPLACED));
    assert.deepEqual(replaced.sort(), REPLACED);
    for (const { metadata, spec, status } of (await lab.get<{ items: Node[] }>('nodes', '--show-managed-fields'))
      .items) {
      // Nothing of the real kubelet, Talos and flannel may count as manual.
      assert.deepEqual(
        manualMetadataOf({ metadata, ...(spec && { spec }) }),
        metadata.name === 'lab-work-1' ? MANUAL : { labels: {}, annotations: {}, taints: [] },
      );
      const ready = status?.conditions?.find(({ type }) => type === 'Ready')?.status;
      assert.deepEqual(
        [ready, spec?.unschedulable, status?.nodeInfo?.osImage],
        ['True', undefined, `Talos (${NEWEST.talos})`],
      );
    }
    assert.deepEqual(await lab.apiServers(), ['ok', 'ok', 'ok']);
    assert.equal(await inPhotos(lab, 'cat /photos/first'), 'beach\n');
    assert.ok(keptServing(requests), JSON.stringify(requests));
  });

  it('runs no machine as the root of the host, and changes nothing there', () => {
    const machines = processesOf(lab).filter(({ command }) => command.startsWith('/sbin/init'));
    assert.deepEqual(
      machines.map(({ uid }) => uid === 0),
      [false, false, false, false, false],
    );
    assert.deepEqual(hostState(), host);
  });

  it('leaves nothing behind when the lab is killed', async () => {
    const running = processesOf(lab);
    const cgroup = readFileSync(lab.target.directory.cgroup, 'utf8');
    assert.ok(running.length > 0 && existsSync(cgroup));
    process.kill(clientOf(lab.target).record.pid, 'SIGKILL');
    await eventually(() => {
      assert.deepEqual(
        running.filter(({ pid, start }) => isAlive(pid, start)),
        [],
      );
      assert.ok(!existsSync(cgroup));
    });
    assert.deepEqual(hostState(), host);
    await lab.succeeds('down');
  });
});
