import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { keyOf, NODE_POOL } from '../../lab/linstor/model/state';
import { seedResources } from '../../lab/linstor/seed';
import { dataDisk, generations, objectIds, registered, setKey, talosVersions } from '../support/engine-cluster';
import { HandmadeLab, QUICK } from '../support/handmade-lab';
import { assertInvariants } from '../support/invariants';
import { PUBLIC_CLUSTERS } from '../support/public-clusters';
import { adoptUnnoticed, assertNothingToDo, inLab } from '../support/public-lab';

const VOLUME = 'pvc-photos';

describe('an adopted cluster whose only LINSTOR node has the only replica', function () {
  this.timeout(20 * 60_000);
  this.bail(true);
  let lab: HandmadeLab;

  const roll = (...args: string[]) => lab.proxOps(0, 'roll', '--yes', ...QUICK, ...args);
  const boots = () => ['c0', 'w0'].map((name) => lab.engine.lab.parts.talos.byNode(name)?.bootId);
  const linstor = () => lab.engine.lab.parts.linstor.model.cluster;
  const hasPool = (node: string) => linstor().node(node)?.pools.has(keyOf(NODE_POOL)) === true;

  before(async () => {
    lab = await HandmadeLab.start(143, inLab(PUBLIC_CLUSTERS.linstor));
    while (!hasPool('w0')) await sleep(200);
    seedResources(lab.engine.lab.parts.linstor, [{ name: VOLUME, sizeGib: 10, placeCount: 1 }]);
    dataDisk(lab.engine, 'w0').content.state['photos'] = 'all';
  });
  after(() => lab?.engine.close());

  it('is adopted without a restart, and then has an empty plan', () =>
    adoptUnnoticed(lab, ['--linstor-url', lab.engine.lab.world.network.linstorUrl]));

  it('gets a setting and a patch release of Kubernetes without a restart', async () => {
    const before = boots();
    setKey(lab.engine, 'talos.patches.worker', [{ machine: { sysctls: { 'vm.max_map_count': '262144' } } }]);
    await lab.proxOps(0, 'release', lab.spec.talos, '--kubernetes', 'v1.34.2');
    await roll();
    assert.match((await lab.machine(lab.spec.nodes[1]!)).configuration, /kubelet:v1\.34\.2[^]*max_map_count/);
    assert.deepEqual(boots(), before);
  });

  it('gets a patch release of Talos in place, with its extensions', async () => {
    const before = generations(lab.engine);
    await lab.proxOps(0, 'release', 'v1.13.1', '--kubernetes', 'v1.34.2');
    await roll();
    assert.deepEqual(talosVersions(lab.engine), { c0: 'v1.13.1', w0: 'v1.13.1' });
    assert.deepEqual(generations(lab.engine), before);
    assert.deepEqual(lab.engine.lab.parts.talos.byNode('w0')?.extensions, lab.spec.nodes[1]?.extensions);
  });

  it('gets a new control plane with the same objects and notes', async () => {
    const [before, objects] = [generations(lab.engine), await objectIds(lab.engine)];
    const vm = () => lab.engine.lab.parts.proxmox.site.vms.find(101)?.config ?? assert.fail();
    vm()['description'] += '\n\nIn the cellar.';
    await roll('--replace', 'c0');
    assert.match(String(vm()['description']), /^Talos v.*\n\nIn the cellar\.$/s);
    assert.notEqual(generations(lab.engine)['c0'], before['c0']);
    assert.deepEqual(await objectIds(lab.engine), objects);
  });

  it('gives the next VM of the worker the disk with the replica', async () => {
    const before = generations(lab.engine);
    // The monitor allows no outage of etcd, which each restart of the only control plane is.
    lab.watch();
    await roll('--replace', 'w0');
    assert.notEqual(generations(lab.engine)['w0'], before['w0']);
    assert.equal(dataDisk(lab.engine, 'w0').content.state['photos'], 'all');
    assert.deepEqual(
      [...(linstor().definition(VOLUME)?.replicas.keys() ?? [])].map((one) => one.toLowerCase()),
      ['w0'],
    );
  });

  it('gets a new worker of one line, which has a pool like the other', async () => {
    const address = lab.engine.lab.world.network.map('10.20.67.9');
    setKey(lab.engine, 'nodes.w1', { role: 'worker', host: 'baldar', vmId: 109, address });
    await roll();
    assert.deepEqual([await registered(lab.engine), hasPool('w1')], [['c0', 'w0', 'w1'], true]);
    await assertNothingToDo(lab);
    await assertInvariants(lab.engine);
  });
});
