import assert from 'node:assert/strict';
import type { V1NodeList, V1PodList } from '@kubernetes/client-node';
import { reservedLeases } from '../../../lab/real/dhcp-server';
import { RELEASES } from '../../../lab/real/site';
import { MINUTE, RealLab } from '../harness';

const [OLD, NEW] = RELEASES;
const WORKERS = ['lab-work-1', 'lab-work-2', 'lab-work-3'];
const NODES = ['lab-ctrl-1', ...WORKERS];
const LEASES = reservedLeases().slice(60);

/** Each test continues with the cluster of the one before it. */
describe('real Talos nodes that get their addresses from DHCP', function () {
  this.timeout(25 * MINUTE);
  this.bail(true);
  let lab: RealLab;

  before(async function () {
    // A new machine compiles Talos first.
    this.timeout(45 * MINUTE);
    lab = await RealLab.start('test-dhcp', 1, 3);
    lab.set('roles.worker.memory', 8192);
    lab.set('cluster.dhcp', true);
    for (const [index, name] of NODES.entries())
      for (const key of ['address', 'mac'] as const) lab.set(`nodes.${name}.${key}`, LEASES[index]![key]);
  });
  after(() => lab?.close());

  async function assertNodesRun(releases: (name: string) => { talos: string; kubernetes: string }): Promise<void> {
    const found = (await lab.get<V1NodeList>('nodes')).items.map(({ metadata, spec, status }) => [
      metadata?.name,
      status?.addresses?.find(({ type }) => type === 'InternalIP')?.address,
      status?.conditions?.find(({ type }) => type === 'Ready')?.status,
      spec?.unschedulable,
      status?.nodeInfo?.osImage,
      status?.nodeInfo?.kubeletVersion,
    ]);
    const wanted = NODES.map((name, index) => {
      const { talos, kubernetes } = releases(name);
      return [name, LEASES[index]!.address, 'True', undefined, `Talos (${talos})`, kubernetes];
    });
    assert.deepEqual(found, wanted);
  }

  const bootIds = async () => (await lab.get<V1NodeList>('nodes')).items.map(({ status }) => status?.nodeInfo?.bootID);

  it('are built, and find their lease again after a reboot', async () => {
    await lab.proxOps('up');
    await lab.succeeds('monitor', '--wait');
    const before = await bootIds();
    await lab.proxOps('reboot', 'lab-work-3', '--yes');
    assert.notEqual((await bootIds())[3], before[3]);
    await assertNodesRun(() => OLD);
  });

  it('get a minor release of Kubernetes in place, without a restart', async () => {
    const before = await bootIds();
    await lab.proxOps('release', OLD.talos, '--kubernetes', NEW.kubernetes);
    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes', '--strategy', 'in-place'));
    assert.deepEqual([replaced, await bootIds()], [[], before]);
    assert.equal(requests.counts.service.failed, 0);
    await assertNodesRun(() => ({ ...OLD, kubernetes: NEW.kubernetes }));
    const { items } = await lab.get<V1PodList>('pods', '-n', 'kube-system');
    const images = items.flatMap(({ spec }) => spec?.containers[0]?.image?.match(/kube-[\w-]+:.*/) ?? []);
    assert.deepEqual(
      [...new Set(images)].sort(),
      ['apiserver', 'controller-manager', 'proxy', 'scheduler'].map((name) => `kube-${name}:${NEW.kubernetes}`),
    );
  });

  it('get two new workers at the same time', async () => {
    const options = ['--parallel', '2', '--strategy', 'replace', '--role', 'worker'];
    await lab.proxOps('release', NEW.talos, '--kubernetes', NEW.kubernetes);
    const plan = await lab.proxOps('plan', '--json', ...options);
    const { batches } = JSON.parse(plan) as { batches: { nodes: string[] }[] };
    assert.deepEqual(batches.map(({ nodes }) => nodes.length).sort(), [1, 2], plan);
    const { replaced, requests } = await lab.watching(() => lab.proxOps('roll', '--yes', ...options));
    assert.deepEqual(replaced, WORKERS);
    assert.equal(requests.counts.service.failed, 0);
    await assertNodesRun((name) => (WORKERS.includes(name) ? NEW : { ...OLD, kubernetes: NEW.kubernetes }));
  });

  it('are destroyed in the middle of an upgrade', async () => {
    await lab.proxOps('destroy', '--yes');
    assert.deepEqual(await lab.machines(), []);
  });
});
